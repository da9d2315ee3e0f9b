package failures

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

type step int

const (
	began step = iota
	failed
	succeeded
)

type event struct {
	step   step
	key    string
	number int
}

// A history is what all workers of a group did, in the order in which it happened.
type history struct {
	sync.Mutex
	events []event
}

func (h *history) add(step step, record *kgo.Record) {
	h.Lock()
	defer h.Unlock()
	h.events = append(h.events, event{step, string(record.Key), number(record)})
}

func (h *history) all() []event {
	h.Lock()
	defer h.Unlock()
	return slices.Clone(h.events)
}

// recorded gives each delivery some duration, so that two records of one key could overlap.
func (h *history) recorded(handle handler) handler {
	return func(record *kgo.Record) error {
		h.add(began, record)
		time.Sleep(time.Millisecond)
		err := handle(record)
		h.add(map[bool]step{true: succeeded, false: failed}[err == nil], record)
		return err
	}
}

// numbers returns the record of each event of this kind.
func (h *history) numbers(step step) (numbers []int) {
	for _, event := range h.all() {
		if event.step == step {
			numbers = append(numbers, event.number)
		}
	}
	return numbers
}

func (h *history) distinct(step step) []int {
	return slices.Compact(slices.Sorted(slices.Values(h.numbers(step))))
}

func (h *history) count(step step) func() any {
	return func() any { return len(h.distinct(step)) }
}

// checkOrder compares the events with the numbers that were produced for each key. A record may be delivered again
// until the next one of its key begins.
func checkOrder(produced map[string][]int, events []event) error {
	type state struct {
		index, running int
		isDone         bool
	}
	states := map[string]state{}
	for _, event := range events {
		now, index := states[event.key], slices.Index(produced[event.key], event.number)
		switch {
		case index < 0:
			return fmt.Errorf("record %d was never produced for %s", event.number, event.key)
		case event.step != began:
			now.running--
			now.isDone = now.isDone || event.step == succeeded
		case index < now.index:
			return fmt.Errorf("record %d of %s came again after a later one", event.number, event.key)
		case index == now.index:
			now.running++
		case now.running > 0:
			return fmt.Errorf("record %d of %s overlaps an earlier one", event.number, event.key)
		case index > now.index+1 || !now.isDone:
			return fmt.Errorf("record %d of %s overtook an earlier one", event.number, event.key)
		default:
			now = state{index: index, running: 1}
		}
		states[event.key] = now
	}
	for key, numbers := range produced {
		if now := states[key]; now.index != len(numbers)-1 || !now.isDone {
			return fmt.Errorf("the last record of %s is lost", key)
		}
	}
	return nil
}

func TestTheCheckerFailsOnPlantedHistories(t *testing.T) {
	// b, f and s stand for began, failed and succeeded.
	cases := map[string]string{
		"b1 s1 b2 s2 b3 s3":             "",
		"b1 f1 b1 s1 b1 s1 b2 s2 b3 s3": "",
		"b1 f1 b2 s2 b1 s1 b3 s3":       "overtook",
		"b1 s1 b3 s3 b2 s2":             "overtook",
		"b2 s2 b3 s3":                   "overtook",
		"b1 b2 s1 s2 b3 s3":             "overlaps",
		"b1 s1 b1 b2 s1 s2 b3 s3":       "overlaps",
		"b1 s1 b2 s2 b1 s1 b3 s3":       "came again",
		"b1 s1 b2 s2":                   "lost",
		"b1 s1 b2 s2 b3 f3":             "lost",
		"b1 s1 b7 s7":                   "never produced",
	}
	for planted, wanted := range cases {
		var events []event
		for word := range strings.FieldsSeq(planted) {
			events = append(events, event{step(strings.IndexByte("bfs", word[0])), "k", int(word[1] - '0')})
		}
		err := checkOrder(map[string][]int{"k": {1, 2, 3}}, events)
		if (err == nil) != (wanted == "") || err != nil && !strings.Contains(err.Error(), wanted) {
			t.Errorf("%s: got %v, want %q", planted, err, wanted)
		}
	}
}
