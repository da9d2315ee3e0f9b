package main

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
)

// Of each broken rule, so many cases are shown.
const casesShownMax = 5

// A run must deliver each of these requests late at least once.
var lateRequests = []string{
	"v1 Produce", "v1 AddPartitionsToTxn", "v1 TxnOffsetCommit", "v1 EndTxn", "v2 Produce", "v2 TxnOffsetCommit", "v2 EndTxn",
}

type place struct {
	topic     string
	partition int
}

func (p place) String() string { return fmt.Sprint(p.topic, "-", p.partition) }

type record struct {
	offset, number int
	transaction    string
}

type transaction struct {
	written            int
	committed, aborted bool
}

type reading struct {
	reader string
	place  place
}

// Facts are the events of a history, sorted by what they are about.
type Facts struct {
	fed          []int
	transactions map[string]*transaction
	read         map[reading][]record
	final        map[place][]record
	// Committed offset and end of the input, by group and partition.
	positions map[place][2]int
	open      []string
	late      map[string]int
	events    map[string]int
}

func readFacts(history io.Reader) (*Facts, error) {
	f := &Facts{
		transactions: map[string]*transaction{}, read: map[reading][]record{}, final: map[place][]record{},
		positions: map[place][2]int{}, late: map[string]int{}, events: map[string]int{},
	}
	lines := bufio.NewScanner(history)
	for lines.Scan() {
		if line, isWhole := strings.CutSuffix(lines.Text(), lineEnd); isWhole {
			if err := f.add(strings.Fields(line)); err != nil {
				return nil, fmt.Errorf("%q: %w", line, err)
			}
		}
	}
	return f, lines.Err()
}

func (f *Facts) add(words []string) (err error) {
	number := func(at int) int {
		n, bad := strconv.Atoi(words[at])
		if bad != nil {
			err = bad
		}
		return n
	}
	f.events[words[0]]++
	switch kind, count := words[0], len(words)-1; {
	case kind == "fed" && count == 1:
		f.fed = append(f.fed, number(1))
	case kind == "wrote" && count == 3:
		f.transaction(words[2]).written = number(3)
	case kind == "abort" && count == 2:
		f.transaction(words[2]).aborted = true
	case kind == "commit" && count == 2:
		f.transaction(words[2]).committed = true
	case kind == "read" && count == 6:
		at := reading{words[1], place{words[2], number(3)}}
		f.read[at] = append(f.read[at], record{number(4), number(5), words[6]})
	case kind == "final" && count == 5:
		at := place{words[1], number(2)}
		f.final[at] = append(f.final[at], record{number(3), number(4), words[5]})
	case kind == "position" && count == 4:
		f.positions[place{words[1], number(2)}] = [2]int{number(3), number(4)}
	case kind == "open":
		f.open = append(f.open, strings.Join(words[1:], " "))
	case kind == "late" && count == 2:
		f.late[words[1]+" "+words[2]]++
	case kind != "fault":
		return fmt.Errorf("no such event")
	}
	return err
}

func (f *Facts) transaction(name string) *transaction {
	if f.transactions[name] == nil {
		f.transactions[name] = &transaction{}
	}
	return f.transactions[name]
}

// A Verdict has the cases of each broken rule.
type Verdict map[string][]string

func (v Verdict) add(rule, format string, args ...any) {
	v[rule] = append(v[rule], fmt.Sprintf(format, args...))
}

func (f *Facts) judge() Verdict {
	v := Verdict{}
	input := f.copies(inputTopic)
	for _, n := range f.fed {
		if input[n] != 1 {
			v.add("input", "acknowledged record %d is in the input %d times", n, input[n])
		}
	}
	for _, output := range protocols {
		f.judgeOutput(v, output, input)
	}
	f.judgeOrder(v)
	f.judgeTransactions(v)
	f.judgeReaders(v)
	for _, where := range f.open {
		v.add("hanging", "%s", where)
	}
	for _, event := range []string{"fed", "commit", "abort", "read"} {
		if f.events[event] == 0 {
			v.add("not exercised", "no event %s", event)
		}
	}
	for _, request := range f.unexercised() {
		v.add("not exercised", "no late %s", request)
	}
	return v
}

// unexercised lists the kinds of request that the proxy has not delivered late.
func (f *Facts) unexercised() []string {
	return slices.DeleteFunc(slices.Clone(lateRequests), func(request string) bool { return f.late[request] > 0 })
}

// copies counts how often each number is in a topic.
func (f *Facts) copies(topic string) map[int]int {
	counts := map[int]int{}
	for partition := range partitions {
		for _, r := range f.final[place{topic, partition}] {
			counts[r.number]++
		}
	}
	return counts
}

func (f *Facts) judgeOutput(v Verdict, topic string, input map[int]int) {
	output := f.copies(topic)
	for _, n := range slices.Sorted(maps.Keys(input)) {
		if output[n] == 0 {
			v.add("lost", "%s lacks record %d", topic, n)
		}
	}
	for _, n := range slices.Sorted(maps.Keys(output)) {
		if input[n] == 0 {
			v.add("invented", "%s has record %d, and the input has not", topic, n)
		} else if output[n] > 1 {
			v.add("duplicated", "%s has record %d %d times", topic, n, output[n])
		}
	}
	for partition := range partitions {
		if at, isKnown := f.positions[place{topic, partition}]; !isKnown || at[0] != at[1] {
			v.add("offsets", "group %s is at %d of %d in partition %d", topic, at[0], at[1], partition)
		}
	}
}

// judgeOrder holds the records of one input partition to their order within each output partition.
func (f *Facts) judgeOrder(v Verdict) {
	for at, records := range f.final {
		latest := map[int32]int{}
		for _, r := range records {
			from := inputPartition(r.number)
			if r.number < latest[from] {
				v.add("reordered", "%s has record %d at offset %d, behind record %d", at, r.number, r.offset, latest[from])
			}
			latest[from] = max(latest[from], r.number)
		}
	}
}

func (f *Facts) judgeTransactions(v Verdict) {
	visible := map[string]int{}
	for at, records := range f.final {
		for _, r := range records {
			if at.topic != inputTopic {
				visible[r.transaction]++
				f.transaction(r.transaction)
			}
		}
	}
	for name, t := range f.transactions {
		switch seen := visible[name]; {
		case t.aborted && seen > 0:
			v.add("aborted", "%d records of the aborted %s are visible at the end", seen, name)
		case seen != t.written && (t.committed || seen > 0):
			v.add("torn", "%s wrote %d records, and %d are visible at the end", name, t.written, seen)
		}
	}
}

// judgeReaders demands that each reader got a prefix of what the partition holds at the end.
func (f *Facts) judgeReaders(v Verdict) {
	for at, records := range f.read {
		final := f.final[at.place]
		for i, r := range records {
			if i < len(final) && final[i] == r {
				continue
			}
			switch {
			case f.transaction(r.transaction).aborted:
				v.add("aborted", "%s got record %d of the aborted %s at %s offset %d", at.reader, r.number, r.transaction, at.place, r.offset)
			case !slices.Contains(final, r):
				v.add("uncommitted", "%s got record %d of %s at %s offset %d, which is not there at the end", at.reader, r.number, r.transaction, at.place, r.offset)
			default:
				v.add("skipped", "%s got %s offset %d out of turn", at.reader, at.place, r.offset)
			}
			break
		}
	}
}

func readHistory() (*Facts, error) {
	file, err := os.Open(*historyPath)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	return readFacts(file)
}

func printUnexercised(context.Context) error {
	facts, err := readHistory()
	if err == nil {
		fmt.Print(strings.Join(facts.unexercised(), ", "))
	}
	return err
}

func checkFile(context.Context) error {
	facts, err := readHistory()
	if err != nil {
		return err
	}
	fmt.Printf("events: %v\nlate requests: %v\n", facts.events, facts.late)
	verdict := facts.judge()
	for _, rule := range slices.Sorted(maps.Keys(verdict)) {
		cases := verdict[rule]
		fmt.Printf("%s, %d cases:\n  %s\n", rule, len(cases), strings.Join(cases[:min(len(cases), casesShownMax)], "\n  "))
	}
	if len(verdict) > 0 {
		return fmt.Errorf("the history breaks %d rules", len(verdict))
	}
	return nil
}
