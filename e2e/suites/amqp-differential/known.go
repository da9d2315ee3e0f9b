package main

import (
	"bufio"
	"fmt"
	"os"
	"slices"
	"strings"
)

// A Difference is a step that Millrace answers otherwise than RabbitMQ.
type Difference struct {
	// Case and step: "codes/unknown tag: basic.ack delivery-tag=7".
	Where              string
	RabbitMQ, Millrace []string
}

// key is what the list of known differences goes by: place and answer of Millrace.
func (d Difference) key() string { return d.Where + " => " + inOneLine(d.Millrace) }

func (d Difference) String() string {
	return fmt.Sprintf("%s\n    rabbitmq  %s", d.key(), inOneLine(d.RabbitMQ))
}

func inOneLine(answers []string) string {
	if len(answers) == 0 {
		return "nothing"
	}
	return strings.Join(answers, " | ")
}

// Known is a difference that is meant: its whole key. There are no wildcards, because they would excuse new faults too.
type Known struct {
	key    string
	reason string
}

type KnownList []Known

// readKnown reads lines of a key, a tab and a reason; empty ones and those that begin with # say nothing.
func readKnown(file string) (KnownList, error) {
	in, err := os.Open(file)
	if err != nil {
		return nil, err
	}
	defer in.Close()
	var list KnownList
	lines := bufio.NewScanner(in)
	for lines.Scan() {
		line := lines.Text()
		if line == "" || strings.HasPrefix(line, "#") {
			continue
		}
		key, reason, ok := strings.Cut(line, "\t")
		if !ok || strings.TrimSpace(reason) == "" {
			return nil, fmt.Errorf("%s: no tab and reason in %q", file, line)
		}
		if !strings.Contains(key, ": ") || !strings.Contains(key, " => ") {
			return nil, fmt.Errorf("%s: %q is not CASE: STEP => ANSWER", file, key)
		}
		list = append(list, Known{key, reason})
	}
	return list, lines.Err()
}

// judge returns what differs without being listed, and what is listed for a case that ran without differing.
func (list KnownList) judge(found []Difference, ran []string) (unexplained []Difference, stale []Known) {
	used := make([]bool, len(list))
	for _, d := range found {
		explained := false
		for i, k := range list {
			if k.key == d.key() {
				used[i], explained = true, true
			}
		}
		if !explained {
			unexplained = append(unexplained, d)
		}
	}
	for i, k := range list {
		if !used[i] && k.concerns(ran) {
			stale = append(stale, k)
		}
	}
	return unexplained, stale
}

// concerns says whether the case of this difference ran.
func (k Known) concerns(ran []string) bool {
	return slices.ContainsFunc(ran, func(name string) bool { return strings.HasPrefix(k.key, name+": ") })
}

// expectsMore tells whether a listed answer to the step begins with these frames and has further ones.
func (list KnownList) expectsMore(where string, got []string) bool {
	prefix := where + " => "
	if len(got) > 0 {
		prefix += inOneLine(got) + " | "
	}
	for _, k := range list {
		if strings.HasPrefix(k.key, prefix) && k.key != where+" => "+inOneLine(nil) {
			return true
		}
	}
	return false
}
