package failures

import (
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// An ordered scene has 900 records of 60 keys in one partition. Every 17th fails twice. Two crash their worker once.
// Three fail permanently until the fix, which parks 3 keys with 30 records.
type ordered struct {
	*scene
	history
	produced map[string][]int
	isFixed  atomic.Bool
}

func newOrdered(s *scene) *ordered {
	o := &ordered{scene: s, produced: map[string][]int{}}
	var deliveries sync.Map
	s.work(8, o.recorded(func(record *kgo.Record) error {
		n := number(record)
		counter, _ := deliveries.LoadOrStore(n, new(atomic.Int32))
		switch delivery := counter.(*atomic.Int32).Add(1); {
		case 301 <= n && n <= 303 && !o.isFixed.Load():
			return errPermanent
		case (n == 100 || n == 700) && delivery == 1:
			return errCrash
		case n%17 == 0 && delivery <= 2:
			return errTransient
		}
		return nil
	}))
	return o
}

func (o *ordered) third(part int) {
	for _, record := range o.produce(part*300, (part+1)*300, func(n int) string { return ownKey(n % 60) }) {
		o.produced[string(record.Key)] = append(o.produced[string(record.Key)], number(record))
	}
}

func (o *ordered) releaseAndCheck() {
	o.await("records done", o.count(succeeded), 870)
	o.awaitCounts(counts{Held: 30, ParkedKeys: 3})
	o.isFixed.Store(true)
	o.resolve("release", "--all")
	o.await("records done", o.count(succeeded), 900)
	o.awaitCounts(counts{})
	o.must(checkOrder(o.produced, o.all()))
}

func (s *scene) resolve(verb string, keys ...string) string {
	var resolved struct{ Keys, Messages int }
	s.millrace(&resolved, append([]string{"group", verb, s.name}, keys...)...)
	return fmt.Sprintf("%d keys, %d records", resolved.Keys, resolved.Messages)
}

// failFirst starts a worker that rejects the records below `end` while the returned flag is set.
func (s *scene) failFirst(end int) (*history, *atomic.Bool) {
	h, isBroken := new(history), new(atomic.Bool)
	isBroken.Store(true)
	s.work(1, h.recorded(func(record *kgo.Record) error {
		if number(record) < end && isBroken.Load() {
			return errPermanent
		}
		return nil
	}))
	return h, isBroken
}

func (s *scene) reasons() (reasons []string) {
	for _, letter := range s.letters() {
		reasons = append(reasons, fmt.Sprint(letter.SourcePosition.Offset, " ", letter.Reason))
	}
	slices.Sort(reasons)
	return reasons
}

// expireBelow lets retention delete all records of the source, which ends at `end`.
func (s *scene) expireBelow(end int) {
	admin := kadm.NewClient(s.producer)
	s.configure("retention.ms", "1")
	s.await("the start of the log", func() any {
		starts, _ := admin.ListStartOffsets(s.ctx, s.name)
		return starts[s.name][0].Offset
	}, end)
	s.configure("retention.ms", "-1")
}

func TestParkedKeysAreReleasedSkippedAndDiscarded(t *testing.T) {
	forBothTypes(t, "park", func(s *scene) {
		h, isBroken := s.failFirst(3)
		done := func() any { return h.numbers(succeeded) }
		s.produce(0, 8, func(n int) string { return ownKey(n % 4) })
		s.await("records done", done, []int{3, 7})
		s.awaitCounts(counts{Held: 6, ParkedKeys: 3})
		var parked struct{ Keys, Records int }
		s.millrace(&parked, "group", "parked", s.name)
		s.same("parked", []int{parked.Keys, parked.Records}, []int{3, 6})
		s.refused("not parked", "group", "release", s.name, "--key", "key-3")

		s.resolve("skip", "--key", "key-1")
		s.await("records done", done, []int{3, 7, 5})
		s.same("discarded", s.resolve("discard", "--key", "key-2"), "1 keys, 2 records")
		isBroken.Store(false)
		s.same("released", s.resolve("release", "--key", "key-0"), "1 keys, 2 records")
		s.await("records done", done, []int{3, 7, 5, 0, 4})
		s.awaitCounts(onlyLetters(3))
		s.same("letters", s.reasons(), []string{"1 rejected", "2 rejected", "6 discarded"})

		s.millrace(new(job), "dlq", "replay", s.dlq(), "--key", "key-2")
		s.await("records done", done, []int{3, 7, 5, 0, 4, 2, 6})
	})
}

func TestParkedRecordsBecomeDeadLettersBeforeRetentionAndTheirKeyStaysParked(t *testing.T) {
	forBothTypes(t, "expired", func(s *scene) {
		h, _ := s.failFirst(1)
		done := func() any { return h.numbers(succeeded) }
		s.produce(0, 2, func(int) string { return "order" })
		s.awaitCounts(counts{Held: 2, ParkedKeys: 1})
		s.expireBelow(2)
		s.same("letters", s.reasons(), []string{"0 rejected", "1 expired"})
		for n, letter := range s.read(s.dlq()) {
			s.same("the letter", []any{string(letter.Key), number(letter)}, []any{"order", n})
		}

		s.produce(2, 4, func(n int) string { return []string{"order", "other"}[n-2] })
		s.await("records done", done, []int{3})
		s.prints("order", "group", "parked", s.name)
		s.same("released", s.resolve("release", "--key", "order"), "1 keys, 1 records")
		s.await("records done", done, []int{3, 2})
		s.awaitCounts(onlyLetters(2))
	})
}

func TestExpiredLettersAreReplayedInOrderAndFollowOneThatFailsAgain(t *testing.T) {
	t.Parallel()
	s := newScene(t, "reordered-consumer")
	h, failing := new(history), new(atomic.Int32)
	var deliveries atomic.Int32
	s.work(1, h.recorded(func(record *kgo.Record) error {
		switch n := number(record); {
		case n == int(failing.Load()):
			return errPermanent
		case n == 0 && deliveries.Add(1) == 1:
			return errTransient
		}
		return nil
	}))
	done := func() any { return h.numbers(succeeded) }
	s.produce(0, 4, func(int) string { return "order" })
	s.awaitCounts(counts{Held: 4, ParkedKeys: 1})
	s.expireBelow(4)

	failing.Store(1)
	s.refused("has failed again", "dlq", "replay", s.dlq())
	s.same("records done", done(), []int{0})
	s.same("letters", s.reasons(), []string{"1 rejected", "2 expired", "3 expired"})

	// Record 1 fails alone, so its letter lies behind those of 2 and 3.
	s.millrace(new(job), "dlq", "replay", s.dlq(), "--limit", "1")
	s.await("letters", func() any { return s.reasons() }, []string{"1 rejected", "2 expired", "3 expired"})
	failing.Store(3)
	s.refused("has failed again", "dlq", "replay", s.dlq())
	s.await("records done", done, []int{0, 1})
	s.refused("has failed again", "dlq", "replay", s.dlq())
	s.same("records done", done(), []int{0, 1, 2})
	failing.Store(-1)
	s.millrace(new(job), "dlq", "replay", s.dlq())
	s.await("records done", done, []int{0, 1, 2, 3})
}

func TestANewShareGroupStartsAtTheEndDespiteAnOpenTransaction(t *testing.T) {
	t.Parallel()
	s := newScene(t, "latest-share")
	s.topic(s.name, "--partitions", "1")
	open := s.client(kgo.TransactionalID(s.name))
	s.must(open.BeginTransaction())
	s.must(open.ProduceSync(s.ctx, &kgo.Record{Topic: s.name, Value: []byte("0")}).FirstErr())
	s.produce(1, 3, ownKey)
	h, _ := s.failFirst(0)
	s.await("a record is done", func() any {
		s.produce(3, 4, ownKey)
		return len(h.numbers(succeeded)) > 0
	}, true)
	s.same("records done", h.distinct(succeeded), []int{3})
}

func TestThePartitionStopsAtTheLimitOfParkedKeys(t *testing.T) {
	forBothTypes(t, "block", func(s *scene) {
		h, isBroken := s.failFirst(1)
		s.produce(0, 1, ownKey)
		s.awaitCounts(counts{Held: 1, ParkedKeys: 1})
		s.produce(1, 4, func(n int) string { return ownKey(0) + "-other" })
		s.awaitCounts(counts{Held: 1, ParkedKeys: 1})
		isBroken.Store(false)
		s.resolve("release", "--all")
		s.await("records done", func() any { return h.numbers(succeeded) }, []int{0, 1, 2, 3})
	})
}

func TestAKeyPastTheLimitBecomesADeadLetter(t *testing.T) {
	forBothTypes(t, "overflow", func(s *scene) {
		h, _ := s.failFirst(2)
		s.produce(0, 1, ownKey)
		s.awaitCounts(counts{Held: 1, ParkedKeys: 1})
		s.produce(1, 3, func(int) string { return "other" })
		s.await("records done", func() any { return h.numbers(succeeded) }, []int{2})
		s.same("letters", s.reasons(), []string{"1 rejected"})
	})
}

func TestAConsumerThatCommitsBeforeItReportsUsesUpTheAttempts(t *testing.T) {
	t.Parallel()
	s := newScene(t, "late-consumer")
	s.produce(0, 1, ownKey)
	member := s.client(s.subscription()...)
	for range 3 {
		fetches := member.PollRecords(s.ctx, 1)
		s.must(fetches.Err())
		s.must(member.CommitUncommittedOffsets(s.ctx))
		member.AllowRebalance()
		s.awaitCounts(counts{})
		s.must(member.ProduceSync(s.ctx, s.report(fetches.Records()[0], errTransient)).FirstErr())
	}
	s.awaitCounts(onlyLetters(1))
	s.same("attempts", s.letters()[0].Attempts, 3)
}

func TestARecordThatIsDeletedWhileItIsInTheInboxBecomesADeadLetter(t *testing.T) {
	t.Parallel()
	s := newScene(t, "deleted-consumer")
	s.produce(0, 1, ownKey)
	s.await("records in the inbox", func() any { return len(s.read(s.name + ".inbox")) }, 1)
	var before kadm.Offsets
	before.AddOffset(s.name, 0, 1, -1)
	deleted, err := kadm.NewClient(s.producer).DeleteRecords(s.ctx, before)
	s.must(err)
	s.must(deleted.Error())
	s.work(1, func(*kgo.Record) error { return errTransient })
	s.awaitCounts(onlyLetters(1))
	s.same("letters", s.reasons(), []string{"0 delivery_limit"})
}
