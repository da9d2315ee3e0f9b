package killed

import (
	"context"
	"fmt"
	"os"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// One key in so many is rejected, and as many are released at their first delivery.
const failEvery = 50

// outcomes is what the members of a share group know of each key.
type outcomes struct {
	sync.Mutex
	accepted map[string]bool
	// A broker has answered the final acknowledgement without an error.
	confirmed map[string]bool
}

// TestAShareGroupLosesNothingAndRepeatsNothingConfirmed requires that each record is accepted or becomes a dead letter.
func TestAShareGroupLosesNothingAndRepeatsNothingConfirmed(t *testing.T) {
	t.Parallel()
	records, err := strconv.Atoi(os.Getenv("KGO_TEST_RECORDS"))
	if err != nil {
		t.Fatal("KGO_TEST_RECORDS is the number of records")
	}
	topic := fmt.Sprintf("shared-%d", time.Now().UnixNano())
	letters := "dlq." + topic
	producer := client(t, kgo.DefaultProduceTopic(topic), kgo.MaxBufferedRecords(100_000), kgo.ProducerLinger(0))
	create(t, producer, topic)
	create(t, producer, letters)
	configure(t, producer, kmsg.ConfigResourceTypeTopic, letters, map[string]string{"errors.deadletterqueue.group.enable": "true"})
	configure(t, producer, kmsg.ConfigResourceTypeGroupConfig, topic, map[string]string{
		"share.auto.offset.reset": "earliest", "share.record.lock.duration.ms": "15000",
		"errors.deadletterqueue.topic.name": letters, "errors.deadletterqueue.copy.record.enable": "true",
	})

	ctx, cancel := context.WithCancel(context.Background())
	var members sync.WaitGroup
	defer members.Wait()
	defer cancel()
	known := &outcomes{accepted: map[string]bool{}, confirmed: map[string]bool{}}
	for range 3 {
		members.Go(func() { known.work(ctx, t, topic) })
	}
	produce(t, producer, records)
	until(t, "finish the topic", func(ctx context.Context) error { return isFinished(ctx, producer, topic, records) })

	dead := readAll(ctx, t, letters)
	known.Lock()
	defer known.Unlock()
	for i := range records {
		if key := strconv.Itoa(i); !known.accepted[key] && dead[key] == 0 {
			t.Errorf("record %s was neither accepted nor written as a dead letter", key)
		}
	}
	if len(known.confirmed) < records/2 {
		t.Errorf("only %d of %d acknowledgements were confirmed", len(known.confirmed), records)
	}
}

func configure(t *testing.T, c *kgo.Client, kind kmsg.ConfigResourceType, name string, configs map[string]string) {
	t.Helper()
	resource := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kind, ResourceName: name}
	for key, value := range configs {
		resource.Configs = append(resource.Configs, kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: key, Value: kadm.StringPtr(value)})
	}
	req := &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{resource}}
	until(t, "configure "+name, func(ctx context.Context) error {
		resp, err := req.RequestWith(ctx, c)
		if err != nil {
			return err
		}
		return kerr.ErrorForCode(resp.Resources[0].ErrorCode)
	})
}

// work is one member. It has one round of acknowledgements under way at a time, so each answer belongs to the last poll.
func (o *outcomes) work(ctx context.Context, t *testing.T, topic string) {
	var answers sync.Mutex
	isConfirmed := map[int32]bool{}
	c := client(t, kgo.ConsumeTopics(topic), kgo.ShareGroup(topic), kgo.FetchMaxWait(200*time.Millisecond),
		kgo.ShareAckCallback(func(_ *kgo.Client, results kgo.ShareAckResults) {
			answers.Lock()
			defer answers.Unlock()
			for _, result := range results {
				sofar, isKnown := isConfirmed[result.Partition]
				isConfirmed[result.Partition] = result.Err == nil && (sofar || !isKnown)
			}
		}))
	for ctx.Err() == nil {
		polled := c.PollFetches(ctx).Records()
		answers.Lock()
		clear(isConfirmed)
		answers.Unlock()
		finished := o.acknowledge(t, polled)
		if c.FlushAcks(ctx) != nil {
			return
		}
		answers.Lock()
		o.Lock()
		for _, r := range finished {
			if isConfirmed[r.Partition] {
				o.confirmed[string(r.Key)] = true
			}
		}
		o.Unlock()
		answers.Unlock()
	}
}

// acknowledge returns the records that it accepts or rejects.
func (o *outcomes) acknowledge(t *testing.T, polled []*kgo.Record) (finished []*kgo.Record) {
	o.Lock()
	defer o.Unlock()
	for _, r := range polled {
		if o.confirmed[string(r.Key)] {
			t.Errorf("record %s came again after its acknowledgement was confirmed", r.Key)
		}
		switch number, _ := strconv.Atoi(string(r.Key)); {
		case number%failEvery == 0:
			r.Ack(kgo.AckReject)
		case number%failEvery == 1 && r.DeliveryCount() == 1:
			r.Ack(kgo.AckRelease)
			continue
		default:
			r.Ack(kgo.AckAccept)
			o.accepted[string(r.Key)] = true
		}
		finished = append(finished, r)
	}
	return finished
}

// isFinished is nil once the group's start offsets have passed all records.
func isFinished(ctx context.Context, c *kgo.Client, group string, records int) error {
	req := &kmsg.DescribeShareGroupOffsetsRequest{Groups: []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: group}}}
	resp, err := req.RequestWith(ctx, c)
	if err != nil {
		return err
	}
	passed := 0
	for _, topic := range resp.Groups[0].Topics {
		for _, partition := range topic.Partitions {
			passed += int(max(partition.StartOffset, 0))
		}
	}
	if passed != records {
		return fmt.Errorf("the start offsets have passed %d of %d records", passed, records)
	}
	return nil
}
