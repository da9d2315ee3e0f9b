package killed

import (
	"cmp"
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	// Long enough for every broker to be killed.
	administering = 20 * time.Second
	// What is done to each topic.
	grownTo     = partitions + 1
	retentionMs = "7654321"
	written     = 3
	startsAt    = 1
	committedAt = 2
)

type admin struct {
	*kadm.Client
	producer *kgo.Client
	t        *testing.T
}

// TestEveryChangeThatWasAnsweredStays changes one topic after another without a pause, so that each kill meets a request,
// deletes every other one, and looks at them only in the end. No change is repeated once it was answered.
func TestEveryChangeThatWasAnsweredStays(t *testing.T) {
	t.Parallel()
	c := client(t, kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0))
	a := admin{kadm.NewClient(c), c, t}
	var kept, deleted []string
	for end := time.Now().Add(administering); time.Now().Before(end) || len(deleted) == 0; {
		topic := fmt.Sprintf("administered-%d", time.Now().UnixNano())
		create(t, c, topic)
		a.change(topic)
		if len(kept) == len(deleted) {
			kept = append(kept, topic)
			continue
		}
		until(a.t, "delete "+topic, func(ctx context.Context) error {
			_, err := a.DeleteTopic(ctx, topic)
			return unless(err, kerr.UnknownTopicOrPartition)
		})
		deleted = append(deleted, topic)
	}
	for _, topic := range kept {
		until(a.t, "look at "+topic, func(ctx context.Context) error { return a.isChanged(ctx, topic) })
	}
	until(a.t, "list topics", func(ctx context.Context) error {
		listed, err := a.ListTopics(ctx)
		for _, topic := range deleted {
			if listed.Has(topic) {
				return fmt.Errorf("%s was deleted, and is there", topic)
			}
		}
		return err
	})
}

func (a admin) change(topic string) {
	for range written {
		if err := a.producer.ProduceSync(context.Background(), &kgo.Record{Topic: topic}).FirstErr(); err != nil {
			a.t.Fatal(err)
		}
	}
	a.producer.PurgeTopicsFromProducing(topic)
	until(a.t, "add a partition to "+topic, func(ctx context.Context) error {
		grown, err := a.UpdatePartitions(ctx, grownTo, topic)
		return unless(cmp.Or(err, grown.Error()), kerr.InvalidPartitions)
	})
	until(a.t, "configure "+topic, func(ctx context.Context) error {
		altered, err := a.AlterTopicConfigs(ctx, []kadm.AlterConfig{{Name: "retention.ms", Value: kadm.StringPtr(retentionMs)}}, topic)
		if err != nil {
			return err
		}
		return altered[0].Err
	})
	until(a.t, "delete records of "+topic, func(ctx context.Context) error {
		cut, err := a.DeleteRecords(ctx, firstPartition(topic, startsAt))
		return cmp.Or(err, cut.Error())
	})
	until(a.t, "commit in "+topic, func(ctx context.Context) error {
		return a.CommitAllOffsets(ctx, topic, firstPartition(topic, committedAt))
	})
}

// isChanged says what is not as `change` has left it.
func (a admin) isChanged(ctx context.Context, topic string) error {
	starts, startsErr := a.ListStartOffsets(ctx, topic)
	ends, endsErr := a.ListEndOffsets(ctx, topic)
	commits, commitsErr := a.FetchOffsets(ctx, topic)
	configs, configsErr := a.DescribeTopicConfigs(ctx, topic)
	if err := cmp.Or(startsErr, endsErr, commitsErr, configsErr); err != nil {
		return err
	}
	retention := ""
	for _, config := range configs[0].Configs {
		if config.Key == "retention.ms" {
			retention = config.MaybeValue()
		}
	}
	const state = "%d partitions, offsets %d to %d, committed %d, retention.ms=%s"
	found := fmt.Sprintf(state, len(starts[topic]), starts[topic][0].Offset, ends[topic][0].Offset, commits[topic][0].At, retention)
	if wanted := fmt.Sprintf(state, grownTo, startsAt, written, committedAt, retentionMs); found != wanted {
		return fmt.Errorf("%s; not %s", found, wanted)
	}
	return nil
}

func firstPartition(topic string, at int64) (offsets kadm.Offsets) {
	offsets.Add(kadm.Offset{Topic: topic, At: at, LeaderEpoch: -1})
	return offsets
}
