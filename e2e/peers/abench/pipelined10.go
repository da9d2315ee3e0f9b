package main

import "fmt"

// publishAll sends n durable messages as far as the link's credit, the session's window and -window allow, and closes.
// An outcome other than accepted ends the program. It returns the same waits as the method of wire.
func (w *wire10) publishAll(n int64) (waits []int64) {
	const sampled = 16
	sentAt, accepted := make([]int64, n/sampled+1), make([]bool, n+1)
	messages, header := payloads(*size), list10(nil, header10, 1, []byte{true10})
	for i, body := range messages {
		messages[i] = sized10(append(append([]byte{}, header...), 0, 0x53, data10), 0xb0, body)
	}
	var fields []byte
	for sent, done, linkLimit := int64(0), int64(0), int64(0); done < n; {
		for at := now(); sent < min(n, done+int64(*window), linkLimit, int64(w.sessionLimit)); sent++ {
			if sent%sampled == 0 {
				sentAt[sent/sampled] = at
			}
			// The handle, the id, the tag, the format, and unsettled.
			fields = be.AppendUint32(append(uint10(append(fields[:0], zero10), uint32(sent)), 0xa0, 4), uint32(sent))
			fields = append(fields, zero10, false10)
			w.say(transfer10, 5, fields, messages[int(sent)%len(messages)])
		}
		switch descriptor := w.next(); descriptor {
		case flow10:
			if isOfLink := w.number(4, 1) == 0; isOfLink {
				linkLimit = int64(w.number(5, 0)) + int64(w.number(6, 0))
			}
		case disposition10:
			if outcome, _ := descriptor10(w.fields[4]); outcome != accepted10 {
				w.unexpected(descriptor)
			}
			first := w.number(1, 0)
			for id, last := first, w.number(2, first); id <= last; id++ {
				accepted[id] = true
			}
			for accepted[done] {
				done++
			}
			for at := now(); int64(len(waits))*sampled < done; {
				waits = append(waits, at-sentAt[len(waits)])
			}
		default:
			w.unexpected(descriptor)
		}
	}
	w.close()
	return waits
}

// settleAll accepts n deliveries one by one, and closes. It tops the credit up to -prefetch when half is used, as libraries do.
func (w *wire10) settleAll(n int64) {
	firstCount, accepted := w.number(9, 0), list10(nil, accepted10, 0, nil)
	var fields []byte
	for taken, granted := int64(0), int64(0); taken < n; taken++ {
		if granted < n && granted-taken <= int64(*prefetch/2) {
			granted = min(n, taken+int64(*prefetch))
			fields = uint10(append(uint10(uint10(fields[:0], w.firstIncoming+uint32(taken)), unlimited10), zero10), unlimited10)
			fields = uint10(uint10(append(fields, zero10), firstCount+uint32(taken)), uint32(granted-taken))
			w.say(flow10, 7, fields, nil)
		}
		w.await(transfer10)
		if length := dataLength10(w.payload); length != *size {
			die(fmt.Errorf("a body of %d bytes came, not of %d", length, *size))
		}
		fields = append(append(uint10(append(fields[:0], true10), w.number(1, 0)), null10, true10), accepted...)
		w.say(disposition10, 5, fields, nil)
	}
	w.close()
}

// dataLength10 gives the length of a message's data section, or -1.
func dataLength10(message []byte) int {
	for ; len(message) > 0; message = message[length10(message):] {
		if descriptor, value := descriptor10(message); descriptor == data10 && value[0] == 0xa0 {
			return int(value[1])
		} else if descriptor == data10 {
			return int(be.Uint32(value[1:]))
		}
	}
	return -1
}
