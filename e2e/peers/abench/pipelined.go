package main

import (
	"fmt"
	"strconv"
)

// event appends the plain envelope of a contract, filled up to -size with spaces.
func event(body []byte, id int64) []byte {
	body = append(append(append(body, `{"contractVersion":1,"source":"`...), *events...), `","id":"`...)
	body = append(strconv.AppendInt(body, id, 10), `","type":"t","subject":"s","occurredAt":"2026-01-01T00:00:00Z","data":{"schemaVersion":1}}`...)
	if len(body) > *size {
		die(fmt.Errorf("an event needs -size %d", len(body)))
	}
	for len(body) < *size {
		body = append(body, ' ')
	}
	return body
}

// publishAll sends n messages, -window of them ahead of their confirms, and closes. A nack ends the program. Of some it
// returns the nanoseconds until they and all before them were confirmed.
func (w *wire) publishAll(exchange string, n int64, key func(k int64) string) (waits []int64) {
	const sampled = 16
	sentAt := make([]int64, n/sampled+1)
	w.ask(1, confirmSelect, []byte{0})
	bodies := payloads(*size)
	// Of all properties only the delivery mode.
	header := append(be.AppendUint64([]byte{0, 60, 0, 0}, uint64(*size)), 0x10, 0, msg(nil).DeliveryMode)
	var arguments []byte
	// Confirms may overtake each other.
	confirmed := make([]bool, n+1)
	for sent, done := int64(0), int64(0); done < n; {
		for at := now(); sent < min(n, done+int64(*window)); sent++ {
			if sent%sampled == 0 {
				sentAt[sent/sampled] = at
			}
			arguments = append(shortString(shortString(append(arguments[:0], 0, 0), exchange), key(sent)), 0)
			w.say(1, basicPublish, arguments)
			w.put(headerFrame, 1, header, nil)
			body := bodies[int(sent)%len(bodies)]
			if *events != "" {
				body = event(body[:0], sent)
			}
			for len(body) > 0 {
				part := min(len(body), frameMax-frameHead-1)
				w.put(bodyFrame, 1, body[:part], nil)
				body = body[part:]
			}
		}
		ack := w.await(basicAck)
		tag := int64(be.Uint64(ack))
		confirmed[tag-1] = true
		if multiple := ack[8]&1 == 1; multiple {
			done = max(done, tag)
		}
		for confirmed[done] {
			done++
		}
		for at := now(); int64(len(waits))*sampled < done; {
			waits = append(waits, at-sentAt[len(waits)])
		}
	}
	w.close()
	return waits
}

// declare makes a durable queue of the -type, and waits for the answer. It asks for no place of a leader.
func (w *wire) declare(queue string) {
	const durable, longString = 1 << 1, 'S'
	table := append(be.AppendUint32(append(shortString(nil, "x-queue-type"), longString), uint32(len(*qtype))), *qtype...)
	arguments := append(shortString([]byte{0, 0}, queue), durable)
	w.ask(1, queueDeclare, append(be.AppendUint32(arguments, uint32(len(table))), table...))
}

// subscribe begins to consume from the queues, with -prefetch for each.
func (w *wire) subscribe(queues ...string) *wire {
	const noWait = 1 << 3
	w.ask(1, basicQos, append(be.AppendUint16(make([]byte, 4), uint16(*prefetch)), 0))
	for _, queue := range queues {
		w.say(1, basicConsume, append(shortString(shortString([]byte{0, 0}, queue), queue), noWait, 0, 0, 0, 0))
	}
	return w
}

// settleAll takes n deliveries, answers each by basicAck or basicReject (or with -multiple some for all), and closes. Those that
// -requeue gives back do not count.
func (w *wire) settleAll(n int64, answer uint32) {
	var arguments [9]byte
	every := int64(1)
	if answer == basicAck && *multiple > 1 {
		every, arguments[8] = int64(*multiple), 1
	}
	for k, fresh := int64(0), int64(0); k < n; {
		deliver := w.await(basicDeliver)
		copy(arguments[:8], deliver[1+int(deliver[0]):])
		isFresh := deliver[1+int(deliver[0])+8]&1 == 0
		if isFresh {
			fresh++
		}
		left := int(be.Uint64(w.frame(headerFrame)[4:]))
		if left != *size {
			die(fmt.Errorf("a body of %d bytes came, not of %d", left, *size))
		}
		for left > 0 {
			left -= len(w.frame(bodyFrame))
		}
		// Once at most: quorum queues have a delivery limit.
		if isFresh && *requeue > 0 && fresh%*requeue == 0 {
			back := arguments
			back[8] = 1
			w.say(1, basicReject, back[:])
			continue
		}
		k++
		if k%every == 0 || k == n {
			w.say(1, answer, arguments[:])
		}
	}
	w.close()
}
