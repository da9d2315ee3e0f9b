package main

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kversion"
)

const (
	recordsPerTransactionMax = 200
	// One transaction in so many is aborted on purpose, after its records are written.
	abortOneIn = 8
)

// Record N lies in partition inputPartition(N) of the input and in outputPartition(N) of an output. So the records of one
// input partition spread over all output partitions.
func inputPartition(n int) int32  { return int32(n % partitions) }
func outputPartition(n int) int32 { return int32(n / partitions % partitions) }

func feed(ctx context.Context) error {
	history, err := openHistory()
	if err != nil {
		return err
	}
	client, err := kgo.NewClient(clientOptions()...)
	if err != nil {
		return err
	}
	ended := make(chan struct{})
	go func() {
		io.Copy(io.Discard, os.Stdin)
		close(ended)
	}()
	began, turns := time.Now(), time.Tick(20*time.Millisecond)
	for sent := 0; ; {
		select {
		case <-ended:
			return client.Flush(ctx)
		case <-turns:
		}
		for ; sent < int(time.Since(began).Seconds()*float64(*rate)); sent++ {
			n := sent
			record := &kgo.Record{Topic: inputTopic, Partition: inputPartition(n), Value: fmt.Append(nil, n, " ", noTransaction)}
			client.Produce(ctx, record, func(_ *kgo.Record, err error) {
				if err == nil {
					history.add("fed", n)
				}
			})
		}
	}
}

// copyInput ends at its first error, as an application may that cannot know its transaction's outcome. Its successor has the
// same transactional id. v1 uses the requests of Kafka 3.9 and a classic group, v2 the newest ones and a consumer group.
func copyInput(ctx context.Context) error {
	history, err := openHistory()
	if err != nil {
		return err
	}
	generation := kgo.Opt(kgo.ServerSideBalancer())
	if *protocol == "v1" {
		generation = kgo.MaxVersions(kversion.V3_9_0())
	}
	session, err := kgo.NewGroupTransactSession(clientOptions(generation,
		kgo.TransactionalID(*name), kgo.TransactionTimeout(transactionTimeout), kgo.ProducerLinger(0),
		kgo.ConsumerGroup(*protocol), kgo.ConsumeTopics(inputTopic), kgo.Balancers(kgo.StickyBalancer()),
		kgo.SessionTimeout(sessionTimeout), kgo.HeartbeatInterval(500*time.Millisecond), kgo.RebalanceTimeout(2*sessionTimeout))...)
	if err != nil {
		return err
	}
	// Ends the predecessor's transaction, whose pending offsets would hold the group up.
	if _, _, err := session.Client().ProducerID(ctx); err != nil {
		return err
	}
	dice := rand.New(rand.NewPCG(*seed, 0))
	for count := 0; ; count++ {
		records := session.PollRecords(ctx, recordsPerTransactionMax).Records()
		if len(records) == 0 {
			continue
		}
		transaction := fmt.Sprintf("%s.%x.%d", *name, *seed, count)
		if err := transact(ctx, session, history, transaction, records, dice.IntN(abortOneIn) > 0); err != nil {
			return fmt.Errorf("%s: %w", transaction, err)
		}
	}
}

func transact(ctx context.Context, session *kgo.GroupTransactSession, history History, transaction string, input []*kgo.Record, commit bool) error {
	if err := session.Begin(); err != nil {
		return err
	}
	history.add("wrote", *protocol, transaction, len(input))
	if !commit {
		history.add("abort", *protocol, transaction)
	}
	var output []*kgo.Record
	for _, r := range input {
		number, _, _ := strings.Cut(string(r.Value), " ")
		n, err := strconv.Atoi(number)
		if err != nil {
			return err
		}
		output = append(output, &kgo.Record{Topic: *protocol, Partition: outputPartition(n), Value: []byte(number + " " + transaction)})
	}
	if err := session.ProduceSync(ctx, output...).FirstErr(); err != nil {
		history.add("abort", *protocol, transaction)
		return err
	}
	committed, err := session.End(ctx, kgo.TransactionEndTry(commit))
	switch {
	case err != nil:
		return err
	case committed:
		history.add("commit", *protocol, transaction)
	case commit:
		history.add("abort", *protocol, transaction)
	}
	return nil
}

// follow reads from the start. Each process is a reader of its own in the history.
func follow(ctx context.Context) error {
	history, err := openHistory()
	if err != nil {
		return err
	}
	client, err := kgo.NewClient(clientOptions(kgo.ConsumeTopics(protocols...))...)
	if err != nil {
		return err
	}
	for {
		history.addRecords(fmt.Sprintf("read %s.%x", *name, *seed), client.PollFetches(ctx).Records())
	}
}
