// Usage: share GROUP TOPIC. docs/kafka-retries.md shows this consumer.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
)

func main() {
	ctx, brokers, group, topic := context.Background(), strings.Split(os.Getenv("KAFKA"), ","), os.Args[1], os.Args[2]

	client, err := kgo.NewClient(kgo.SeedBrokers(brokers...), kgo.ShareGroup(group), kgo.ConsumeTopics(topic))
	must(err)
	for {
		for r := range client.PollFetches(ctx).RecordsAll() {
			switch err := handle(r.Value); {
			case err == nil:
				r.Ack(kgo.AckAccept)
			case errors.Is(err, errInvalid):
				r.Ack(kgo.AckReject)
			default:
				r.Ack(kgo.AckRelease)
			}
		}
		must(client.FlushAcks(ctx))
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
