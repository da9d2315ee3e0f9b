package main

import (
	"encoding/hex"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// A Step is one line of a case: what the client does.
type Step struct {
	Text string
	// What RabbitMQ answered.
	Answers []string
}

// A doing is a step that was understood.
type doing struct {
	// Connection by its letter, and channel.
	conn    string
	channel uint16
	times   int
	verb    string
	// Names are empty for single words.
	args Table
	// The method, where verb is one.
	method *Method
}

var stepForm = regexp.MustCompile(`^(?:([a-z]?)(\d*): )?(?:(\d+) times )?(\S+)(.*)$`)

// words that are no methods, and how many words they need at least.
var verbs = map[string]int{
	"connect": 0, "as": 1, "drop": 0, "manual": 0, "wait": 1, "await": 1, "take": 1, "bytes": 1, "frame": 2, "alone": 1, "header": 0,
	"api": 2, "ctl": 1, "tally": 0, "hold": 0, "send": 0, "watch": 0,
}

func parseStep(text string) (*doing, error) {
	m := stepForm.FindStringSubmatch(text)
	if m == nil {
		return nil, fmt.Errorf("no step: %q", text)
	}
	d := &doing{conn: "a", channel: 1, times: 1, verb: m[4]}
	if m[1] != "" {
		d.conn = m[1]
	}
	if m[2] != "" {
		n, err := strconv.ParseUint(m[2], 10, 16)
		if err != nil {
			return nil, err
		}
		d.channel = uint16(n)
	}
	if m[3] != "" {
		d.times, _ = strconv.Atoi(m[3])
	}
	rest := &reader{text: m[5]}
	var err error
	if d.args, err = rest.entries(); err != nil {
		return nil, err
	}
	if rest.at < len(rest.text) {
		return nil, fmt.Errorf("not understood: %q", rest.text[rest.at:])
	}
	least, known := verbs[d.verb]
	switch {
	case d.verb == "alone":
		d.method = methodsByName[d.word(0)]
		if d.method == nil {
			return nil, fmt.Errorf("no method %q", d.word(0))
		}
		d.args = d.args[1:]
	case known && len(d.args) < least:
		return nil, fmt.Errorf("%s needs %d words", d.verb, least)
	case !known:
		if d.method = methodsByName[d.verb]; d.method == nil {
			return nil, fmt.Errorf("neither a method nor another verb: %s", d.verb)
		}
	}
	return d, d.check()
}

// check finds misspelt fields.
func (d *doing) check() error {
	if d.method == nil {
		return nil
	}
	known := append([]Field{}, d.method.Fields...)
	if d.method.hasContent() {
		known = append(append(known, properties...), Field{"body", ""}, Field{"fill", ""})
	}
	for _, arg := range d.args {
		name := arg.Name
		if name == "" {
			name = arg.Value.Text
		}
		found := false
		for _, f := range known {
			found = found || f.Name == name && (arg.Name != "" || f.Domain == "bit")
		}
		if !found {
			return fmt.Errorf("%s has no field %s", d.method.Name, name)
		}
	}
	return nil
}

// word is the nth argument, as it was written.
func (d *doing) word(n int) string {
	if n < len(d.args) {
		return d.args[n].Value.Text
	}
	return ""
}

// get is the argument of that name; for a bit its name alone is enough.
func (d *doing) get(name string) (Value, bool) {
	for _, arg := range d.args {
		if arg.Name == name {
			return arg.Value, true
		}
		if arg.Name == "" && arg.Value.Text == name {
			return Value{Type: 't', Number: 1}, true
		}
	}
	return Value{}, false
}

func (d *doing) duration() time.Duration {
	return time.Duration(d.args[0].Value.Number) * time.Millisecond
}

// raw is what words from the nth on stand for: texts themselves, others in hexadecimal.
func (d *doing) raw(from int) ([]byte, error) {
	var out []byte
	for _, arg := range d.args[min(from, len(d.args)):] {
		if arg.Value.Quoted {
			out = append(out, arg.Value.Text...)
			continue
		}
		part, err := hex.DecodeString(strings.TrimSpace(arg.Value.Text))
		if err != nil {
			return nil, fmt.Errorf("neither quoted nor hexadecimal: %q", arg.Value.Text)
		}
		out = append(out, part...)
	}
	return out, nil
}

// encode makes the method's frame, and with content those that follow it.
func (d *doing) encode(channel uint16, number int) ([]byte, error) {
	payload := packer{bytes: []byte{byte(d.method.Class >> 8), byte(d.method.Class), byte(d.method.ID >> 8), byte(d.method.ID)}}
	for _, f := range d.method.Fields {
		v, _ := d.get(f.Name)
		if err := payload.field(f.Domain, v); err != nil {
			return nil, fmt.Errorf("%s: %w", f.Name, err)
		}
	}
	out := frame(1, channel, payload.bytes)
	if !d.method.hasContent() || d.verb == "alone" {
		return out, nil
	}
	body := d.body(number)
	header, err := d.header(len(body))
	if err != nil {
		return nil, err
	}
	out = append(out, frame(2, channel, header)...)
	for len(body) > 0 {
		part := body[:min(len(body), frameMax-8)]
		out = append(out, frame(3, channel, part)...)
		body = body[len(part):]
	}
	return out, nil
}

// body is body=, with its number for %; as many bytes as fill= says; or else the routing key.
func (d *doing) body(number int) []byte {
	if fill, ok := d.get("fill"); ok {
		return []byte(strings.Repeat("x", int(fill.Number)))
	}
	body, ok := d.get("body")
	if !ok {
		body, _ = d.get("routing-key")
	}
	return []byte(strings.ReplaceAll(body.Text, "%", strconv.Itoa(number)))
}

// header is a content header's payload, for a body of that many bytes.
func (d *doing) header(size int) ([]byte, error) {
	flags, values := uint64(0), packer{}
	for i, f := range properties {
		if v, ok := d.get(f.Name); ok {
			flags |= 1 << (15 - i)
			if err := values.field(f.Domain, v); err != nil {
				return nil, fmt.Errorf("%s: %w", f.Name, err)
			}
		}
	}
	header := packer{}
	class := Value{Number: 60}
	if v, ok := d.get("class"); ok {
		class = v
	}
	for _, f := range []struct {
		domain string
		value  Value
	}{{"short", class}, {"short", Value{}}, {"longlong", Value{Number: int64(size)}}, {"short", Value{Number: int64(flags)}}} {
		if err := header.field(f.domain, f.value); err != nil {
			return nil, err
		}
	}
	return append(header.bytes, values.bytes...), nil
}
