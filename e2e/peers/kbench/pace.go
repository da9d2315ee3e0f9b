package main

import (
	"fmt"
	"io"
	"os"
	"sync"
	"sync/atomic"
	"time"
)

// pace sends at -rate, and prints the latencies of each window of -every. abench has the same file.
type pace struct {
	start int64
	// Messages that were sent, acknowledged and received.
	sent, acked, received atomic.Int64
	lock                  sync.Mutex
	ackNs, e2eNs          []int64
}

// due is the time at which a message is to be sent. Latencies count from it, which avoids coordinated omission.
func (p *pace) due(number int64) int64 { return p.start + int64(float64(number)*1e9 / *rate) }

func (p *pace) onAck(number int64)     { p.record(&p.ackNs, number); p.acked.Add(1) }
func (p *pace) onReceive(number int64) { p.record(&p.e2eNs, number); p.received.Add(1) }

func (p *pace) record(latencies *[]int64, number int64) {
	p.lock.Lock()
	defer p.lock.Unlock()
	if due := p.due(number); due >= p.start+int64(*warmup) {
		*latencies = append(*latencies, now()-due)
	}
}

func (p *pace) printWindow() {
	p.lock.Lock()
	ack, e2e := p.ackNs, p.e2eNs
	p.ackNs, p.e2eNs = nil, nil
	p.lock.Unlock()
	emit(map[string]any{"event": "window", "ack": pct(ack), "e2e": pct(e2e)})
}

// run returns once every message is acknowledged and received. It prints "ready" after -warmup, and then the windows.
func (p *pace) run(send func(number int64)) {
	var stopped atomic.Bool
	if *untilEOF {
		go func() { _, _ = io.Copy(io.Discard, os.Stdin); stopped.Store(true) }()
	}
	p.lock.Lock()
	p.start = now()
	p.lock.Unlock()
	go p.watch()
	finished, printed := make(chan struct{}), make(chan struct{})
	go func() { defer close(printed); p.printWindows(finished) }()
	for total := int64(*rate * (*warmup + *duration).Seconds()); p.sent.Load() < total && !stopped.Load(); {
		number := p.sent.Load()
		if wait := time.Duration(p.due(number) - now()); wait > 200*time.Microsecond {
			time.Sleep(wait)
		}
		p.sent.Add(1)
		send(number)
	}
	for p.completed() < p.sent.Load() {
		time.Sleep(time.Millisecond)
	}
	close(finished)
	<-printed
}

// printWindows lets the last window last until the run has finished.
func (p *pace) printWindows(finished <-chan struct{}) {
	from := p.start + int64(*warmup)
	time.Sleep(time.Duration(from - now()))
	emit(map[string]any{"event": "ready"})
	defer p.printWindow()
	for end := *every; end < *duration; end += *every {
		select {
		case <-finished:
			return
		case <-time.After(time.Duration(from-now()) + end):
			p.printWindow()
		}
	}
	<-finished
}

func (p *pace) completed() int64 { return min(p.acked.Load(), p.received.Load()) }

// watch ends the program when a message is still not acknowledged and received -timeout after it was sent.
func (p *pace) watch() {
	for {
		sent := p.sent.Load()
		time.Sleep(*timeout)
		if p.completed() < sent {
			die(fmt.Errorf("%v after %d messages were sent, %d are acknowledged and %d received", *timeout, sent, p.acked.Load(), p.received.Load()))
		}
	}
}
