package failures

import (
	"fmt"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

// A poisoned scene has 1,000 records. 37 of them fail until the fix, and 7 of those permanently.
type poisoned struct {
	*scene
	history
	records []*kgo.Record
	isFixed atomic.Bool
}

func poison(n int) error {
	switch {
	case n%27 != 5:
		return nil
	case n < 27*7:
		return errPermanent
	}
	return errTransient
}

func newPoisoned(s *scene) *poisoned {
	p := &poisoned{scene: s}
	s.work(3, p.recorded(func(record *kgo.Record) error {
		n := number(record)
		if string(record.Key) != ownKey(n) || header(record, "trace") != fmt.Sprintf("trace-%d", n) {
			s.Errorf("record %d came with the key %q and the headers %q", n, record.Key, record.Headers)
		}
		if p.isFixed.Load() {
			return nil
		}
		return poison(n)
	}))
	return p
}

// third produces one of three parts of the records.
func (p *poisoned) third(part int) {
	p.records = append(p.records, p.produce(part*1000/3, (part+1)*1000/3, ownKey)...)
}

func (p *poisoned) checkLetters(isExact bool) {
	p.await("records done", p.count(succeeded), 963)
	p.awaitCounts(onlyLetters(37))
	p.same("listed letters", len(p.letters()), 37)
	var numbers []int
	for _, letter := range p.read(p.dlq()) {
		source := p.records[number(letter)]
		reason, attempts, message := "delivery_limit", "4", "Offset delivery count exceeded the threshold."
		if poison(number(letter)) == errPermanent {
			reason, attempts, message = "rejected", "1", "Offset rejected by client."
		}
		if !p.isShare() {
			message = poison(number(letter)).Error()
		}
		wanted := map[string]any{
			"trace": header(source, "trace"), "millrace-reason": reason, "__dlq.errors.message": message, "__dlq.errors.group": p.name,
			"__dlq.errors.topic": p.name, "__dlq.errors.partition": source.Partition, "__dlq.errors.offset": source.Offset,
		}
		// A delivery that a killed broker loses counts as an attempt.
		if isExact {
			wanted["__dlq.errors.delivery.count"] = attempts
		}
		for name, value := range wanted {
			p.same(name, header(letter, name), value)
		}
		p.same("headers", len(letter.Headers), 8)
		p.same("key", letter.Key, source.Key)
		numbers = append(numbers, number(letter))
	}
	slices.Sort(numbers)
	p.same("dead letters", slices.Compact(numbers), slices.DeleteFunc(p.distinct(failed), func(n int) bool { return poison(n) == nil }))
}

func (p *poisoned) fixAndReplay() {
	p.isFixed.Store(true)
	var replay job
	p.millrace(&replay, "dlq", "replay", p.dlq())
	p.same("replay", replay, job{State: "done", Done: 37})
	p.await("records done", p.count(succeeded), 1000)
	p.awaitCounts(counts{})
	p.same("letters", len(p.letters()), 0)
}

func TestPoisonRecordsPassThreeTiersAndAreReplayed(t *testing.T) {
	forBothTypes(t, "poison", func(s *scene) {
		p := newPoisoned(s)
		for part := range 3 {
			p.third(part)
		}
		p.checkLetters(true)
		s.same("failed deliveries", len(p.numbers(failed)), 7+30*4)
		if !s.isShare() {
			for _, delay := range []string{"100ms", "200ms", "400ms"} {
				s.same("records of the tier "+delay, len(s.read(s.name+".retry."+delay)), 30)
			}
		}
		p.fixAndReplay()
		s.same("records that other groups see", len(s.read(s.name)), 1000)
	})
}
