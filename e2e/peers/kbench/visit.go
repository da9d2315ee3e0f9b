package main

import (
	"context"
	"fmt"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Topics that one client writes and reads together. It bounds the size of requests and the client's memory.
const visitedTogether = 5

// doVisit writes the number -visit to every partition. Then every partition must hold the numbers from 1 to that one, in order.
func doVisit(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, *timeout)
	defer cancel()
	var writeNs, readNs int64
	for names := range slices.Chunk(topicNames(), visitedTogether) {
		start := now()
		writeVisit(ctx, names)
		written := now()
		readVisits(ctx, names)
		writeNs, readNs = writeNs+written-start, readNs+now()-written
	}
	emit(map[string]any{"partitions": *count * *partitions, "write_s": r3(float64(writeNs) / 1e9), "read_s": r3(float64(readNs) / 1e9)})
}

func writeVisit(ctx context.Context, names []string) {
	producer := client(append(eager(prodOpts()), kgo.RecordPartitioner(kgo.ManualPartitioner()))...)
	defer producer.Close()
	for _, name := range names {
		for partition := range int32(*partitions) {
			record := &kgo.Record{Topic: name, Partition: partition, Value: []byte(strconv.Itoa(*visit))}
			producer.Produce(ctx, record, func(_ *kgo.Record, err error) {
				if err != nil {
					die(fmt.Errorf("write to %s, partition %d: %w", name, partition, err))
				}
			})
		}
	}
	die(producer.Flush(ctx))
}

func readVisits(ctx context.Context, names []string) {
	consumer := client(append(eager(base()), kgo.ConsumeTopics(names...), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))...)
	defer consumer.Close()
	seen := map[string][]int{}
	for _, name := range names {
		seen[name] = make([]int, *partitions)
	}
	for missing := len(names) * *partitions * *visit; missing > 0; {
		fetches := consumer.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			die(fmt.Errorf("%d records of %v are missing: %w", missing, names, err))
		}
		fetches.EachRecord(func(record *kgo.Record) {
			missing--
			seen[record.Topic][record.Partition]++
			if expected := strconv.Itoa(seen[record.Topic][record.Partition]); string(record.Value) != expected {
				die(fmt.Errorf("%s, partition %d: got visit %q, expected %s", record.Topic, record.Partition, record.Value, expected))
			}
		})
	}
}
