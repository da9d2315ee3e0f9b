package main

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// doWhole: until every replica of the topic is in sync and each partition is led by its first, whose election is asked for.
func doWhole(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, *timeout)
	defer cancel()
	cl := client(base()...)
	start := now()
	for err := mend(ctx, cl); err != nil; err = mend(ctx, cl) {
		if ctx.Err() != nil {
			die(fmt.Errorf("%s is not whole: %w", *topic, err))
		}
		time.Sleep(100 * time.Millisecond)
	}
	emit(map[string]any{"whole_s": r3(float64(now()-start) / 1e9)})
}

// mend asks for the preferred leaders of all topics, and says what this one still lacks.
func mend(ctx context.Context, cl *kgo.Client) error {
	if _, err := kadm.NewClient(cl).ElectLeaders(ctx, kadm.ElectPreferredReplica, nil); err != nil {
		return err
	}
	m, err := rawMeta(ctx, cl, *topic)
	if err != nil {
		return err
	}
	if len(m.Topics) == 0 || len(m.Topics[0].Partitions) == 0 {
		return fmt.Errorf("%s has no partitions", *topic)
	}
	for _, p := range m.Topics[0].Partitions {
		if len(p.ISR) < len(p.Replicas) || p.Leader != p.Replicas[0] {
			return fmt.Errorf("partition %d: leader %d, %v of %v in sync", p.Partition, p.Leader, p.ISR, p.Replicas)
		}
	}
	return nil
}
