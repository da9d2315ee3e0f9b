// Package share tests share groups together with transactions, delayed delivery and a dead-letter topic that is missing.
package share

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// A scene is a topic of one partition and a share group of the same name.
type scene struct {
	*testing.T
	ctx   context.Context
	name  string
	admin *kgo.Client
	// The longest wait of a member's fetch.
	maxWait time.Duration
}

func newScene(t *testing.T, topicConfigs map[string]*string) *scene {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	t.Cleanup(cancel)
	s := &scene{T: t, ctx: ctx, maxWait: 100 * time.Millisecond, name: fmt.Sprintf("%s-%d", t.Name(), time.Now().UnixNano())}
	s.admin = s.client()
	s.create(s.name, topicConfigs)
	return s
}

func (s *scene) must(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

func (s *scene) client(opts ...kgo.Opt) *kgo.Client {
	seeds := kgo.SeedBrokers(strings.Split(os.Getenv("KGO_SEEDS"), ",")...)
	c, err := kgo.NewClient(append(opts, seeds, kgo.DefaultProduceTopic(s.name), kgo.UnknownTopicRetries(-1), kgo.MetadataMinAge(50*time.Millisecond))...)
	s.must(err)
	s.Cleanup(c.Close)
	return c
}

func (s *scene) create(topic string, configs map[string]*string) {
	_, err := kadm.NewClient(s.admin).CreateTopic(s.ctx, 1, -1, configs, topic)
	s.must(err)
}

// join sets the group's configs, given as keys and values in turn, and starts a member.
func (s *scene) join(configs ...string) *kgo.Client {
	resource := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: s.name}
	for pair := range slices.Chunk(append(configs, "share.auto.offset.reset", "earliest"), 2) {
		resource.Configs = append(resource.Configs, kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: pair[0], Value: &pair[1]})
	}
	resp, err := (&kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{resource}}).RequestWith(s.ctx, s.admin)
	s.must(err)
	s.must(kerr.ErrorForCode(resp.Resources[0].ErrorCode))
	return s.client(kgo.ConsumeTopics(s.name), kgo.ShareGroup(s.name), kgo.FetchMaxWait(s.maxWait))
}

// take requires that the member's next records have these values, and acknowledges them.
func (s *scene) take(member *kgo.Client, status kgo.AckStatus, wanted ...string) {
	s.Helper()
	var values []string
	for len(values) < len(wanted) {
		fetches := member.PollFetches(s.ctx)
		s.must(fetches.Err())
		for r := range fetches.RecordsAll() {
			values = append(values, string(r.Value))
			r.Ack(status)
		}
		s.must(member.FlushAcks(s.ctx))
	}
	if !slices.Equal(values, wanted) {
		s.Fatalf("got %q, want %q", values, wanted)
	}
}

func (s *scene) start() int64 {
	req := &kmsg.DescribeShareGroupOffsetsRequest{Groups: []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: s.name}}}
	resp, err := req.RequestWith(s.ctx, s.admin)
	s.must(err)
	return resp.Groups[0].Topics[0].Partitions[0].StartOffset
}

func (s *scene) awaitStart(offset int64) {
	for s.start() != offset {
		time.Sleep(20 * time.Millisecond)
	}
}

func (s *scene) produce(c *kgo.Client, value string, headers ...kgo.RecordHeader) {
	s.must(c.ProduceSync(s.ctx, &kgo.Record{Value: []byte(value), Headers: headers}).FirstErr())
}

func TestReadCommittedSkipsAbortedRecordsAndMarkers(t *testing.T) {
	s := newScene(t, nil)
	producer := s.client(kgo.TransactionalID(s.name))
	transact := func(value string, end kgo.TransactionEndTry) {
		s.must(producer.BeginTransaction())
		s.produce(producer, value)
		s.must(producer.EndTransaction(s.ctx, end))
	}
	transact("first", kgo.TryCommit)
	member := s.join("share.isolation.level", "read_committed")
	s.take(member, kgo.AckAccept, "first")
	transact("aborted", kgo.TryAbort)
	transact("second", kgo.TryCommit)
	s.take(member, kgo.AckAccept, "second")
	s.awaitStart(6)
}

func TestARecordThatIsNotDueDoesNotBlockLaterRecords(t *testing.T) {
	s := newScene(t, map[string]*string{"millrace.delivery.at.max.ms": kadm.StringPtr("86400000")})
	tomorrow := fmt.Sprint(time.Now().Add(23 * time.Hour).UnixMilli())
	s.produce(s.admin, "later", kgo.RecordHeader{Key: "millrace-deliver-at", Value: []byte(tomorrow)})
	s.produce(s.admin, "now")
	s.take(s.join(), kgo.AckAccept, "now")
	s.awaitStart(2)
}

func TestADelayTopicWakesAWaitingMember(t *testing.T) {
	s := newScene(t, map[string]*string{"millrace.delivery.delay.ms": kadm.StringPtr("1500")})
	// Longer than the scene lasts.
	s.maxWait = 2 * time.Minute
	member := s.join()
	s.produce(s.admin, "delayed")
	fetches := member.PollFetches(s.ctx)
	s.must(fetches.Err())
	if got := fetches.Records(); len(got) != 1 || string(got[0].Value) != "delayed" {
		t.Fatalf("the member got %v", got)
	}
}

func TestARejectedRecordWaitsForItsDeadLetterTopic(t *testing.T) {
	s := newScene(t, nil)
	letters := "dlq." + s.name
	member := s.join("errors.deadletterqueue.topic.name", letters, "errors.deadletterqueue.copy.record.enable", "true")
	s.produce(s.admin, "poison")
	s.take(member, kgo.AckReject, "poison")
	s.produce(s.admin, "good")
	s.take(member, kgo.AckAccept, "good")
	if start := s.start(); start != 0 {
		t.Fatalf("the start offset is %d before the dead letter is written", start)
	}
	s.create(letters, map[string]*string{"errors.deadletterqueue.group.enable": kadm.StringPtr("true")})
	s.awaitStart(2)
	if got := s.client(kgo.ConsumeTopics(letters)).PollFetches(s.ctx).Records(); len(got) != 1 || string(got[0].Value) != "poison" {
		t.Fatalf("the dead letters are %v", got)
	}
}
