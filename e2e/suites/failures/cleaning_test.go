package failures

import (
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strconv"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// configure sets configs of the source, given as names and values in turn.
func (s *scene) configure(pairs ...string) {
	s.Helper()
	var configs []kadm.AlterConfig
	for pair := range slices.Chunk(pairs, 2) {
		configs = append(configs, kadm.AlterConfig{Name: pair[0], Value: &pair[1]})
	}
	altered, err := kadm.NewClient(s.producer).AlterTopicConfigs(s.ctx, configs, s.name)
	s.must(err)
	s.must(altered[0].Err)
}

// firstOffset returns the offset of the first record that the source still has.
func (s *scene) firstOffset() any {
	reader, err := kgo.NewClient(options(kgo.ConsumeTopics(s.name))...)
	s.must(err)
	defer reader.Close()
	for record := range reader.PollRecords(s.ctx, 1).RecordsAll() {
		return record.Offset
	}
	return s.ctx.Err()
}

// lost returns the sum of the group's counter on all brokers.
func (s *scene) lost() any {
	admin, err := url.Parse(os.Getenv("ADMIN"))
	s.must(err)
	port, _ := strconv.Atoi(admin.Port())
	series := regexp.MustCompile(fmt.Sprintf(`millrace_share_lost_records_total\{group="%s",topic="%[1]s"\} (\d+)`, s.name))
	sum := 0
	for broker := range 3 {
		response, err := http.Get(fmt.Sprintf("http://%s:%d/metrics", admin.Hostname(), port+broker))
		s.must(err)
		text, err := io.ReadAll(response.Body)
		response.Body.Close()
		s.must(err)
		found := series.FindSubmatch(text)
		if found == nil {
			s.Fatalf("broker %d has no series %s", broker, series)
		}
		count, _ := strconv.Atoi(string(found[1]))
		sum += count
	}
	return sum
}

// stopKey lets record 0 wait for its retry, with the records from 2 to before `end` behind it. The worker finishes none of them.
func (s *scene) stopKey(end, heldMax int) (offsets []int) {
	key := func(n int) string {
		if n == 1 {
			return "other"
		}
		offsets = append(offsets, n)
		return "order"
	}
	h := new(history)
	s.produce(0, 2, key)
	s.work(1, h.recorded(func(record *kgo.Record) error {
		if number(record) > 1 {
			<-s.ctx.Done()
		} else if number(record) == 1 {
			return nil
		}
		return errTransient
	}))
	s.await("records done", func() any { return h.numbers(succeeded) }, []int{1})
	s.awaitCounts(counts{Held: 1})
	s.produce(2, end, key)
	s.awaitCounts(counts{Held: heldMax})
	return offsets
}

// lettersAre requires whole dead letters of these records, in this order.
func (s *scene) lettersAre(wanted []int) {
	s.Helper()
	letters := s.read(s.dlq())
	s.same("the number of letters", len(letters), len(wanted))
	for at, letter := range letters {
		s.same("the letter", []any{len(letter.Key) > 0, number(letter)}, []any{true, wanted[at]})
	}
}

func TestEachRecordOfAStoppedKeyBecomesADeadLetterBeforeRetention(t *testing.T) {
	forBothTypes(t, "backlog", func(s *scene) {
		stopped := s.stopKey(1000, 10)
		s.expireBelow(1000)
		s.lettersAre(stopped)
		s.same("lost records", s.lost(), 0)
	})
}

// The test disturbs the brokers, so it is not parallel.
func TestTheNextLeaderWritesTheRemainingDeadLettersOfAStoppedKey(t *testing.T) {
	s := newScene(t, "killed-backlog-consumer")
	stopped := s.stopKey(20000, 10)
	admin := kadm.NewClient(s.producer)
	topics, err := admin.ListTopics(s.ctx, s.name)
	s.must(err)
	letters := s.client(kgo.ConsumeTopics(s.dlq()))
	s.configure("retention.ms", "1")
	s.must(letters.PollRecords(s.ctx, 1).Err())
	s.kill(int(topics[s.name].Partitions[0].Leader))
	s.awaitHealth()
	s.expireBelow(20000)
	s.lettersAre(stopped)
}

// parkReplaced parks the records 2 to 6. Each has a later record of its key, as has record 0, which the group has finished.
func (s *scene) parkReplaced() (done func() any, fix func()) {
	// Compaction stops at the start of a segment, so each batch begins one. The leader learns of this while the worker joins.
	s.configure("segment.ms", "1")
	h, isFixed := new(history), make(chan struct{})
	s.work(1, h.recorded(func(record *kgo.Record) error {
		select {
		case <-isFixed:
		default:
			if n := number(record); 2 <= n && n < 7 {
				return errPermanent
			}
		}
		return nil
	}))
	s.produce(0, 2, func(int) string { return "finished" })
	s.await("records done", func() any { return h.numbers(succeeded) }, []int{0, 1})
	s.produce(2, 12, func(n int) string { return ownKey(n % 5) })
	s.awaitCounts(counts{Held: 10, ParkedKeys: 5})
	s.produce(12, 13, ownKey)
	done = func() any { return h.distinct(succeeded) }
	s.await("records done", done, []int{0, 1, 12})
	return done, func() { close(isFixed) }
}

func TestCompactionKeepsParkedRecordsUntilTheyAreFinished(t *testing.T) {
	forBothTypes(t, "compacted", func(s *scene) {
		done, fix := s.parkReplaced()
		s.configure("cleanup.policy", "compact", "min.cleanable.dirty.ratio", "0")
		s.await("the first record", s.firstOffset, 1)
		s.prints("key-2", "group", "parked", s.name)
		s.resolve("skip", "--key", "key-2")
		s.await("records done", done, []int{0, 1, 7, 12})
		s.lettersAre([]int{2})
		fix()
		s.resolve("release", "--all")
		s.await("records done", done, []int{0, 1, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12})
		s.same("lost records", s.lost(), 0)
		s.produce(13, 14, func(int) string { return "finished" })
		s.await("the first record", func() any {
			s.produce(14, 15, ownKey)
			return s.firstOffset()
		}, 7)
	})
}

func TestOnlyReplacedRecordsBecomeDeadLettersBeforeOverdueCompaction(t *testing.T) {
	forBothTypes(t, "overdue", func(s *scene) {
		s.parkReplaced()
		s.configure("cleanup.policy", "compact", "min.cleanable.dirty.ratio", "0", "max.compaction.lag.ms", "1")
		wanted := onlyLetters(5)
		wanted.Held, wanted.ParkedKeys = 5, 5
		s.awaitCounts(wanted)
		s.lettersAre([]int{2, 3, 4, 5, 6})
		s.prints("key-2", "group", "parked", s.name)
		s.produce(13, 14, func(int) string { return "finished" })
		s.await("the first record", func() any {
			s.produce(14, 15, ownKey)
			return s.firstOffset()
		}, 7)
		s.awaitCounts(wanted)
	})
}

func TestParkedRecordsThatDeleteRecordsRemovesAreCounted(t *testing.T) {
	forBothTypes(t, "trimmed", func(s *scene) {
		s.failFirst(1)
		s.produce(0, 3, func(int) string { return "order" })
		s.awaitCounts(counts{Held: 3, ParkedKeys: 1})
		s.same("lost records", s.lost(), 0)
		var before kadm.Offsets
		before.AddOffset(s.name, 0, 2, -1)
		deleted, err := kadm.NewClient(s.producer).DeleteRecords(s.ctx, before)
		s.must(err)
		s.must(deleted.Error())
		s.await("lost records", s.lost, 2)
		s.awaitCounts(counts{Held: 1, ParkedKeys: 1})
	})
}
