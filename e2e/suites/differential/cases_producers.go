package main

import (
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func init() {
	cases["produce/describe producers"] = describeProducers
	cases["three/describe producers"] = describeProducersOfReplicas
}

func producersOf(topic string, partitions ...int32) *kmsg.DescribeProducersRequest {
	req := kmsg.NewPtrDescribeProducersRequest()
	req.Topics = []kmsg.DescribeProducersRequestTopic{{Topic: topic, Partitions: partitions}}
	return req
}

func describeProducers(p *Probe) {
	topic := p.Topic("t", 2)
	p.Ask("empty log", producersOf(topic, 0))
	p.Produce("without a producer id", topic, of("a"))
	p.Ask("no producer", producersOf(topic, 0))
	p.Produce("first batch", topic, by(1001, 0, 0, "a", "b"))
	later := by(1001, 0, 2, "c", "d", "e")
	later.Records[1].Later = 500
	p.Produce("second batch", topic, later)
	p.Ask("one producer", producersOf(topic, 0))
	p.Produce("another producer", topic, by(7, 0, 0, "f"))
	p.Produce("new epoch", topic, by(1001, 3, 0, "g"))
	p.Produce("refused batch", topic, by(7, 0, 9, "h"))
	p.Every("two producers", func(int16) kmsg.Request { return producersOf(topic, 0) })
	p.Ask("several partitions", producersOf(topic, 1, 0, 0, 5, -1))
	p.Ask("no partition", producersOf(topic))
	p.Ask("no topic", kmsg.NewPtrDescribeProducersRequest())
	p.Ask("unknown topic", producersOf(p.Name("none"), 0))
	p.Ask("invalid name", producersOf("a/b", 0))
	p.Ask("internal topic", producersOf("__consumer_offsets", 0))
	p.Ask("delete some records", p.DeleteBefore(topic, 0, 7))
	p.Ask("after deletion", producersOf(topic, 0))
	stamped := p.Topic("stamped", 1, "message.timestamp.type", "LogAppendTime")
	p.Produce("stamped batch", stamped, by(5, 0, 0, "a"))
	p.Ask("log append time", producersOf(stamped, 0))
}

func describeProducersOfReplicas(p *Probe) {
	brokers := p.target.brokers
	name := p.Name("t")
	req := creation(name, -1, -1)
	req.Topics[0].ReplicaAssignment = []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: brokers[:2]}}
	p.create("create", req)
	p.awaitLeaders(name, 1)
	p.awaitKnown(name)
	p.Produce("fill", name, by(1001, 0, 0, "a", "b"))
	for b, role := range []string{"leader", "follower", "no replica"} {
		p.AskOf(b, "of "+role, p.latest(producersOf(name, 0)), answerWithin)
	}
}

// awaitProducerIDs waits until the first broker hands out producer ids: Kafka fetches its first block when it is first asked.
func (p *Probe) awaitProducerIDs() {
	req := kmsg.NewPtrInitProducerIDRequest()
	req.ProducerID, req.ProducerEpoch = -1, -1
	for end := time.Now().Add(20 * time.Second); p.quietly(req).(*kmsg.InitProducerIDResponse).ErrorCode != 0; {
		if time.Now().After(end) {
			p.stop("no producer ids")
		}
		time.Sleep(10 * time.Millisecond)
	}
}
