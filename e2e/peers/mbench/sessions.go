package main

import (
	"errors"
	"fmt"
	"math/rand"
	"os"
	"strconv"
	"sync"
	"sync/atomic"
	"time"
)

// A client waits up to so long before it tries the next broker.
const backoff = time.Second

// session is a lasting session with a will and a subscription. It publishes its own messages, and acknowledges none before the last step.
// So its queue must keep them all, and deliver them again on each new connection.
type session struct {
	login
	broker int
	w      *wire
	// The numbers of the messages that have come on this connection, or that it has acknowledged.
	has          map[int]bool
	acknowledges bool
	isSubscribed bool
	connectedAt  time.Time
}

// fleet is the sessions of this process, and what has happened to them.
type fleet struct {
	sessions []*session
	// The killed broker, or -1.
	dead int
	lock sync.Mutex
	// The clients whose session was not present, and those that have lost a connection or an attempt to connect.
	absent, interrupted []int
	errors              map[string]int
}

func (s *session) topic(kind string) string { return fmt.Sprintf("%s/%d", kind, s.number) }

func (s *session) take(m message) {
	number, err := strconv.Atoi(string(m.payload))
	if err != nil || string(m.topic) != s.topic("inbox") {
		die(fmt.Errorf("client %d got %q of the topic %s", s.number, m.payload, m.topic))
	}
	s.has[number] = true
	if s.acknowledges {
		s.w.acknowledge(m)
	}
}

// send publishes the messages from..to-1, and with isRetained the client's state too. It returns after their acknowledgements.
func (s *session) send(from, to int, isRetained bool) error {
	count := to - from
	for number := from; number < to; number++ {
		s.w.publish(s.topic("inbox"), []byte(strconv.Itoa(number)), 1, false)
	}
	if isRetained {
		s.w.publish(s.topic("states"), []byte(strconv.Itoa(s.number)), 1, true)
		count++
	}
	for range count {
		if _, err := s.w.await(pubAckKind, s.take); err != nil {
			return err
		}
	}
	return nil
}

func (s *session) receive(count int) error {
	for len(s.has) < count {
		if err := s.w.receive(s.take); err != nil {
			return err
		}
	}
	return nil
}

// move closes the connection, and chooses another broker that lives, if there is one.
func (f *fleet) move(s *session) {
	if s.w != nil {
		s.w.conn.Close()
	}
	s.w = nil
	for _, other := range rand.Perm(len(brokers())) {
		if other != s.broker && other != f.dead {
			s.broker = other
			return
		}
	}
}

func (f *fleet) note(list *[]int, s *session) {
	f.lock.Lock()
	defer f.lock.Unlock()
	*list = append(*list, s.number)
}

func (f *fleet) connect(s *session) (err error) {
	if s.w != nil {
		return nil
	}
	if s.w, err = connect(brokers()[s.broker], s.login); err != nil {
		return err
	}
	if s.isSubscribed && !s.w.resumed {
		f.note(&f.absent, s)
	}
	if s.connectedAt = time.Now(); !s.acknowledges {
		s.has = map[int]bool{}
	}
	return nil
}

// persist repeats the work on one broker after another, until it succeeds.
func (f *fleet) persist(s *session, work func() error) {
	for {
		err := f.connect(s)
		if err == nil {
			if err = work(); err == nil {
				return
			}
		}
		// Without the addresses, so that equal errors are counted together.
		for errors.Unwrap(err) != nil {
			err = errors.Unwrap(err)
		}
		f.lock.Lock()
		f.interrupted = append(f.interrupted, s.number)
		f.errors[err.Error()]++
		f.lock.Unlock()
		f.move(s)
		time.Sleep(time.Duration(rand.Int63n(int64(backoff))))
	}
}

// step does the work for the sessions. If none finishes for half of -timeout, it gives up and names the unfinished ones.
// That is before any read times out: a new connection would hide a broker that has stopped serving the old one.
func (f *fleet) step(sessions []*session, atOnce int, work func(*session)) result {
	finished, progress := make([]atomic.Bool, len(sessions)), make(chan struct{}, len(sessions))
	go each(len(sessions), atOnce, func(i int) {
		work(sessions[i])
		finished[i].Store(true)
		progress <- struct{}{}
	})
waiting:
	for range sessions {
		select {
		case <-progress:
		case <-time.After(*timeout / 2):
			break waiting
		}
	}
	unfinished := []int{}
	for i, s := range sessions {
		if !finished[i].Load() {
			unfinished = append(unfinished, s.number)
		}
	}
	f.lock.Lock()
	defer f.lock.Unlock()
	found := result{"unfinished": unfinished, "absent": f.absent, "interrupted": f.interrupted, "errors": f.errors}
	f.absent, f.interrupted, f.errors = []int{}, []int{}, map[string]int{}
	return found
}

func (f *fleet) join([]int) result {
	return f.step(f.sessions, *parallel, func(s *session) {
		f.persist(s, func() error { return s.w.subscribe(s.topic("inbox"), 1, s.take) })
		s.isSubscribed = true
	})
}

func (f *fleet) fill([]int) result {
	return f.step(f.sessions, *parallel, func(s *session) {
		f.persist(s, func() error { return s.send(0, *records, true) })
	})
}

// resume is the step "resume BROKER", after the kill of that broker. All its clients connect at once, and wait for a queued message.
func (f *fleet) resume(numbers []int) result {
	began, displaced, ids := time.Now(), []*session{}, []int{}
	f.dead = numbers[0]
	for _, s := range f.sessions {
		if s.broker == f.dead {
			displaced, ids = append(displaced, s), append(ids, s.number)
		}
	}
	var lock sync.Mutex
	var last time.Duration
	found := f.step(displaced, len(displaced), func(s *session) {
		f.move(s)
		f.persist(s, func() error { return s.receive(1) })
		lock.Lock()
		defer lock.Unlock()
		last = max(last, s.connectedAt.Sub(began))
	})
	lock.Lock()
	defer lock.Unlock()
	found["displaced"], found["connected_s"] = ids, last.Seconds()
	return found
}

// drain: each client sends one more message, goes to the other broker, and must get all its messages there.
func (f *fleet) drain([]int) result {
	return f.step(f.sessions, *parallel, func(s *session) {
		f.persist(s, func() error { return s.send(*records, *records+1, false) })
		f.persist(s, func() error { return s.w.disconnect() })
		f.move(s)
		s.has, s.acknowledges = map[int]bool{}, true
		f.persist(s, func() error { return s.receive(*records + 1) })
		f.persist(s, func() error { return s.w.disconnect() })
	})
}

func doSessions() {
	f := &fleet{dead: -1, absent: []int{}, interrupted: []int{}, errors: map[string]int{}}
	for number := *first; number < *first+*clients; number++ {
		s := &session{login: login{number: number, isLasting: true}, broker: number % len(brokers())}
		s.will = s.topic("wills")
		f.sessions = append(f.sessions, s)
	}
	steps(map[string]func([]int) result{"join": f.join, "fill": f.fill, "resume": f.resume, "drain": f.drain})
}

// doFollow prints an empty object after its subscription, and then each message. It ends with standard input.
func doFollow() {
	go func() { steps(nil); os.Exit(0) }()
	f := &fleet{dead: -1, errors: map[string]int{}}
	s := &session{login: login{isLasting: true}}
	show := func(m message) {
		emit(result{"topic": string(m.topic), "payload": string(m.payload), "retained": m.retained})
		s.w.acknowledge(m)
	}
	f.persist(s, func() error { return s.w.subscribe(*filter, 1, show) })
	emit(result{})
	for {
		f.persist(s, func() error { return s.w.receive(show) })
	}
}
