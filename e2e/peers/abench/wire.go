package main

import (
	"bufio"
	"crypto/tls"
	"crypto/x509"
	"encoding/binary"
	"fmt"
	"net"
	"os"
	"strconv"
	"strings"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"
)

// Class and method ids (AMQP 0-9-1).
const (
	connectionStart, connectionStartOk = 10<<16 | 10, 10<<16 | 11
	connectionTune, connectionTuneOk   = 10<<16 | 30, 10<<16 | 31
	connectionOpen, connectionClose    = 10<<16 | 40, 10<<16 | 50
	channelOpen, channelClose          = 20<<16 | 10, 20<<16 | 40
	queueDeclare                       = 50<<16 | 10
	basicQos, basicConsume             = 60<<16 | 10, 60<<16 | 20
	basicPublish, basicDeliver         = 60<<16 | 40, 60<<16 | 60
	basicAck, basicReject              = 60<<16 | 80, 60<<16 | 90
	confirmSelect                      = 85<<16 | 10
)

const (
	methodFrame, headerFrame, bodyFrame = 1, 2, 3
	frameHead, frameEnd, frameMax       = 7, 0xce, 131072
)

var be = binary.BigEndian

// wire is a connection with one channel that writes only when it would otherwise wait. A library makes a system call for
// each message and each acknowledgement, which on the broker's own machine costs more than the broker does.
type wire struct {
	conn net.Conn
	in   *bufio.Reader
	out  []byte
}

func shortString(to []byte, s string) []byte { return append(append(to, byte(len(s))), s...) }

// dialSocket connects client i for -timeout at most.
func dialSocket(i int) (*wire, amqp.URI) {
	all := strings.Split(*urls, ",")
	uri, err := amqp.ParseURI(all[i%len(all)])
	die(err)
	conn, err := net.Dial("tcp", net.JoinHostPort(uri.Host, strconv.Itoa(uri.Port)))
	die(err)
	if uri.Scheme == "amqps" {
		authorities, err := os.ReadFile(uri.CACertFile)
		die(err)
		config := &tls.Config{RootCAs: x509.NewCertPool(), ServerName: uri.Host}
		config.RootCAs.AppendCertsFromPEM(authorities)
		conn = tls.Client(conn, config)
	}
	die(conn.SetDeadline(time.Now().Add(*timeout)))
	return &wire{conn: conn, in: bufio.NewReaderSize(conn, 2*frameMax)}, uri
}

// dialWire logs client i in, without heartbeats.
func dialWire(i int) *wire {
	w, uri := dialSocket(i)
	w.out = []byte("AMQP\x00\x00\x09\x01")
	w.await(connectionStart)
	login := "\x00" + uri.Username + "\x00" + uri.Password
	start := be.AppendUint32(shortString(make([]byte, 4), "PLAIN"), uint32(len(login)))
	w.say(0, connectionStartOk, shortString(append(start, login...), "en_US"))
	w.await(connectionTune)
	w.say(0, connectionTuneOk, append(be.AppendUint32([]byte{0, 1}, frameMax), 0, 0))
	w.ask(0, connectionOpen, append(shortString(nil, uri.Vhost), 0, 0))
	w.ask(1, channelOpen, []byte{0})
	return w
}

func (w *wire) put(kind byte, channel uint16, head, rest []byte) {
	w.out = be.AppendUint32(be.AppendUint16(append(w.out, kind), channel), uint32(len(head)+len(rest)))
	w.out = append(append(append(w.out, head...), rest...), frameEnd)
}

func (w *wire) say(channel uint16, method uint32, arguments []byte) {
	var id [4]byte
	be.PutUint32(id[:], method)
	w.put(methodFrame, channel, id[:], arguments)
}

// ask waits for the answer, whose id is the next one.
func (w *wire) ask(channel uint16, method uint32, arguments []byte) {
	w.say(channel, method, arguments)
	w.await(method + 1)
}

func (w *wire) peek(n int) []byte {
	if w.in.Buffered() < n && len(w.out) > 0 {
		_, err := w.conn.Write(w.out)
		die(err)
		w.out = w.out[:0]
	}
	bytes, err := w.in.Peek(n)
	die(err)
	return bytes
}

// frame gives the payload of the next one, which must be of that kind, and is valid until the one after.
func (w *wire) frame(kind byte) []byte {
	whole := w.peek(frameHead + int(be.Uint32(w.peek(frameHead)[3:])) + 1)
	w.in.Discard(len(whole))
	if whole[0] != kind || whole[len(whole)-1] != frameEnd {
		die(fmt.Errorf("a frame of kind %d was due, not %q", kind, whole))
	}
	return whole[frameHead : len(whole)-1]
}

// await gives the arguments of the next method, which must be that one.
func (w *wire) await(method uint32) []byte {
	payload := w.frame(methodFrame)
	if be.Uint32(payload) != method {
		die(fmt.Errorf("method %d.%d was due, not %q", method>>16, method&0xffff, payload))
	}
	return payload[4:]
}

func (w *wire) close() {
	fine := []byte{0, 200, 0, 0, 0, 0, 0}
	w.ask(1, channelClose, fine)
	w.ask(0, connectionClose, fine)
	die(w.conn.Close())
}
