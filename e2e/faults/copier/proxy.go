package main

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"net"
	"os"
	"slices"
	"strings"
	"sync"
	"time"
)

// The fate of a transaction's request, in thousandths. The others pass once.
const (
	// It passes, and arrives again later.
	repeatedPerMille = 100
	// The client loses its connection and retries. The original arrives later.
	heldPerMille = 15
	// It passes, and the client loses its connection before the answer.
	unansweredPerMille = 10
)

const (
	// Delays spread over these on a logarithmic scale: from the same transaction to one after a timeout.
	delayMin, delayMax = 2 * time.Millisecond, transactionTimeout + 2*time.Second
	// Of the requests that wait for a newer epoch, the latest so many are kept for each producer.
	waitingMax = 16
)

// A Proxy has one port on loopback for each broker, which the broker advertises.
type Proxy struct {
	brokers []string
	history History

	mutex   sync.Mutex
	dice    *rand.Rand
	cutOff  string
	waiting map[int64][]Request
}

// runProxy prints its addresses in the brokers' order. Each line of its input names the one client that is cut off from
// then on, or is empty. It ends with its input.
func runProxy(context.Context) error {
	history, err := openHistory()
	if err != nil {
		return err
	}
	p := &Proxy{brokers: strings.Split(*brokers, ","), history: history, dice: rand.New(rand.NewPCG(*seed, 0)), waiting: map[int64][]Request{}}
	var addresses []string
	for _, broker := range p.brokers {
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			return err
		}
		addresses = append(addresses, listener.Addr().String())
		go p.accept(listener, broker)
	}
	fmt.Println(strings.Join(addresses, ","))
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		p.mutex.Lock()
		p.cutOff = lines.Text()
		p.mutex.Unlock()
	}
	return nil
}

func (p *Proxy) accept(listener net.Listener, broker string) {
	for {
		client, err := listener.Accept()
		if err != nil {
			panic(err)
		}
		go p.relay(client, broker)
	}
}

func (p *Proxy) relay(client net.Conn, address string) {
	defer client.Close()
	broker, err := net.DialTimeout("tcp", address, 2*time.Second)
	if err != nil {
		return
	}
	defer broker.Close()
	go func() {
		io.Copy(client, broker)
		client.Close()
	}()
	for {
		frame, err := readFrame(client)
		if err != nil {
			return
		}
		r := parseRequest(frame)
		fate := p.decide(r)
		if fate.late {
			p.postpone(r)
		}
		if fate.closes {
			client.Close()
		}
		if fate.passes {
			if _, err := broker.Write(frame); err != nil {
				return
			}
		}
		if !fate.passes && !fate.closes {
			// Later requests must not overtake it. The client notices nothing until its timeout.
			io.Copy(io.Discard, client)
		}
	}
}

type fate struct{ passes, closes, late bool }

func (p *Proxy) decide(r Request) fate {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	isCutOff := p.cutOff != "" && r.client == p.cutOff
	if r.protocol == "" {
		return fate{passes: !isCutOff}
	}
	for _, fenced := range p.fencedBy(r) {
		p.schedule(fenced)
	}
	switch luck := p.dice.IntN(1000); {
	case isCutOff:
		return fate{late: true}
	case luck < repeatedPerMille:
		return fate{passes: true, late: true}
	case luck < repeatedPerMille+heldPerMille:
		return fate{closes: true, late: true}
	// In version 1 the retry could overtake the original, which would then be late within its epoch.
	case luck < repeatedPerMille+heldPerMille+unansweredPerMille && !r.needsNewerEpoch():
		return fate{passes: true, closes: true}
	}
	return fate{passes: true}
}

// fencedBy takes out the waiting requests that have an older epoch of r's producer.
func (p *Proxy) fencedBy(r Request) (fenced []Request) {
	p.waiting[r.producer] = slices.DeleteFunc(p.waiting[r.producer], func(old Request) bool {
		if old.epoch < r.epoch {
			fenced = append(fenced, old)
		}
		return old.epoch < r.epoch
	})
	return fenced
}

func (p *Proxy) postpone(r Request) {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	if !r.needsNewerEpoch() {
		p.schedule(r)
		return
	}
	waiting := append(p.waiting[r.producer], r)
	p.waiting[r.producer] = waiting[max(0, len(waiting)-waitingMax):]
}

// schedule sends the request to every broker, so that it finds the leader or coordinator of that later time.
func (p *Proxy) schedule(r Request) {
	delay := time.Duration(float64(delayMin) * math.Pow(float64(delayMax)/float64(delayMin), p.dice.Float64()))
	var noted sync.Once
	for _, broker := range p.brokers {
		time.AfterFunc(delay, func() {
			if deliver(r.frame, broker) == nil {
				noted.Do(func() { p.history.add("late", r.protocol, r.key.Name()) })
			}
		})
	}
}

func deliver(frame []byte, address string) error {
	broker, err := net.DialTimeout("tcp", address, 2*time.Second)
	if err != nil {
		return err
	}
	defer broker.Close()
	broker.SetDeadline(time.Now().Add(delayMax))
	if _, err := broker.Write(frame); err != nil {
		return err
	}
	_, err = readFrame(broker)
	return err
}
