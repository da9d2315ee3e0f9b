package failures

import (
	"os"
	"strings"
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"
	"github.com/twmb/franz-go/pkg/kgo"
)

func (s *scene) prints(text string, arguments ...string) {
	s.Helper()
	stdout, err := command(arguments...)
	s.must(err)
	if !strings.Contains(stdout, text) {
		s.Fatalf("%q printed %q, without %q", arguments, stdout, text)
	}
}

func (s *scene) job(arguments ...string) (ended job) {
	s.Helper()
	s.millrace(&ended, append([]string{"dlq"}, arguments...)...)
	return ended
}

func TestTheVerbsOnATopic(t *testing.T) {
	t.Parallel()
	s := newScene(t, "verbs")
	s.reportPermanent(s.produce(0, 6, ownKey)...)
	s.prints("verbs.dlq", "dlq", "list")
	s.prints("no such customer", "dlq", "list", s.dlq())
	s.prints("trace-2", "dlq", "show", s.dlq(), "0:2")
	for filter, wanted := range map[string]int{
		"--key key-1": 1, "--header trace=trace-3": 1, "--error customer": 6, "--error database": 0, "--reason rejected --limit 2": 2,
		"--group other": 0, "--from verbs": 6, "--since 1h": 6, "--until 1h": 0,
	} {
		s.same(filter, len(s.letters(strings.Fields(filter)...)), wanted)
	}
	s.prints("verbs.inbox", "dlq", "replay", s.dlq(), "--dry-run")
	s.refused("--all", "dlq", "drop", s.dlq())
	s.refused("no topic or queue", "dlq", "list", "absent")
	s.refused("not a dead-letter topic", "dlq", "drop", s.name, "--all")
	s.same("letters", len(s.letters()), 6)

	s.same("drop", s.job("drop", s.dlq(), "--key", "key-1").Done, 1)
	s.same("replay", s.job("replay", s.dlq(), "--limit", "2").Done, 2)
	s.same("replay to the source", s.job("replay", s.dlq(), "--at", "0:3", "--to", s.name).Done, 1)
	s.same("letters", s.reasons(), []string{"4 rejected", "5 rejected"})
	inbox := s.read(s.name + ".inbox")
	s.same("the inbox", []any{len(inbox), string(inbox[1].Key), header(inbox[1], "trace")}, []any{2, "key-2", "trace-2"})
	s.same("the last record of the source", number(s.read(s.name)[6]), 3)

	s.await("the lag of a source and an inbox that no member reads, and their sum", func() any {
		var group struct {
			Lag        int `json:"lag_records"`
			Partitions []struct {
				Topic string `json:"topic"`
				Lag   int    `json:"lag_records"`
			} `json:"partitions"`
		}
		_ = decoded(&group, "group", "show", s.name)
		lag := map[string]int{}
		for _, partition := range group.Partitions {
			lag[partition.Topic] += partition.Lag
		}
		return []int{lag[s.name], lag[s.name+".inbox"], group.Lag}
	}, []int{7, 2, 9})
	s.refused("no committed offset", "group", "seek", s.name, "--to", "latest")

	s.job("replay", s.dlq(), "--rate", "0.001", "--id", "slow", "--detach")
	s.refused("slow", "dlq", "drop", s.dlq(), "--all", "--id", "slow")
	s.prints("cancelled", "dlq", "cancel", s.dlq(), "slow")
	s.job("drop", s.dlq(), "--all")
	s.awaitCounts(counts{})
}

func TestReportsOfConnectAndWithoutAnOrigin(t *testing.T) {
	t.Parallel()
	s := newScene(t, "foreign")
	for _, pairs := range [][]string{
		{"__connect.errors.topic", "foreign", "__connect.errors.partition", "0", "__connect.errors.offset", "7", "__connect.errors.exception.message", "bad \x1b[2Jrow"},
		{"millrace-source", "foreign:zero"},
		{},
	} {
		report := &kgo.Record{Topic: "foreign.failed", Key: []byte("key"), Value: []byte("body")}
		for i := 0; i < len(pairs); i += 2 {
			report.Headers = append(report.Headers, kgo.RecordHeader{Key: pairs[i], Value: []byte(pairs[i+1])})
		}
		s.must(s.producer.ProduceSync(s.ctx, report).FirstErr())
	}
	s.awaitCounts(onlyLetters(3))
	s.same("letters", s.reasons(), []string{"0 unreadable", "0 unreadable", "7 delivery_limit"})
	s.prints("[2Jrow", "dlq", "list", s.dlq())
	if table, _ := command("dlq", "list", s.dlq()); strings.Contains(table, "\x1b") {
		s.Fatalf("the table has an escape character: %q", table)
	}
	s.prints("millrace-source", "dlq", "show", s.dlq(), "0:1")
}

func TestTheVerbsOnAQueue(t *testing.T) {
	t.Parallel()
	s := newScene(t, "jobs")
	connection, err := amqp.Dial(os.Getenv("AMQP"))
	s.must(err)
	defer connection.Close()
	channel, err := connection.Channel()
	s.must(err)
	for queue, arguments := range map[string]amqp.Table{
		s.dlq(): {"x-queue-type": "quorum"},
		s.name:  {"x-queue-type": "quorum", "x-dead-letter-exchange": "", "x-dead-letter-routing-key": s.dlq()},
	} {
		_, err := channel.QueueDeclare(queue, true, false, false, false, arguments)
		s.must(err)
	}
	deliveries, err := channel.Consume(s.name, "", false, false, false, false, nil)
	s.must(err)
	take := func() amqp.Delivery {
		select {
		case delivery := <-deliveries:
			return delivery
		case <-s.ctx.Done():
			s.Fatal("no delivery")
			return amqp.Delivery{}
		}
	}
	for _, name := range []string{"first", "second", "third", "fourth"} {
		s.must(channel.Publish("", s.name, false, false, amqp.Publishing{Body: []byte(name), Headers: amqp.Table{"name": name}}))
		s.must(take().Reject(false))
	}
	count := func() any { return len(s.letters("--from", s.name, "--reason", "rejected")) }
	s.await("letters", count, 4)
	s.prints("second", "dlq", "show", s.dlq(), "0:1")
	s.prints(s.name, "dlq", "replay", s.dlq(), "--dry-run")

	s.same("drop", s.job("drop", s.dlq(), "--header", "name=second").Done, 1)
	for range 2 {
		s.same("replay", s.job("replay", s.dlq(), "--limit", "2", "--id", "fix").Done, 2)
	}
	for _, name := range []string{"first", "third"} {
		delivery := take()
		s.same("replayed message", []any{string(delivery.Body), delivery.Headers["name"]}, []any{name, name})
	}
	s.await("letters", count, 1)
	s.prints("fourth", "dlq", "show", s.dlq())

	// After the cancel, each letter is in exactly one of the two queues.
	for range 99 {
		s.must(channel.Publish("", s.name, false, false, amqp.Publishing{}))
		s.must(take().Reject(false))
	}
	s.await("letters", count, 100)
	s.job("replay", s.dlq(), "--rate", "60", "--id", "slow", "--detach")
	take()
	s.prints("cancelled", "dlq", "cancel", s.dlq(), "slow")
	rest := s.job("drop", s.dlq(), "--from", "absent")
	s.same("letters that the next job drops", rest.Done, 0)
	var jobs []job
	s.millrace(&jobs, "dlq", "jobs", s.dlq())
	s.same("replayed and open letters", jobs[2].Done+count().(int), 100)
}
