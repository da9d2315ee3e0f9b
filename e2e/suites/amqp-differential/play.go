package main

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"time"
)

// How long an answer is waited for, and how long nothing may come before no more is expected.
const (
	// For the answer to a method that has one, where it is not known yet.
	answerWithin = 10 * time.Second
	// Behind the last answer, where the answers are not known yet.
	unknownQuiet = 400 * time.Millisecond
	// Where not all has come that is expected.
	lateQuiet = 5 * time.Second
	// Where a message is to be got that may still be on its way from another queue.
	arrivesWithin = 10 * time.Second
	// Where all has come: something may follow that is not expected.
	knownQuiet = 50 * time.Millisecond
)

// A Play is one case with one broker.
type Play struct {
	broker Broker
	names  Names
	conns  map[string]*Conn
	// Connections that the case makes itself are not made anew.
	byHand map[string]bool
	// Who a connection logs in as, where that is not guest.
	logins map[string]Login
	frames chan incoming
	seen   []sight
	// The answers are to be learnt, not compared.
	learns bool
	// Deliveries are counted, not written down.
	tallies bool
}

func newPlay(broker Broker, learns bool) *Play {
	return &Play{
		broker: broker, learns: learns, conns: map[string]*Conn{}, byHand: map[string]bool{}, frames: make(chan incoming, 1<<16),
		logins: map[string]Login{}, names: Names{prefix: fmt.Sprintf("c%06x-", rand.IntN(1<<24))},
	}
}

func (p *Play) end() {
	for _, c := range p.conns {
		c.Close()
	}
}

// do carries out one step and returns what came of it. A message that is to be got may still be on its way.
func (p *Play) do(step Step) []string {
	for end := time.Now().Add(arrivesWithin); ; time.Sleep(10 * time.Millisecond) {
		got := p.once(step)
		early := len(got) == 1 && strings.HasSuffix(got[0], "basic.get-empty") && !slices.Equal(got, step.Answers)
		if p.learns || !early || time.Now().After(end) {
			return got
		}
	}
}

func (p *Play) once(step Step) []string {
	p.seen = nil
	d, err := parseStep(p.names.atBroker(step.Text))
	if err == nil {
		err = p.act(d, step.Answers)
	}
	if err != nil {
		p.note(d, "failed: "+p.names.inCase(err.Error()))
	}
	return p.gather(d, step.Answers)
}

// gather waits until what came is what is expected and nothing follows, or until nothing comes any more.
func (p *Play) gather(d *doing, want []string) []string {
	for {
		got := lines(p.seen)
		quiet := lateQuiet
		switch {
		case p.learns && len(got) == 0 && d.method != nil && d.method.isAnswered():
			if _, unanswered := d.get("no-wait"); !unanswered {
				quiet = answerWithin
				break
			}
			fallthrough
		case p.learns:
			quiet = unknownQuiet
		case slices.Equal(got, want):
			quiet = knownQuiet
		}
		if !p.receive(quiet) {
			return got
		}
	}
}

// receive takes in the next frame, if one comes in time.
func (p *Play) receive(within time.Duration) bool {
	select {
	case f := <-p.frames:
		p.take(f)
		return true
	case <-time.After(within):
		return false
	}
}

// await takes in frames until done, and says whether it was in time.
func (p *Play) await(done func() bool) error {
	for !done() {
		if !p.receive(answerWithin) {
			return errors.New("no answer")
		}
	}
	return nil
}

func (p *Play) note(d *doing, text string) {
	s := sight{conn: "a", channel: 1, text: text}
	if d != nil {
		s.conn, s.channel = d.conn, d.channel
	}
	p.seen = append(p.seen, s)
}

// === what a client does ===

func (p *Play) act(d *doing, want []string) error {
	switch d.verb {
	case "connect":
		p.byHand[d.conn] = true
		return p.connect(d.conn, d.word(0))
	case "as":
		p.logins[d.conn] = Login{user: d.word(0), vhost: d.word(1)}
		return nil
	case "wait", "await":
		for end := time.Now().Add(d.duration()); time.Until(end) > 0 && (d.verb == "wait" || len(p.seen) == 0); {
			p.receive(time.Until(end))
		}
		return nil
	case "tally":
		p.tallies = true
		return nil
	case "api":
		return p.broker.call(d)
	case "ctl":
		return p.broker.control(d)
	}
	if p.conns[d.conn] == nil {
		if p.byHand[d.conn] {
			return errors.New("not connected")
		}
		if err := p.connect(d.conn, "open"); err != nil {
			return err
		}
	}
	c := p.conns[d.conn]
	switch d.verb {
	case "manual":
		c.polite = false
		return nil
	case "watch":
		c.watched = true
		return nil
	case "hold":
		c.held = &bytes.Buffer{}
		return nil
	case "send":
		if c.held == nil {
			return errors.New("nothing is held")
		}
		_, err := c.Write(c.held.Bytes())
		c.held = nil
		return err
	case "drop":
		c.ending = true
		return c.Close()
	case "take":
		return p.takeAll(d, want)
	}
	for n := 1; n <= d.times; n++ {
		out, err := p.encode(c, d, n)
		if err != nil {
			return err
		}
		if c.held != nil {
			c.held.Write(out)
			continue
		}
		if _, err := c.Write(out); err != nil {
			// That the connection is gone is seen where it is read.
			return nil
		}
	}
	return nil
}

// connect makes a connection, and goes through the handshake as far as that stage, if any.
func (p *Play) connect(letter, stage string) error {
	c, err := dial(p.broker.address, letter)
	if err != nil {
		return err
	}
	if stage != "" {
		if err := c.shakeHands(stage, p.logins[letter]); err != nil {
			c.Close()
			return err
		}
	}
	p.conns[letter] = c
	go func() {
		for {
			f := c.read()
			p.frames <- f
			if f.err != nil {
				return
			}
		}
	}()
	return nil
}

func (p *Play) encode(c *Conn, d *doing, number int) ([]byte, error) {
	switch d.verb {
	case "bytes":
		return d.raw(0)
	case "frame":
		payload, err := d.raw(2)
		return frame(byte(d.args[0].Value.Number), uint16(d.args[1].Value.Number), payload), err
	case "header":
		size, _ := d.get("size")
		payload, err := d.header(int(size.Number))
		return frame(2, d.channel, payload), err
	}
	channel := d.channel
	if d.method.Class == 10 && d.verb != "alone" {
		channel = 0
	}
	ch := c.channel(channel)
	if c.polite && channel != 0 && d.verb != "alone" && d.method.Class != 20 && !ch.open {
		if err := p.openChannel(c, channel); err != nil {
			return nil, err
		}
		ch = c.channel(channel)
	}
	switch d.method.Name {
	case "confirm.select":
		ch.confirms = true
	case "basic.publish":
		if ch.confirms {
			ch.published++
			ch.outstanding = append(ch.outstanding, ch.published)
		}
	case "connection.close", "connection.close-ok":
		c.ending = true
	}
	return d.encode(channel, number)
}

func (p *Play) openChannel(c *Conn, number uint16) error {
	open := &doing{method: methodsByName["channel.open"]}
	out, err := open.encode(number, 0)
	if err != nil {
		return err
	}
	if _, err := c.Write(out); err != nil {
		return nil
	}
	return p.await(func() bool {
		// The answer to this one is not the case's.
		last := len(p.seen) - 1
		if last >= 0 && p.seen[last].text == "channel.open-ok" && p.seen[last].channel == number {
			p.seen = p.seen[:last]
			return true
		}
		return p.conns[c.letter] != c
	})
}

// takeAll gets every message of a queue, and writes their bodies in one line. Messages may still be on their way: it goes on
// until what is expected was there.
func (p *Play) takeAll(d *doing, want []string) error {
	c := p.conns[d.conn]
	var bodies []string
	for end := time.Now().Add(arrivesWithin); ; {
		get, err := parseStep("basic.get no-ack queue=" + plainOrQuoted(d.word(0)))
		if err != nil {
			return err
		}
		get.channel = d.channel
		out, err := p.encode(c, get, 0)
		if err != nil {
			return err
		}
		if _, err := c.Write(out); err != nil {
			return nil
		}
		answered := len(p.seen)
		if err := p.await(func() bool { return len(p.seen) > answered }); err != nil {
			return err
		}
		answer := p.seen[len(p.seen)-1]
		line := "took " + strings.Join(bodies, " ")
		if len(bodies) == 0 {
			line = "took nothing"
		}
		switch {
		case strings.HasPrefix(answer.text, "basic.get-ok"):
			_, body, _ := strings.Cut(answer.text, " body=")
			body, _, _ = strings.Cut(body, " ")
			bodies = append(bodies, body)
			p.seen = p.seen[:answered]
		case answer.text == "basic.get-empty":
			p.seen = p.seen[:answered]
			if p.learns || time.Now().After(end) || slices.Contains(want, where(answer)+line) {
				p.note(d, line)
				return nil
			}
			time.Sleep(10 * time.Millisecond)
		default:
			return nil
		}
	}
}

// === what comes ===

// take writes down what a frame says, and answers what every client does.
func (p *Play) take(f incoming) {
	c := f.conn
	see := func(text string) {
		p.seen = append(p.seen, sight{conn: c.letter, channel: f.channel, text: text})
	}
	if f.err != nil {
		if !c.ending || c.watched {
			if !errors.Is(f.err, io.EOF) && strings.HasPrefix(f.err.Error(), "no ") {
				see(f.err.Error())
			}
			see("dropped")
		}
		c.Close()
		if p.conns[c.letter] == c {
			delete(p.conns, c.letter)
		}
		return
	}
	ch := c.channel(f.channel)
	switch f.kind {
	case 'A':
		see(fmt.Sprintf("protocol %q %v", f.payload[:4], f.payload[4:]))
	case 1:
		text, m := showMethod(f.payload, p.names.inCase)
		if m == nil {
			see(text)
			return
		}
		if m.hasContent() {
			ch.coming = &content{method: text}
			return
		}
		p.answer(c, f.channel, m)
		if m.Name == "basic.ack" || m.Name == "basic.nack" {
			if numbers := ch.settle(f.payload); len(numbers) > 0 {
				s := sight{conn: c.letter, channel: f.channel}
				if m.Name == "basic.ack" {
					s.confirmed = numbers
				} else {
					s.refused = numbers
				}
				p.seen = append(p.seen, s)
				return
			}
		}
		see(text)
	case 2, 3:
		coming := ch.coming
		if coming == nil || f.kind == 2 && len(f.payload) < 14 {
			see(fmt.Sprintf("frame %d of nothing", f.kind))
			return
		}
		if f.kind == 2 {
			coming.size = uint64((&unpacker{bytes: f.payload[4:]}).number(8))
			coming.header = f.payload[12:]
		} else {
			coming.body = append(coming.body, f.payload...)
		}
		if uint64(len(coming.body)) >= coming.size {
			ch.coming = nil
			delivery := strings.HasPrefix(coming.method, "basic.deliver")
			if delivery && p.tallies {
				p.tally(c.letter, f.channel)
				return
			}
			p.seen = append(p.seen, sight{
				conn: c.letter, channel: f.channel, text: coming.method + coming.show(p.names.inCase), delivery: delivery,
			})
		}
	case 8:
		// Heartbeats may come at any time.
	default:
		see(fmt.Sprintf("frame %d %x", f.kind, f.payload))
	}
}

// tally counts a delivery into the one line that its channel has for them in this step.
func (p *Play) tally(conn string, channel uint16) {
	at := slices.IndexFunc(p.seen, func(s sight) bool { return s.tallied > 0 && s.conn == conn && s.channel == channel })
	if at < 0 {
		at = len(p.seen)
		p.seen = append(p.seen, sight{conn: conn, channel: channel, delivery: true})
	}
	p.seen[at].tallied++
	p.seen[at].text = fmt.Sprint("delivered ", p.seen[at].tallied)
}

// answer closes what the broker closes, and forgets channels that are closed.
func (p *Play) answer(c *Conn, channel uint16, m *Method) {
	switch m.Name {
	case "channel.open-ok":
		c.channel(channel).open = true
	case "channel.close-ok":
		delete(c.channels, channel)
	case "connection.close", "channel.close":
		if !c.polite {
			return
		}
		delete(c.channels, channel)
		c.ending = c.ending || m.Name == "connection.close"
		ok := &doing{method: methodsByName[m.Name+"-ok"]}
		// A connection that is gone is seen where it is read.
		if out, err := ok.encode(channel, 0); err == nil {
			_, _ = c.Write(out)
		}
	}
}

// settle takes the publishes off the list that an ack or a nack means.
func (ch *Channel) settle(payload []byte) []int64 {
	from := &unpacker{bytes: payload[4:]}
	tag, multiple := from.field("longlong").Number, from.field("bit").Number != 0
	var settled []int64
	ch.outstanding = slices.DeleteFunc(ch.outstanding, func(n int64) bool {
		hit := n == tag || multiple && n < tag
		if hit {
			settled = append(settled, n)
		}
		return hit
	})
	return settled
}
