// Usage: franz-go GROUP TOPIC. docs/kafka-retries.md shows this consumer.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
)

func main() {
	ctx, brokers, group, topic := context.Background(), strings.Split(os.Getenv("KAFKA"), ","), os.Args[1], os.Args[2]

	client, err := kgo.NewClient(kgo.SeedBrokers(brokers...), kgo.ConsumerGroup(group), kgo.ConsumeTopics(topic, group+".inbox"),
		kgo.DisableAutoCommit(), kgo.BlockRebalanceOnPoll(), kgo.ProducerBatchMaxBytes(2<<20))
	must(err)
	for {
		for r := range client.PollFetches(ctx).RecordsAll() {
			if err := handle(r.Value); err != nil {
				report := &kgo.Record{Topic: group + ".failed", Key: r.Key, Value: r.Value, Headers: append(r.Headers,
					kgo.RecordHeader{Key: "millrace-source", Value: fmt.Appendf(nil, "%s:%d:%d", r.Topic, r.Partition, r.Offset)},
					kgo.RecordHeader{Key: "millrace-error", Value: []byte(err.Error())},
					kgo.RecordHeader{Key: "millrace-permanent", Value: strconv.AppendBool(nil, errors.Is(err, errInvalid))})}
				must(client.ProduceSync(ctx, report).FirstErr())
			}
		}
		must(client.CommitUncommittedOffsets(ctx))
		client.AllowRebalance()
	}
}

var errInvalid = errors.New("the order is invalid")

func handle(value []byte) error {
	switch string(value) {
	case "fails":
		return errors.New("the database is away")
	case "invalid":
		return errInvalid
	}
	fmt.Println("done", string(value))
	return nil
}

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
