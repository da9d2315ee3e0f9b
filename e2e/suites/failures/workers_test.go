package failures

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

var (
	errTransient = errors.New("the database is away")
	errPermanent = errors.New("no such customer")
	// The worker dies with its connections, and says nothing about the record.
	errCrash = errors.New("crash")
)

type handler func(*kgo.Record) error

// work starts members of the group. A member that crashes is replaced.
func (s *scene) work(members int, handle handler) {
	ctx, stop := context.WithCancel(s.ctx)
	var running sync.WaitGroup
	s.Cleanup(func() { stop(); running.Wait() })
	for range members {
		running.Go(func() {
			for ctx.Err() == nil {
				s.member(ctx, handle)
			}
		})
	}
}

// member returns at a crash, or at the end of the test.
func (s *scene) member(ctx context.Context, handle handler) {
	ctx, crash := context.WithCancel(ctx)
	dial := func(_ context.Context, network, host string) (net.Conn, error) {
		conn, err := new(net.Dialer).DialContext(ctx, network, host)
		if err == nil {
			context.AfterFunc(ctx, func() { conn.Close() })
		}
		return conn, err
	}
	client, err := kgo.NewClient(options(append(s.subscription(), kgo.Dialer(dial), kgo.WithContext(ctx))...)...)
	if err != nil {
		panic(err)
	}
	defer func() { crash(); go client.CloseAllowingRebalance() }()
	for ctx.Err() == nil {
		for record := range client.PollFetches(ctx).RecordsAll() {
			failure := handle(record)
			if failure == errCrash || s.settle(ctx, client, record, failure) != nil {
				return
			}
		}
		// After an error, the next commit covers these records, or they are delivered again.
		if s.isShare() {
			_ = client.FlushAcks(ctx)
		} else {
			_ = client.CommitUncommittedOffsets(ctx)
			client.AllowRebalance()
		}
	}
}

func (s *scene) subscription() []kgo.Opt {
	if s.isShare() {
		batch := int32(5)
		if strings.Contains(s.name, "waiting") {
			batch = 500
		}
		// The strict limit turns prefetching off. A prefetched record outlives its lock when the leader is killed.
		return []kgo.Opt{kgo.ShareGroup(s.name), kgo.ConsumeTopics(s.name), kgo.ShareMaxRecords(batch), kgo.ShareMaxRecordsStrict()}
	}
	topics := []string{s.name + ".inbox"}
	if strings.Contains(s.name, "poison") || strings.Contains(s.name, "reports") {
		topics = append(topics, s.name)
	}
	return []kgo.Opt{
		kgo.ConsumerGroup(s.name), kgo.ConsumeTopics(topics...), kgo.DisableAutoCommit(), kgo.BlockRebalanceOnPoll(),
		kgo.SessionTimeout(6 * time.Second), kgo.HeartbeatInterval(300 * time.Millisecond),
	}
}

func (s *scene) settle(ctx context.Context, client *kgo.Client, record *kgo.Record, failure error) error {
	if s.isShare() {
		record.Ack(map[error]kgo.AckStatus{nil: kgo.AckAccept, errTransient: kgo.AckRelease, errPermanent: kgo.AckReject}[failure])
	} else if failure != nil {
		return client.ProduceSync(ctx, s.report(record, failure)).FirstErr()
	}
	return nil
}

func (s *scene) report(record *kgo.Record, failure error) *kgo.Record {
	return &kgo.Record{Topic: s.name + ".failed", Key: record.Key, Value: record.Value, Headers: append(record.Headers,
		kgo.RecordHeader{Key: "millrace-source", Value: fmt.Appendf(nil, "%s:%d:%d", record.Topic, record.Partition, record.Offset)},
		kgo.RecordHeader{Key: "millrace-error", Value: []byte(failure.Error())},
		kgo.RecordHeader{Key: "millrace-permanent", Value: strconv.AppendBool(nil, failure == errPermanent)},
	)}
}
