package main

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// The fixture's transaction, for the rows of the table that need one.

// Longer than any run, so that no transaction times out between two steps.
const accessTransactionMillis = 600_000

func (f *Fixture) transaction() string { return f.Name("transaction") }

func (f *Fixture) findTransaction() kmsg.Request {
	return &kmsg.FindCoordinatorRequest{CoordinatorType: 1, CoordinatorKey: f.transaction(), CoordinatorKeys: []string{f.transaction()}}
}

func (f *Fixture) initTransaction() kmsg.Request {
	req := newProducerID(kmsg.StringPtr(f.transaction()))
	req.TransactionTimeoutMillis = accessTransactionMillis
	return req
}

// succeeds repeats a request until it has no error: coordinators and their topics are made on first use.
func (f *Fixture) succeeds(req kmsg.Request) (resp kmsg.Response) {
	f.await(fmt.Sprint("a ", kmsg.NameForKey(req.Key()), " without an error"), func() bool {
		resp = f.quietly(req)
		return f.codes(resp, nil) == noErrors
	})
	return resp
}

func (f *Fixture) withProducer() {
	// Uses up the producer id 0, which a denied answer has too.
	f.awaitProducerIDs()
	f.succeeds(f.findTransaction())
	given := f.succeeds(f.initTransaction()).(*kmsg.InitProducerIDResponse)
	f.producer, f.epoch = given.ProducerID, given.ProducerEpoch
	f.producers[f.producer] = "producer"
}

func (f *Fixture) withOpenTransaction() {
	f.withProducer()
	f.succeeds(f.writeInTransaction())
}

func (f *Fixture) writeInTransaction() kmsg.Request {
	batch := by(f.producer, f.epoch, 0, "a")
	batch.At, batch.Attributes = recordTime, attrTransactional
	req := produceOf(f.topic, f.topics[f.topic], 0, -1, batch.Bytes())
	req.TransactionID = kmsg.StringPtr(f.transaction())
	return req
}

// addPartition has the fields of a client's versions and those of a broker's.
func (f *Fixture) addPartition() kmsg.Request {
	return &kmsg.AddPartitionsToTxnRequest{
		TransactionalID: f.transaction(), ProducerID: f.producer, ProducerEpoch: f.epoch,
		Topics: []kmsg.AddPartitionsToTxnRequestTopic{{Topic: f.topic, Partitions: []int32{0}}},
		Transactions: []kmsg.AddPartitionsToTxnRequestTransaction{{
			TransactionalID: f.transaction(), ProducerID: f.producer, ProducerEpoch: f.epoch,
			Topics: []kmsg.AddPartitionsToTxnRequestTransactionTopic{{Topic: f.topic, Partitions: []int32{0}}},
		}},
	}
}

func (f *Fixture) addOffsets() kmsg.Request {
	return &kmsg.AddOffsetsToTxnRequest{TransactionalID: f.transaction(), ProducerID: f.producer, ProducerEpoch: f.epoch, Group: f.group}
}

func (f *Fixture) commitInTransaction() kmsg.Request {
	partitions := []kmsg.TxnOffsetCommitRequestTopicPartition{{Offset: 7, LeaderEpoch: -1}}
	return &kmsg.TxnOffsetCommitRequest{
		TransactionalID: f.transaction(), Group: f.group, ProducerID: f.producer, ProducerEpoch: f.epoch, Generation: -1,
		Topics: []kmsg.TxnOffsetCommitRequestTopic{{Topic: f.topic, TopicID: f.topics[f.topic], Partitions: partitions}},
	}
}

func (f *Fixture) endTransaction() kmsg.Request {
	return &kmsg.EndTxnRequest{TransactionalID: f.transaction(), ProducerID: f.producer, ProducerEpoch: f.epoch, Commit: true}
}

func (f *Fixture) awaitCommit() {
	f.await("the end of the commit", func() bool {
		states := f.quietly(f.describeTransaction()).(*kmsg.DescribeTransactionsResponse).TransactionStates
		return len(states) == 1 && states[0].State == "CompleteCommit"
	})
}

func (f *Fixture) abortByMarker() kmsg.Request {
	topics := []kmsg.WriteTxnMarkersRequestMarkerTopic{{Topic: f.topic, Partitions: []int32{0}}}
	marker := kmsg.WriteTxnMarkersRequestMarker{ProducerID: f.producer, ProducerEpoch: f.epoch, Topics: topics}
	return &kmsg.WriteTxnMarkersRequest{Markers: []kmsg.WriteTxnMarkersRequestMarker{marker}}
}

func (f *Fixture) describeTransaction() kmsg.Request {
	return &kmsg.DescribeTransactionsRequest{TransactionalIDs: []string{f.transaction()}}
}

func (f *Fixture) listTransaction() kmsg.Request {
	return &kmsg.ListTransactionsRequest{ProducerIDFilters: []int64{f.producer}, DurationFilterMillis: -1}
}

func init() {
	// DescribeTransactions leaves out the topics that the user may not describe.
	accessCases["decisions/topics of a transaction"] = func(p *Probe) {
		f := &Fixture{Probe: p, topic: p.topicWithRecord("t")}
		f.withOpenTransaction()
		p.On(p.User("blind", f.acl(describeTransactionalID)), "topic denied", f.describeTransaction())
		p.On(p.User("seeing", f.acl(describeTransactionalID), f.acl(describeTopic)), "topic allowed", f.describeTransaction())
	}
}
