package main

import (
	"fmt"
	"math/rand"
)

// letters gives a payload of -size bytes.
func letters() []byte {
	payload := make([]byte, *size)
	for i := range payload {
		payload[i] = byte('A' + rand.Intn(26))
	}
	return payload
}

// connectClean connects client i to its broker, or ends the program.
func connectClean(i int) *wire {
	all := brokers()
	w, err := connect(all[i%len(all)], login{number: i})
	die(err)
	return w
}

// doPublish has the steps "connect" and "publish". Each client keeps -window messages with QoS 1 ahead of their acknowledgements, which must come in order.
func doPublish() {
	devices, count := make([]*wire, *clients), max(1, *records / *clients)
	steps(map[string]func([]int) result{"connect": func([]int) result {
		each(*clients, *parallel, func(i int) { devices[i] = connectClean(i) })
		return result{"connections": *clients}
	}, "publish": func([]int) result {
		each(*clients, *clients, func(i int) { publishAll(devices[i], fmt.Sprintf("%s/%d", *topic, i), count) })
		return result{"records": count * *clients}
	}})
}

func publishAll(w *wire, topic string, count int) {
	payload := letters()
	for sent, done := 0, 0; done < count; done++ {
		for ; sent < min(count, done+*window); sent++ {
			w.publish(topic, payload, 1, false)
		}
		ack, err := w.await(pubAckKind, nil)
		die(err)
		if id := int(be.Uint16(ack)); id != done%0xffff+1 {
			die(fmt.Errorf("%s got the PUBACK %d for its message %d", topic, id, done+1))
		}
	}
}
