package main

import (
	"encoding/binary"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// A sight is something that came, as it is written under a step.
type sight struct {
	conn    string
	channel uint16
	text    string
	// Numbers of publishes that this confirms or refuses, instead of a text.
	confirmed, refused []int64
	delivery           bool
	// How many deliveries this stands for, where they are counted.
	tallied int
}

type content struct {
	method  string
	header  []byte
	size    uint64
	body    []byte
	started bool
}

// shown writes fields that are not empty.
func shown(fields []Field, from *unpacker, names func(string) string) string {
	var out strings.Builder
	for _, f := range fields {
		v := from.field(f.Domain).mapText(names)
		if f.Name == "reserved" {
			continue
		}
		switch f.Domain {
		case "bit":
			if v.Number != 0 {
				out.WriteString(" " + f.Name)
			}
		case "shortstr", "longstr":
			if v.Text != "" {
				fmt.Fprintf(&out, " %s=%s", f.Name, plainOrQuoted(v.Text))
			}
		case "table":
			if len(v.Table) > 0 {
				fmt.Fprintf(&out, " %s=%v", f.Name, v)
			}
		default:
			if v.Number != 0 {
				fmt.Fprintf(&out, " %s=%d", f.Name, v.Number)
			}
		}
	}
	return out.String()
}

// showMethod writes a method as cases do; of a close the code, the culprit and the text.
func showMethod(payload []byte, names func(string) string) (string, *Method) {
	if len(payload) < 4 {
		return fmt.Sprintf("method frame %x", payload), nil
	}
	class, id := binary.BigEndian.Uint16(payload), binary.BigEndian.Uint16(payload[2:])
	m := methodsByID[[2]uint16{class, id}]
	if m == nil {
		return fmt.Sprintf("method %s", nameOf(class, id)), nil
	}
	from := &unpacker{bytes: payload[4:]}
	text := m.Name
	if m.Name == "channel.close" || m.Name == "connection.close" {
		code, why := from.field("short").Number, names(from.field("shortstr").Text)
		culprit := nameOf(uint16(from.number(2)), uint16(from.number(2)))
		text += fmt.Sprintf(" %d %s %q", code, culprit, why)
	} else {
		text += clusterName.ReplaceAllString(shown(m.Fields, from, names), " cluster_name=NAME")
	}
	if from.err != nil || len(from.bytes) > 0 {
		text += fmt.Sprintf(" (malformed: %v, %d bytes left)", from.err, len(from.bytes))
	}
	return text, m
}

// show writes properties and body.
func (c *content) show(names func(string) string) string {
	from := &unpacker{bytes: c.header}
	flags := from.number(2)
	var there []Field
	for i, f := range properties {
		if flags&(1<<(15-i)) != 0 {
			there = append(there, f)
		}
	}
	body := names(string(c.body))
	if len(body) > 100 {
		body = fmt.Sprintf("%d bytes", len(c.body))
	}
	return " body=" + plainOrQuoted(body) + shown(there, from, names)
}

// === what brokers choose ===

// chosen are names that a broker draws: they are called amq.gen-1, amq.gen-2 and so on.
var chosen = regexp.MustCompile(`amq\.(?:gen|ctag)-[A-Za-z0-9_-]+|amq\.rabbitmq\.reply-to\.[A-Za-z0-9+/=._-]+`)

// clusterName differs from run to run.
var clusterName = regexp.MustCompile(` cluster_name=\S+`)

// Names maps between those of the broker and those of the case. $q is q with a prefix that no other case has.
type Names struct {
	prefix string
	// Drawn by the broker, in order.
	drawn []string
}

// inCase is text as it is written in the case.
func (n *Names) inCase(text string) string {
	text = chosen.ReplaceAllStringFunc(text, func(name string) string {
		if !slices.Contains(n.drawn, name) {
			n.drawn = append(n.drawn, name)
		}
		return n.alias(name)
	})
	return strings.ReplaceAll(text, n.prefix, "$")
}

func (n *Names) alias(name string) string {
	kind, count := "", 0
	for _, kind = range []string{"amq.gen-", "amq.ctag-", "amq.rabbitmq.reply-to."} {
		if strings.HasPrefix(name, kind) {
			break
		}
	}
	for _, other := range n.drawn[:slices.Index(n.drawn, name)+1] {
		if strings.HasPrefix(other, kind) {
			count++
		}
	}
	return fmt.Sprint(kind, count)
}

var own = regexp.MustCompile(`\$([a-z])`)

// atBroker is a step's text with the names that the broker knows.
func (n *Names) atBroker(text string) string {
	for _, name := range n.drawn {
		text = regexp.MustCompile(regexp.QuoteMeta(n.alias(name))+`\b`).ReplaceAllLiteralString(text, name)
	}
	return own.ReplaceAllString(text, n.prefix+"$1")
}

// === the order of what was seen ===

// lines writes sights in an order that does not depend on chance: by connection and channel, each in the order in which it
// came, but confirms behind the deliveries that they came among, and all of them in one line.
func lines(seen []sight) []string {
	seen = slices.Clone(seen)
	place := func(s sight) string { return fmt.Sprintf("%s%05d", s.conn, s.channel-1) }
	slices.SortStableFunc(seen, func(a, b sight) int { return strings.Compare(place(a), place(b)) })
	var (
		out     []string
		pending sight
	)
	flush := func() {
		for _, part := range []struct {
			what    string
			numbers []int64
		}{{"confirmed", pending.confirmed}, {"refused", pending.refused}} {
			if len(part.numbers) > 0 {
				slices.Sort(part.numbers)
				out = append(out, where(pending)+part.what+" "+strings.Trim(fmt.Sprint(part.numbers), "[]"))
			}
		}
		pending = sight{}
	}
	for _, s := range seen {
		if place(s) != place(pending) {
			flush()
		}
		if s.text == "" {
			pending.conn, pending.channel = s.conn, s.channel
			pending.confirmed = append(pending.confirmed, s.confirmed...)
			pending.refused = append(pending.refused, s.refused...)
			continue
		}
		if !s.delivery {
			flush()
		}
		out = append(out, where(s)+s.text)
	}
	flush()
	return out
}

// where is the beginning of a line that is not of the first connection's first channel, as in a step.
func where(s sight) string {
	conn, channel := s.conn, fmt.Sprint(s.channel)
	if conn == "a" {
		conn = ""
	}
	if s.channel <= 1 {
		channel = ""
	}
	if conn+channel == "" {
		return ""
	}
	return conn + channel + ": "
}
