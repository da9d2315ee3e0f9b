package main

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"time"
)

// frameMax is what the client agrees to where the case does not.
const frameMax = 131072

// A Conn is a client's connection. It answers what every client answers, but decides nothing.
type Conn struct {
	net.Conn
	letter string
	in     *bufio.Reader
	// Answers a close with close-ok by itself.
	polite bool
	// The end was said, so the broker may close the socket.
	ending bool
	// The end of the stream is written down even then.
	watched bool
	// Frames that wait to be sent in one write; nil unless the case holds them.
	held     *bytes.Buffer
	channels map[uint16]*Channel
}

type Channel struct {
	open bool
	// Content that is coming: the method, header and what is there of the body.
	coming *content
	// With confirms: numbers of publishes that are neither confirmed nor refused.
	confirms    bool
	published   int64
	outstanding []int64
}

// An incoming is a frame, the broker's protocol header (kind 'A'), or the end of the connection.
type incoming struct {
	conn    *Conn
	kind    byte
	channel uint16
	payload []byte
	err     error
}

func dial(address, letter string) (*Conn, error) {
	socket, err := net.DialTimeout("tcp", address, 10*time.Second)
	if err != nil {
		return nil, err
	}
	return &Conn{Conn: socket, letter: letter, in: bufio.NewReader(socket), polite: true, channels: map[uint16]*Channel{}}, nil
}

func (c *Conn) channel(number uint16) *Channel {
	if c.channels[number] == nil {
		c.channels[number] = &Channel{}
	}
	return c.channels[number]
}

// read waits for one frame.
func (c *Conn) read() incoming {
	f := incoming{conn: c}
	first, err := c.in.Peek(1)
	if err != nil {
		f.err = err
		return f
	}
	if first[0] == 'A' {
		f.kind, f.payload = 'A', make([]byte, 8)
		_, f.err = io.ReadFull(c.in, f.payload)
		return f
	}
	var head [7]byte
	if _, f.err = io.ReadFull(c.in, head[:]); f.err != nil {
		return f
	}
	f.kind, f.channel = head[0], binary.BigEndian.Uint16(head[1:])
	f.payload = make([]byte, binary.BigEndian.Uint32(head[3:])+1)
	if _, f.err = io.ReadFull(c.in, f.payload); f.err != nil {
		return f
	}
	last := len(f.payload) - 1
	if f.payload[last] != frameEnd {
		f.err = errors.New("no end of frame")
	}
	f.payload = f.payload[:last]
	return f
}

// A Login is a user, whose password is its name, and a virtual host. Without them it is guest, and /.
type Login struct{ user, vhost string }

// steps is what an ordinary client says after each stage.
func (l Login) steps() [][]string {
	user := cmp.Or(l.user, "guest")
	return [][]string{
		{fmt.Sprintf("connection.start-ok mechanism=PLAIN response=%q locale=en_US ", "\x00"+user+"\x00"+user) +
			`client-properties={capabilities={publisher_confirms=true exchange_exchange_bindings=true basic.nack=true ` +
			`consumer_cancel_notify=true connection.blocked=true authentication_failure_close=true}}`},
		{fmt.Sprintf("connection.tune-ok channel-max=2047 frame-max=%d", frameMax), "connection.open virtual-host=" + cmp.Or(l.vhost, "/")},
		nil,
	}
}

// stages of the handshake, by what has come when each is over.
var stages = []string{"start", "tune", "open"}

// shakeHands goes through the handshake until a stage is over; nobody else reads meanwhile.
func (c *Conn) shakeHands(until string, login Login) error {
	c.SetDeadline(time.Now().Add(20 * time.Second))
	defer c.SetDeadline(time.Time{})
	if _, err := c.Write([]byte("AMQP\x00\x00\x09\x01")); err != nil {
		return err
	}
	for i, stage := range stages {
		f := c.read()
		if f.err != nil || f.kind != 1 {
			return fmt.Errorf("no %s in the handshake: %v %q", stage, f.err, f.payload)
		}
		if text, _ := showMethod(f.payload, func(s string) string { return s }); strings.HasPrefix(text, "connection.close") {
			return errors.New(text)
		}
		if stage == until {
			return nil
		}
		for _, text := range login.steps()[i] {
			step, err := parseStep(text)
			if err != nil {
				return err
			}
			bytes, err := step.encode(0, 0)
			if err != nil {
				return err
			}
			if _, err := c.Write(bytes); err != nil {
				return err
			}
		}
	}
	return fmt.Errorf("no stage %q of the handshake", until)
}
