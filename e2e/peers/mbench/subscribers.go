package main

import (
	"bytes"
	"fmt"
)

// subscribers are clean sessions with one QoS 0 subscription each.
type subscribers struct {
	all   []*wire
	topic func(i int) string
}

// grow is the step "grow N": it connects further subscribers until there are N.
func (s *subscribers) grow(numbers []int) result {
	before := len(s.all)
	s.all = append(s.all, make([]*wire, numbers[0]-before)...)
	each(len(s.all)-before, *parallel, func(k int) {
		i := before + k
		s.all[i] = connectClean(i)
		die(s.all[i].subscribe(s.topic(i), 0, nil))
	})
	return result{"connections": len(s.all)}
}

func expect(w *wire, payload []byte) {
	die(w.receive(func(m message) {
		if !bytes.Equal(m.payload, payload) {
			die(fmt.Errorf("%q was due, not %q", payload, m.payload))
		}
	}))
}

// doIdle: each subscriber has a topic of its own. The step "check" sends one message to each, and waits for it.
func doIdle() {
	s := subscribers{topic: func(i int) string { return fmt.Sprintf("devices/%d/commands", i) }}
	steps(map[string]func([]int) result{"grow": s.grow, "check": func([]int) result {
		const batch = 100
		publisher, payload := connectClean(len(s.all)), letters()
		for from := 0; from < len(s.all); from += batch {
			some := s.all[from:min(from+batch, len(s.all))]
			for k := range some {
				publisher.publish(s.topic(from+k), payload, 0, false)
			}
			die(publisher.flush())
			for _, w := range some {
				expect(w, payload)
			}
		}
		die(publisher.disconnect())
		return result{"deliveries": len(s.all)}
	}})
}

// doFanout: the step "send ROUNDS BURST" publishes BURST messages, and waits until everybody has them, ROUNDS times.
// So no broker has a reason to drop one. One goroutine reads all sockets in turn, which mostly takes one system call for each.
func doFanout() {
	const news = "news"
	s := subscribers{topic: func(int) string { return news }}
	steps(map[string]func([]int) result{"grow": s.grow, "send": func(numbers []int) result {
		publisher, rounds, burst := connectClean(len(s.all)), numbers[0], make([][]byte, numbers[1])
		for range rounds {
			for k := range burst {
				burst[k] = letters()
				publisher.publish(news, burst[k], 0, false)
			}
			die(publisher.flush())
			for _, w := range s.all {
				for _, payload := range burst {
					expect(w, payload)
				}
			}
		}
		die(publisher.disconnect())
		return result{"deliveries": rounds * len(burst) * len(s.all)}
	}})
}
