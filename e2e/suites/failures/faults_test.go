package failures

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

// The tests of this file disturb the brokers, so none of them is parallel.

func (s *scene) awaitISR(size int) {
	s.Helper()
	s.await("the smallest ISR of "+s.dlq(), func() any {
		var shown struct{ Partitions []struct{ ISR []int } }
		if err := decoded(&shown, "topic", "show", s.dlq()); err != nil {
			return err
		}
		smallest := 3
		for _, partition := range shown.Partitions {
			smallest = min(smallest, len(partition.ISR))
		}
		return smallest
	}, size)
}

func (s *scene) awaitHealth() {
	s.Helper()
	s.await("partitions without all replicas", func() any {
		var health map[string]struct{ Count int }
		if err := decoded(&health, "cluster", "health", "--exit-zero"); err != nil {
			return err
		}
		return health["offline"].Count + health["under_replicated"].Count
	}, 0)
}

// kill returns when local mode has started the broker again, and the controller has registered it.
func (s *scene) kill(broker int) {
	epoch := func() int {
		var cluster struct{ Brokers []struct{ Epoch int } }
		if decoded(&cluster, "cluster", "show") != nil {
			return -1
		}
		return cluster.Brokers[broker].Epoch
	}
	before := epoch()
	s.signal("KILL", broker)
	s.await("a new epoch of the broker", func() any { return epoch() > before }, true)
}

func TestNothingIsLostOrReorderedWhileBrokersAreKilled(t *testing.T) {
	poisons := []*poisoned{newPoisoned(newScene(t, "killed-poison-consumer")), newPoisoned(newScene(t, "killed-poison-share"))}
	orders := []*ordered{newOrdered(newScene(t, "killed-order-consumer")), newOrdered(newScene(t, "killed-order-share"))}
	s := poisons[0].scene
	for broker := range 3 {
		for i := range 2 {
			poisons[i].third(broker)
			orders[i].third(broker)
		}
		// The kill meets records in flight, and records in the tiers.
		for _, p := range poisons {
			p.await("a failure in this third", func() any { return slices.Max(append(p.numbers(failed), -1)) >= broker*1000/3 }, true)
		}
		s.kill(broker)
		s.awaitHealth()
	}
	for i := range 2 {
		poisons[i].checkLetters(false)
		poisons[i].fixAndReplay()
		orders[i].releaseAndCheck()
	}
}

func TestAReplayOutlivesAllBrokersAndSendsOnce(t *testing.T) {
	s := newScene(t, "restarted")
	s.reportPermanent(s.produce(0, 60, ownKey)...)
	replay := []string{"dlq", "replay", s.dlq(), "--id", "fix", "--rate", "20"}
	s.millrace(new(job), append(replay, "--detach")...)
	var jobs []job
	s.await("progress", func() any { s.millrace(&jobs, "dlq", "jobs", s.dlq()); return jobs[0].Done > 0 }, true)
	for broker := range 3 {
		s.signal("KILL", broker)
	}
	s.await("the job", func() any { _ = decoded(&jobs, "dlq", "jobs", s.dlq()); return jobs }, []job{{State: "done", Done: 60}})
	s.awaitHealth()

	s.reportPermanent(s.produce(60, 61, ownKey)...)
	s.millrace(new(job), replay...)
	s.same("letters", s.reasons(), []string{"60 rejected"})
	inbox := s.read(s.name + ".inbox")
	s.same("records in the inbox", len(inbox), 60)
	for n, record := range inbox {
		s.same("record", number(record), n)
	}
}

func TestADeadLetterTopicBelowItsMinimumISRLosesNothing(t *testing.T) {
	reports := newScene(t, "stalled-reports")
	reports.signal("STOP", 2)
	defer reports.signal("CONT", 2)
	stalled := []*scene{newScene(t, "stalled-order-consumer"), newScene(t, "stalled-order-share")}
	var histories []*history
	for _, s := range append(stalled, reports) {
		s.awaitISR(2)

		h, _ := s.failFirst(10)
		s.produce(0, 20, ownKey)
		histories = append(histories, h)
	}
	// A report is safe in the failure topic, so that consumer goes on. The others stop at maxHeldRecords.
	reports.await("records done", histories[2].count(succeeded), 10)
	reports.awaitCounts(counts{Reports: 10})
	for i, s := range stalled {
		s.await("failed records", histories[i].count(failed), 5)
		s.awaitCounts(counts{Held: 5})
		s.same("delivered records", histories[i].distinct(began), []int{0, 1, 2, 3, 4})
	}

	reports.signal("CONT", 2)
	for i, s := range append(stalled, reports) {
		s.await("records done", histories[i].count(succeeded), 10)
		s.awaitCounts(onlyLetters(10))
	}
	reports.awaitHealth()
}

// reportPermanent reports the records as failed for good, and waits for their dead letters.
func (s *scene) reportPermanent(records ...*kgo.Record) {
	s.await("counts", func() any { return s.counts() != nil }, true)
	before := len(s.letters())
	for _, record := range records {
		s.must(s.producer.ProduceSync(s.ctx, s.report(record, errPermanent)).FirstErr())
	}
	s.awaitCounts(onlyLetters(before + len(records)))
}
