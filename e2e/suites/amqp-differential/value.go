package main

import (
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// A Value is one field of a method or a table. Cases write it as a number, a word, "a text", {name=value ...}, [value ...],
// true, false or void; a type of its own is its letter in the protocol, a colon and the value: l:5 is 64 bits wide.
type Value struct {
	Type byte
	// A string, or how the value was written.
	Text   string
	Quoted bool
	// Integers, and the scale of a decimal in the highest byte.
	Number int64
	Float  float64
	Items  []Value
	Table  Table
}

// A Table keeps the order in which it was written.
type Table []Entry

type Entry struct {
	Name  string
	Value Value
}

// === reading ===

type reader struct {
	text string
	at   int
}

// entries reads "name=value" and single words up to the end or a closing brace.
func (r *reader) entries() (Table, error) {
	var all Table
	for {
		r.blanks()
		if r.at == len(r.text) || r.text[r.at] == '}' {
			return all, nil
		}
		name := ""
		if end := strings.IndexAny(r.text[r.at:], `= "{}[]`); end > 0 && r.text[r.at+end] == '=' {
			name = r.text[r.at : r.at+end]
			r.at += end + 1
		}
		value, err := r.value()
		if err != nil {
			return nil, err
		}
		all = append(all, Entry{name, value})
	}
}

func (r *reader) blanks() {
	for r.at < len(r.text) && r.text[r.at] == ' ' {
		r.at++
	}
}

func (r *reader) closing(c byte) error {
	if r.at == len(r.text) || r.text[r.at] != c {
		return fmt.Errorf("no %c at %q", c, r.text[r.at:])
	}
	r.at++
	return nil
}

func (r *reader) value() (Value, error) {
	if r.at == len(r.text) {
		return Value{Type: 'S'}, nil
	}
	switch r.text[r.at] {
	case '"':
		quoted, err := strconv.QuotedPrefix(r.text[r.at:])
		if err != nil {
			return Value{}, fmt.Errorf("no text at %q", r.text[r.at:])
		}
		r.at += len(quoted)
		text, err := strconv.Unquote(quoted)
		return Value{Type: 'S', Text: text, Quoted: true}, err
	case '{':
		r.at++
		table, err := r.entries()
		if err != nil {
			return Value{}, err
		}
		return Value{Type: 'F', Table: table}, r.closing('}')
	case '[':
		r.at++
		array := Value{Type: 'A'}
		for r.blanks(); r.at < len(r.text) && r.text[r.at] != ']'; r.blanks() {
			item, err := r.value()
			if err != nil {
				return Value{}, err
			}
			array.Items = append(array.Items, item)
		}
		return array, r.closing(']')
	}
	if len(r.text) > r.at+2 && strings.HasPrefix(r.text[r.at+1:], `:"`) {
		typed := r.text[r.at]
		r.at += 2
		value, err := r.value()
		value.Type = typed
		return value, err
	}
	end := strings.IndexAny(r.text[r.at:], " ]}")
	if end < 0 {
		end = len(r.text) - r.at
	}
	word := r.text[r.at : r.at+end]
	r.at += end
	return wordValue(word), nil
}

var typedWord = regexp.MustCompile(`^([tbBsuIilLTfdD]):(-?[0-9.]+|NaN|[+-]Inf)$`)

// wordValue is what a word without quotes stands for.
func wordValue(word string) Value {
	v := Value{Type: 'S', Text: word}
	switch {
	case word == "true" || word == "false":
		v.Type = 't'
		if word == "true" {
			v.Number = 1
		}
	case word == "void":
		v.Type = 'V'
	default:
		number := word
		if m := typedWord.FindStringSubmatch(word); m != nil {
			v.Type, number = m[1][0], m[2]
			v.Float, _ = strconv.ParseFloat(number, 64)
		}
		n, err := strconv.ParseInt(number, 10, 64)
		switch {
		case err == nil && v.Type == 'S' && n == int64(int32(n)):
			v.Type = 'I'
		case err == nil && v.Type == 'S':
			v.Type = 'l'
		case v.Type == 'D':
			digits, places, _ := strings.Cut(number, ".")
			n, _ = strconv.ParseInt(digits+places, 10, 32)
			n |= int64(len(places)) << 56
		}
		v.Number = n
	}
	return v
}

// === writing ===

func (v Value) String() string {
	switch v.Type {
	case 'S':
		if v.Text != "" && wordValue(v.Text).Type == 'S' {
			return plainOrQuoted(v.Text)
		}
		return strconv.Quote(v.Text)
	case 'x':
		return "x:" + strconv.Quote(v.Text)
	case 't':
		return strconv.FormatBool(v.Number != 0)
	case 'V':
		return "void"
	case 'I':
		return fmt.Sprint(v.Number)
	case 'f', 'd':
		return fmt.Sprintf("%c:%v", v.Type, v.Float)
	case 'D':
		scale := int(v.Number >> 56)
		return fmt.Sprintf("D:%.*f", scale, float64(v.Number&math.MaxUint32)/math.Pow10(scale))
	case 'T':
		// The broker's own clock.
		if d := time.Since(time.Unix(v.Number, 0)); d.Abs() < time.Hour {
			return "T:now"
		}
	case 'A':
		var items []string
		for _, item := range v.Items {
			items = append(items, item.String())
		}
		return "[" + strings.Join(items, " ") + "]"
	case 'F':
		// No client goes by their order.
		var entries []string
		for _, e := range v.Table {
			entries = append(entries, e.Name+"="+e.Value.String())
		}
		slices.Sort(entries)
		return "{" + strings.Join(entries, " ") + "}"
	}
	return fmt.Sprintf("%c:%d", v.Type, v.Number)
}

var plain = regexp.MustCompile(`^[^\s"{}\[\]=\x00-\x1f\x7f-\xff]+$`)

func plainOrQuoted(text string) string {
	if plain.MatchString(text) {
		return text
	}
	return strconv.Quote(text)
}

// mapText changes every text in v.
func (v Value) mapText(change func(string) string) Value {
	v.Text = change(v.Text)
	items := slices.Clone(v.Items)
	for i := range items {
		items[i] = items[i].mapText(change)
	}
	table := slices.Clone(v.Table)
	for i := range table {
		table[i].Value = table[i].Value.mapText(change)
	}
	v.Items, v.Table = items, table
	return v
}
