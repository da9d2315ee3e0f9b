package main

import (
	"context"
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	keysPerPartition = 1000
	// With -keyed, one in so many records has a key that is never written again. Compaction must keep it.
	lastingEvery = 997
)

// doSteady writes numbered records to the partitions in turn, and reads along. A gap, a repeat or an error ends the program.
// With -keyed the topic must be new, and is read once more at the end.
func doSteady(ctx context.Context) {
	ensureTopic(ctx)
	ends, _ := endOffsets(ctx)
	from := map[int32]kgo.Offset{}
	ends.Each(func(o kadm.ListedOffset) { from[o.Partition] = kgo.NewOffset().At(o.Offset) })
	width := int64(len(from))
	consumer := client(append(base(), kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{*topic: from}))...)
	producer := client(append(prodOpts(), kgo.RecordPartitioner(kgo.ManualPartitioner()))...)
	var p pace
	go readAlong(ctx, consumer, width, &p)
	values := payloads(max(*size, 8))
	p.run(func(number int64) {
		record := &kgo.Record{Partition: int32(number % width), Value: slices.Clone(values[int(number)%len(values)])}
		binary.BigEndian.PutUint64(record.Value, uint64(number))
		if *keyed {
			record.Key = keyOf(number, width)
		}
		producer.Produce(ctx, record, func(_ *kgo.Record, err error) { die(err); p.onAck(number) })
	})
	result := map[string]any{"event": "end", "records": p.sent.Load()}
	if *keyed {
		result["kept"] = reread(ctx, p.sent.Load(), width)
	}
	emit(result)
}

func keyOf(number, width int64) []byte {
	if number%lastingEvery == 0 {
		return fmt.Appendf(nil, "lasting-%d", number)
	}
	return fmt.Appendf(nil, "%d", number%(width*keysPerPartition))
}

func numberOf(record *kgo.Record) int64 { return int64(binary.BigEndian.Uint64(record.Value)) }

func readAlong(ctx context.Context, consumer *kgo.Client, width int64, p *pace) {
	seen := make([]int64, width)
	for {
		fetches := consumer.PollFetches(ctx)
		die(fetches.Err())
		fetches.EachRecord(func(record *kgo.Record) {
			expected := seen[record.Partition]*width + int64(record.Partition)
			if numberOf(record) != expected {
				die(fmt.Errorf("partition %d, offset %d: got record %d, expected %d", record.Partition, record.Offset, numberOf(record), expected))
			}
			seen[record.Partition]++
			p.onReceive(expected)
		})
	}
}

// reread counts the records that compaction has kept. The newest record of every key must be among them.
func reread(ctx context.Context, sent, width int64) (kept int64) {
	newest := map[string]int64{}
	for number := range sent {
		newest[string(keyOf(number, width))] = number
	}
	ctx, cancel := context.WithTimeout(ctx, *timeout)
	defer cancel()
	consumer := client(append(base(), kgo.ConsumeTopics(*topic), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))...)
	defer consumer.Close()
	for len(newest) > 0 {
		fetches := consumer.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			die(fmt.Errorf("the newest records of %d keys are missing: %w", len(newest), err))
		}
		fetches.EachRecord(func(record *kgo.Record) {
			kept++
			if newest[string(record.Key)] == numberOf(record) {
				delete(newest, string(record.Key))
			}
		})
	}
	return kept
}
