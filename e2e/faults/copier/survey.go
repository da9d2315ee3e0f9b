package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

const offsetsTopic = "__consumer_offsets"

var topics = append([]string{inputTopic}, protocols...)

// retried asks with a new client until there is no error, so that no answer comes from a cache.
func retried(ctx context.Context, ask func(*kadm.Client) error) error {
	for {
		client, err := kgo.NewClient(clientOptions(kgo.WithLogger(nil))...)
		if err != nil {
			return err
		}
		err = ask(kadm.NewClient(client))
		client.Close()
		if err == nil {
			return nil
		}
		select {
		case <-ctx.Done():
			return err
		case <-time.After(200 * time.Millisecond):
		}
	}
}

func prepare(ctx context.Context) error {
	return retried(ctx, func(admin *kadm.Client) error {
		for _, topic := range topics {
			if _, err := admin.CreateTopic(ctx, partitions, -1, nil, topic); err != nil && !errors.Is(err, kerr.TopicAlreadyExists) {
				return err
			}
		}
		return nil
	})
}

func printCoordinator(ctx context.Context) error {
	return retried(ctx, func(admin *kadm.Client) error {
		find, key := admin.FindTxnCoordinators, *name
		if *protocol != "" {
			find, key = admin.FindGroupCoordinators, *protocol
		}
		found := find(ctx, key)[key]
		if found.Err == nil {
			fmt.Println(found.NodeID)
		}
		return found.Err
	})
}

type position struct {
	group          string
	partition      int32
	committed, end int64
}

func positions(ctx context.Context) (found []position, err error) {
	err = retried(ctx, func(admin *kadm.Client) error {
		found = nil
		ends, err := admin.ListEndOffsets(ctx, inputTopic)
		if err := errors.Join(err, ends.Error()); err != nil {
			return err
		}
		for _, group := range protocols {
			offsets, err := admin.FetchOffsets(ctx, group)
			if err := errors.Join(err, offsets.Error()); err != nil {
				return err
			}
			for partition := range int32(partitions) {
				found = append(found, position{group, partition, offsets[inputTopic][partition].At, ends[inputTopic][partition].Offset})
			}
		}
		return nil
	})
	return found, err
}

func printLag(ctx context.Context) error {
	found, err := positions(ctx)
	var lag int64
	for _, p := range found {
		lag += p.end - p.committed
	}
	fmt.Println(lag)
	return err
}

// openTransactions asks the coordinators, and each partition for its producers and its last stable offset.
func openTransactions(ctx context.Context, admin *kadm.Client) (open []string, err error) {
	listed, err := admin.ListTransactions(ctx, nil, []string{"Ongoing", "PrepareCommit", "PrepareAbort"})
	if err != nil {
		return nil, err
	}
	for _, t := range listed.Sorted() {
		open = append(open, fmt.Sprint(t.TxnID, " is ", t.State))
	}
	written := append([]string{offsetsTopic}, protocols...)
	ends, err := admin.ListEndOffsets(ctx, written...)
	stable, stableErr := admin.ListCommittedOffsets(ctx, written...)
	if err := errors.Join(err, stableErr, ends.Error(), stable.Error()); err != nil {
		return nil, err
	}
	var all kadm.TopicsSet
	ends.Each(func(end kadm.ListedOffset) {
		all.Add(end.Topic, end.Partition)
		if last := stable[end.Topic][end.Partition].Offset; last < end.Offset {
			open = append(open, fmt.Sprintf("%s-%d is stable up to %d of %d", end.Topic, end.Partition, last, end.Offset))
		}
	})
	producers, err := admin.DescribeProducers(ctx, all)
	producers.EachPartition(func(p kadm.DescribedProducersPartition) { err = errors.Join(err, p.Err) })
	producers.EachProducer(func(p kadm.DescribedProducer) {
		if p.CurrentTxnStartOffset >= 0 {
			open = append(open, fmt.Sprintf("producer %d in %s-%d since offset %d", p.ProducerID, p.Topic, p.Partition, p.CurrentTxnStartOffset))
		}
	})
	return open, err
}

func survey(ctx context.Context) error {
	history, err := openHistory()
	if err != nil {
		return err
	}
	var open []string
	err = bounded(func(ctx context.Context) error {
		return retried(ctx, func(admin *kadm.Client) error {
			found, err := openTransactions(ctx, admin)
			if err != nil {
				return err
			}
			if open = found; len(open) > 0 {
				return errors.New("transactions are open")
			}
			return nil
		})
	})(ctx)
	if err != nil && len(open) == 0 {
		return err
	}
	for _, where := range open {
		history.add("open", where)
	}
	return bounded(func(ctx context.Context) error {
		found, err := positions(ctx)
		for _, p := range found {
			history.add("position", p.group, p.partition, p.committed, p.end)
		}
		return errors.Join(err, readToTheEnd(ctx, history))
	})(ctx)
}

func readToTheEnd(ctx context.Context, history History) error {
	unread := map[string]int64{}
	place := func(topic string, partition int32) string { return fmt.Sprint(topic, "-", partition) }
	err := retried(ctx, func(admin *kadm.Client) error {
		ends, err := admin.ListCommittedOffsets(ctx, topics...)
		ends.Each(func(end kadm.ListedOffset) {
			if end.Offset > 0 {
				unread[place(end.Topic, end.Partition)] = end.Offset
			}
		})
		return errors.Join(err, ends.Error())
	})
	if err != nil {
		return err
	}
	// An output ends with a marker, so only the markers show that its end is reached.
	client, err := kgo.NewClient(clientOptions(kgo.ConsumeTopics(topics...), kgo.KeepControlRecords())...)
	if err != nil {
		return err
	}
	defer client.Close()
	for len(unread) > 0 {
		if ctx.Err() != nil {
			return fmt.Errorf("not read up to %v", unread)
		}
		var data []*kgo.Record
		for _, r := range client.PollFetches(ctx).Records() {
			if !r.Attrs.IsControl() {
				data = append(data, r)
			}
			if r.Offset+1 >= unread[place(r.Topic, r.Partition)] {
				delete(unread, place(r.Topic, r.Partition))
			}
		}
		history.addRecords("final", data)
	}
	return nil
}
