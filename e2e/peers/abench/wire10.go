package main

import (
	"fmt"
	"math"
	"net/url"
)

// Descriptors of AMQP 1.0.
const (
	open10, begin10, attach10, flow10     = 0x10, 0x11, 0x12, 0x13
	transfer10, disposition10, close10    = 0x14, 0x15, 0x18
	accepted10, source10, target10        = 0x24, 0x28, 0x29
	mechanisms10, saslInit10, outcome10   = 0x40, 0x41, 0x44
	header10, data10                      = 0x70, 0x75
	null10, true10, false10, zero10       = 0x40, 0x41, 0x42, 0x43
	frameHead10, fieldsMax10, unlimited10 = 8, 16, math.MaxInt32
)

// wire10 is an AMQP 1.0 connection with one session and one link. Like wire, it writes only when it would otherwise wait.
// Every message must fit one frame.
type wire10 struct {
	*wire
	// The fields of the last performative, and the bytes behind it. An absent field is empty.
	fields  [fieldsMax10][]byte
	payload []byte
	// The id of the broker's first transfer, and the number of transfers that its session admits.
	firstIncoming, sessionLimit uint32
}

func uint10(to []byte, n uint32) []byte { return be.AppendUint32(append(to, 0x70), n) }

// sized10 appends a binary (0xb0), a string (0xb1) or a symbol (0xb3).
func sized10[T string | []byte](to []byte, code byte, value T) []byte {
	return append(be.AppendUint32(append(to, code), uint32(len(value))), value...)
}

// list10 appends a described list of count encoded fields.
func list10(to []byte, descriptor byte, count int, fields []byte) []byte {
	if len(fields) < math.MaxUint8 {
		return append(append(to, 0, 0x53, descriptor, 0xc0, byte(len(fields)+1), byte(count)), fields...)
	}
	return append(be.AppendUint32(be.AppendUint32(append(to, 0, 0x53, descriptor, 0xd0), uint32(len(fields)+4)), uint32(count)), fields...)
}

// length10 gives the length of the value with which the bytes begin. The upper four bits of its code say how to find that.
func length10(value []byte) int {
	switch class := value[0] >> 4; class {
	case 0:
		descriptor := 1 + length10(value[1:])
		return descriptor + length10(value[descriptor:])
	case 0xa, 0xc, 0xe:
		return 2 + int(value[1])
	case 0xb, 0xd, 0xf:
		return 5 + int(be.Uint32(value[1:]))
	default:
		return 1 + [...]int{0, 1, 2, 4, 8, 16}[class-4]
	}
}

// descriptor10 gives the numeric descriptor of a described value, and the value.
func descriptor10(described []byte) (byte, []byte) {
	end := 1 + length10(described[1:])
	return described[end-1], described[end:]
}

// number gives an unsigned field of the last performative, or the default if it has none.
func (w *wire10) number(field int, otherwise uint32) uint32 {
	switch value := w.fields[field]; {
	case len(value) == 0 || value[0] == null10:
		return otherwise
	case len(value) == 1:
		return 0
	case len(value) == 2:
		return uint32(value[1])
	default:
		return be.Uint32(value[1:])
	}
}

func (w *wire10) say(descriptor byte, count int, fields, payload []byte) {
	start, isSasl := len(w.out), byte(0)
	if descriptor == saslInit10 {
		isSasl = 1
	}
	w.out = append(list10(append(w.out, 0, 0, 0, 0, 2, isSasl, 0, 0), descriptor, count, fields), payload...)
	be.PutUint32(w.out[start:], uint32(len(w.out)-start))
}

// next reads a performative, and gives its descriptor.
func (w *wire10) next() byte {
	var body []byte
	for len(body) == 0 {
		frame := w.peek(int(be.Uint32(w.peek(frameHead10))))
		w.in.Discard(len(frame))
		body = frame[4*int(frame[4]):]
	}
	descriptor, list := descriptor10(body)
	end := length10(list)
	w.fields, w.payload = [fieldsMax10][]byte{}, list[end:]
	items := list[min(end, 3):end]
	if list[0] == 0xd0 {
		items = list[9:end]
	}
	for i := 0; len(items) > 0; i++ {
		length := length10(items)
		w.fields[i], items = items[:length], items[length:]
	}
	if descriptor == flow10 {
		w.sessionLimit = w.number(0, 0) + w.number(1, 0)
	}
	return descriptor
}

// await skips flows. Any other performative ends the program.
func (w *wire10) await(wanted byte) {
	for descriptor := w.next(); descriptor != wanted; descriptor = w.next() {
		if descriptor != flow10 {
			w.unexpected(descriptor)
		}
	}
}

func (w *wire10) unexpected(descriptor byte) {
	die(fmt.Errorf("the performative %#x was not due: %q", descriptor, w.fields))
}

func (w *wire10) greet(header string) {
	w.out = append(w.out, header...)
	if answer := w.peek(len(header)); string(answer) != header {
		die(fmt.Errorf("the broker answers %q with %q", header, answer))
	}
	w.in.Discard(len(header))
}

// dialWire10 connects client i, and attaches its link to the queue.
func dialWire10(i int, queue string, isReceiver bool) *wire10 {
	socket, uri := dialSocket(i)
	w := &wire10{wire: socket}
	w.greet("AMQP\x03\x01\x00\x00")
	w.await(mechanisms10)
	w.say(saslInit10, 2, sized10(sized10(nil, 0xb3, "PLAIN"), 0xb0, "\x00"+uri.Username+"\x00"+uri.Password), nil)
	if w.await(outcome10); w.number(0, 1) != 0 {
		w.unexpected(outcome10)
	}
	w.greet("AMQP\x00\x01\x00\x00")
	w.say(open10, 3, uint10(sized10(sized10(nil, 0xb1, "abench"), 0xb1, "vhost:"+uri.Vhost), frameMax), nil)
	w.await(open10)
	w.say(begin10, 4, uint10(uint10([]byte{null10, zero10}, unlimited10), unlimited10), nil)
	w.await(begin10)
	w.firstIncoming, w.sessionLimit = w.number(1, 0), w.number(2, 0)

	// The name, the handle, the role, unsettled deliveries, and the default mode of the receiver.
	fields, address := sized10(nil, 0xb1, queue), sized10(nil, 0xb1, "/queues/"+url.PathEscape(queue))
	if isReceiver {
		fields = append(fields, zero10, true10, 0x50, 0, null10)
		w.say(attach10, 7, list10(list10(fields, source10, 1, address), target10, 0, nil), nil)
	} else {
		fields = append(fields, zero10, false10, 0x50, 0, null10)
		w.say(attach10, 10, append(list10(list10(fields, source10, 0, nil), target10, 1, address), null10, null10, zero10), nil)
	}
	w.await(attach10)
	return w
}

func (w *wire10) close() {
	w.say(close10, 0, nil, nil)
	w.await(close10)
	die(w.conn.Close())
}
