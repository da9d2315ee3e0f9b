package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// committer returns a function that commits the next offset of every partition, outside any membership.
func committer(ctx context.Context, cl *kgo.Client, group string) func() {
	admin, next := kadm.NewClient(cl), int64(0)
	return func() {
		next++
		offsets := kadm.Offsets{}
		for partition := range int32(*partitions) {
			offsets.AddOffset(*topic, partition, next, -1)
		}
		die(admin.CommitAllOffsets(ctx, group, offsets))
	}
}

func doCommits(ctx context.Context) {
	ensureTopic(ctx)
	perSecond, latency := repeat(func(i int) func() int64 {
		commit := committer(ctx, client(base()...), fmt.Sprint(*topic, "-", i))
		return func() int64 {
			began := now()
			commit()
			return now() - began
		}
	})
	emit(map[string]any{"commits_s": perSecond, "commit": latency})
}

// doMembers starts -clients members at once on as many partitions. The group is stable when each member owns one.
func doMembers(ctx context.Context) {
	*partitions = *clients
	ensureTopic(ctx)
	var (
		mutex   sync.Mutex
		once    sync.Once
		owned   = make([]int, *clients)
		withOne int
		stable  = make(chan int64, 1)
	)
	count := func(member, sign int) func(context.Context, *kgo.Client, map[string][]int32) {
		return func(_ context.Context, _ *kgo.Client, changed map[string][]int32) {
			mutex.Lock()
			defer mutex.Unlock()
			if owned[member] == 1 {
				withOne--
			}
			if owned[member] += sign * len(changed[*topic]); owned[member] == 1 {
				withOne++
			}
			if withOne == *clients {
				once.Do(func() { stable <- now() })
			}
		}
	}
	began := now()
	var members []*kgo.Client
	for i := range *clients {
		options := append(base(), kgo.ConsumerGroup(*topic), kgo.ConsumeTopics(*topic), kgo.Balancers(kgo.StickyBalancer()),
			kgo.OnPartitionsAssigned(count(i, 1)), kgo.OnPartitionsRevoked(count(i, -1)), kgo.OnPartitionsLost(count(i, -1)))
		if *groupProtocol == "consumer" {
			options = append(options, kgo.ServerSideBalancer())
		}
		members = append(members, client(options...))
	}
	select {
	case at := <-stable:
		emit(map[string]any{"stable_s": r3(time.Duration(at - began).Seconds())})
	case <-time.After(*timeout):
		die(errors.New("the group did not become stable"))
	}
	var wait sync.WaitGroup
	for _, member := range members {
		wait.Go(member.Close)
	}
	wait.Wait()
}

// doIdleGroups makes -groups consumer groups, each with committed offsets and with one member that lasts for its session timeout.
func doIdleGroups(ctx context.Context) {
	cl := client(base()...)
	ensure(ctx, cl)
	var wait sync.WaitGroup
	var made atomic.Int64
	for range *clients {
		wait.Go(func() {
			for n := made.Add(1); n <= int64(*groups); n = made.Add(1) {
				join := kmsg.NewPtrConsumerGroupHeartbeatRequest()
				join.Group, join.MemberID, join.RebalanceTimeoutMillis = fmt.Sprint(*prefix, "-", n), rand.Text(), 60_000
				join.SubscribedTopicNames, join.Topics = []string{*topic}, []kmsg.ConsumerGroupHeartbeatRequestTopic{}
				committer(ctx, cl, join.Group)()
				joined, err := join.RequestWith(ctx, cl)
				die(err)
				die(kerr.ErrorForCode(joined.ErrorCode))
			}
		})
	}
	wait.Wait()
	emit(map[string]any{"groups": *groups})
}

// doShare lets -clients members of a share group accept the -records of a topic. The time runs from the first delivery
// until the brokers have confirmed the last acknowledgement.
func doShare(ctx context.Context) {
	earliest := kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: "share.auto.offset.reset", Value: kmsg.StringPtr("earliest")}
	alter := &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{
		{ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: *topic, Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{earliest}},
	}}
	altered, err := alter.RequestWith(ctx, client(base()...))
	die(err)
	die(kerr.ErrorForCode(altered.Resources[0].ErrorCode))

	ctx, stop := context.WithTimeout(ctx, *timeout)
	defer stop()
	var began, ended, accepted atomic.Int64
	var wait sync.WaitGroup
	for range *clients {
		wait.Go(func() {
			cl := client(append(base(), kgo.ShareGroup(*topic), kgo.ConsumeTopics(*topic),
				kgo.ShareAckCallback(func(_ *kgo.Client, results kgo.ShareAckResults) {
					if ctx.Err() == nil {
						die(results.Error())
					}
				}))...)
			defer cl.Close()
			for ctx.Err() == nil {
				got := cl.PollFetches(ctx).Records()
				if len(got) == 0 {
					continue
				}
				began.CompareAndSwap(0, now())
				cl.MarkAcks(kgo.AckAccept, got...)
				if cl.FlushAcks(ctx) == nil && accepted.Add(int64(len(got))) >= *records {
					ended.Store(now())
					stop()
				}
			}
		})
	}
	wait.Wait()
	emit(map[string]any{"complete": accepted.Load() == *records, "acks_s": r3(float64(*records) / time.Duration(ended.Load()-began.Load()).Seconds())})
}
