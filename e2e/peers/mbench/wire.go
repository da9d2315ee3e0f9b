package main

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"syscall"
	"time"
)

// The upper four bits of a packet's first byte.
const (
	connectKind, connAckKind  = 1, 2
	publishKind, pubAckKind   = 3, 4
	subscribeKind, subAckKind = 8, 9
	disconnectKind            = 14
)

const (
	// No client pings, so no run may be longer.
	keepAliveS  = 4 * 3600
	readerBytes = 2048
	// Linux searches long for a free port once a source address has 14,000 connections to one destination.
	clientsOfSource = 4000
	// IP_BIND_ADDRESS_NO_PORT: connect chooses the port, so that connections to different brokers can share one.
	bindWithoutPort = 24
)

var be = binary.BigEndian

// wire is a connection that writes only when it would otherwise wait. A library's system call for each packet costs more than a broker does.
type wire struct {
	conn    net.Conn
	in      *bufio.Reader
	out     []byte
	body    []byte
	lastID  uint16
	resumed bool
}

type login struct {
	number    int
	isLasting bool
	// The topic of a will with QoS 1, or "". Its payload is the client's number.
	will string
}

type message struct {
	topic, payload []byte
	// 0 with QoS 0.
	id       uint16
	retained bool
}

func text(to []byte, s string) []byte { return append(be.AppendUint16(to, uint16(len(s))), s...) }

func dial(address string, number int) (net.Conn, error) {
	dialer := net.Dialer{Timeout: *timeout, KeepAlive: -1}
	if host, _, _ := net.SplitHostPort(address); host == "127.0.0.1" {
		dialer.LocalAddr = &net.TCPAddr{IP: net.IPv4(127, 0, 0, byte(1+number/clientsOfSource%250))}
		dialer.Control = func(_, _ string, socket syscall.RawConn) error {
			return socket.Control(func(fd uintptr) { die(syscall.SetsockoptInt(int(fd), syscall.IPPROTO_IP, bindWithoutPort, 1)) })
		}
	}
	return dialer.Dial("tcp", address)
}

func connect(address string, as login) (*wire, error) {
	const hasUser, hasPassword, hasWillWithQos1, isClean = 0x80, 0x40, 0x0c, 0x02
	conn, err := dial(address, as.number)
	if err != nil {
		return nil, err
	}
	flags, payload := byte(hasUser|hasPassword), text(nil, fmt.Sprintf("%s-%d", *name, as.number))
	if !as.isLasting {
		flags |= isClean
	}
	if as.will != "" {
		flags, payload = flags|hasWillWithQos1, text(text(payload, as.will), fmt.Sprint(as.number))
	}
	w := &wire{conn: conn}
	w.in = bufio.NewReaderSize(w, readerBytes)
	w.put(connectKind<<4, be.AppendUint16(append(text(nil, "MQTT"), 4, flags), keepAliveS), text(text(payload, *user), *password))
	answer, err := w.await(connAckKind, nil)
	if err == nil && answer[1] != 0 {
		err = fmt.Errorf("CONNACK has the code %d", answer[1])
	}
	if err != nil {
		conn.Close()
		return nil, err
	}
	w.resumed = answer[0]&1 == 1
	return w, nil
}

// MQTT's remaining length is a varint of Go.
func (w *wire) put(first byte, head, rest []byte) {
	w.out = append(append(binary.AppendUvarint(append(w.out, first), uint64(len(head)+len(rest))), head...), rest...)
}

func (w *wire) nextID() uint16 {
	w.lastID = w.lastID%0xffff + 1
	return w.lastID
}

func (w *wire) publish(topic string, payload []byte, qos byte, retained bool) {
	var space [128]byte
	first, head := publishKind<<4|qos<<1, text(space[:0], topic)
	if qos > 0 {
		head = be.AppendUint16(head, w.nextID())
	}
	if retained {
		first |= 1
	}
	w.put(first, head, payload)
}

func (w *wire) acknowledge(m message) {
	if m.id != 0 {
		w.put(pubAckKind<<4, be.AppendUint16(nil, m.id), nil)
	}
}

func (w *wire) subscribe(filter string, qos byte, take func(message)) error {
	w.put(subscribeKind<<4|2, text(be.AppendUint16(nil, w.nextID()), filter), []byte{qos})
	answer, err := w.await(subAckKind, take)
	if err == nil && answer[2] != qos {
		err = fmt.Errorf("SUBACK has the code %#x", answer[2])
	}
	return err
}

// flush also starts -timeout again.
func (w *wire) flush() error {
	w.conn.SetDeadline(time.Now().Add(*timeout))
	if len(w.out) == 0 {
		return nil
	}
	_, err := w.conn.Write(w.out)
	w.out = w.out[:0]
	return err
}

// Read fills the reader, and so is called only when that has too little.
func (w *wire) Read(into []byte) (int, error) {
	if err := w.flush(); err != nil {
		return 0, err
	}
	return w.conn.Read(into)
}

// packet gives the first byte and the body of the next one. The body is valid until the next call.
func (w *wire) packet() (byte, []byte, error) {
	first, err := w.in.ReadByte()
	if err != nil {
		return 0, nil, err
	}
	length, err := binary.ReadUvarint(w.in)
	if err != nil {
		return 0, nil, err
	}
	w.body = append(w.body[:0], make([]byte, length)...)
	_, err = io.ReadFull(w.in, w.body)
	return first, w.body, err
}

// await gives the body of the next packet of that kind. Messages that come before it go to take.
func (w *wire) await(kind byte, take func(message)) ([]byte, error) {
	for {
		first, body, err := w.packet()
		switch {
		case err != nil:
			return nil, err
		case first>>4 == publishKind && take != nil:
			take(parse(first, body))
		case first>>4 != kind:
			return nil, fmt.Errorf("a packet of kind %d was due, not %#x with %q", kind, first, body)
		}
		if first>>4 == kind {
			return body, nil
		}
	}
}

func (w *wire) receive(take func(message)) error {
	_, err := w.await(publishKind, take)
	return err
}

func parse(first byte, body []byte) message {
	end := 2 + int(be.Uint16(body))
	m := message{topic: body[2:end], payload: body[end:], retained: first&1 == 1}
	if first&6 != 0 {
		m.id, m.payload = be.Uint16(m.payload), m.payload[2:]
	}
	return m
}

// disconnect waits for the broker's close, after which it has dropped the will.
func (w *wire) disconnect() error {
	defer w.conn.Close()
	w.put(disconnectKind<<4, nil, nil)
	_, err := io.Copy(io.Discard, w)
	return err
}
