package main

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

const servedPoll = 50 * time.Millisecond

// eager makes a client look for new leaders and retry without the default pauses, which would be measured as the broker's.
func eager(options []kgo.Opt) []kgo.Opt {
	return append(options, kgo.MetadataMinAge(servedPoll), kgo.DialTimeout(time.Second), kgo.RetryBackoffFn(func(int) time.Duration { return servedPoll }))
}

// doServed waits until the leader of every partition answers. It asks for one topic at a time, so that polling stays cheap.
func doServed(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, *timeout)
	defer cancel()
	cl := client(eager(base())...)
	start := now()
	for _, name := range topicNames() {
		for err := checkServed(ctx, cl, name); err != nil; err = checkServed(ctx, cl, name) {
			if ctx.Err() != nil {
				die(fmt.Errorf("%s is not served: %w", name, err))
			}
			time.Sleep(servedPoll)
		}
	}
	emit(map[string]any{"served_s": r3(float64(now()-start) / 1e9)})
}

func checkServed(ctx context.Context, cl *kgo.Client, name string) error {
	metadata, err := rawMeta(ctx, cl, name)
	if err != nil {
		return err
	}
	if len(metadata.Topics) != 1 || len(metadata.Topics[0].Partitions) != *partitions {
		return fmt.Errorf("the metadata does not list %d partitions", *partitions)
	}
	for _, p := range metadata.Topics[0].Partitions {
		if p.Leader < 0 || p.Leader == int32(*not) || *inSync && len(p.ISR) < len(p.Replicas) {
			return fmt.Errorf("partition %d: leader %d, %v of %v in sync", p.Partition, p.Leader, p.ISR, p.Replicas)
		}
	}
	ends, err := kadm.NewClient(cl).ListEndOffsets(ctx, name)
	if err != nil {
		return err
	}
	if len(ends[name]) != *partitions {
		return fmt.Errorf("%d of %d partitions answered", len(ends[name]), *partitions)
	}
	return ends.Error()
}
