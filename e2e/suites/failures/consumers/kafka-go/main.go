// Usage: kafka-go GROUP TOPIC. docs/kafka-retries.md shows this consumer.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"strconv"
	"strings"

	"github.com/segmentio/kafka-go"
)

func main() {
	ctx, brokers, group, topic := context.Background(), strings.Split(os.Getenv("KAFKA"), ","), os.Args[1], os.Args[2]

	reader := kafka.NewReader(kafka.ReaderConfig{Brokers: brokers, GroupID: group, GroupTopics: []string{topic, group + ".inbox"}})
	// The writer's defaults ask for no acknowledgement, and wait a second for a full batch.
	writer := &kafka.Writer{Addr: kafka.TCP(brokers...), Topic: group + ".failed", RequiredAcks: kafka.RequireAll, BatchSize: 1, BatchBytes: 2 << 20}
	for {
		m, err := reader.FetchMessage(ctx)
		must(err)
		if err := handle(m.Value); err != nil {
			must(writer.WriteMessages(ctx, kafka.Message{Key: m.Key, Value: m.Value, Headers: append(m.Headers,
				kafka.Header{Key: "millrace-source", Value: fmt.Appendf(nil, "%s:%d:%d", m.Topic, m.Partition, m.Offset)},
				kafka.Header{Key: "millrace-error", Value: []byte(err.Error())},
				kafka.Header{Key: "millrace-permanent", Value: strconv.AppendBool(nil, errors.Is(err, errInvalid))})}))
		}
		must(reader.CommitMessages(ctx, m))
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
