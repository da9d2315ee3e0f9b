package main

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Request versions of the two transaction protocols (KIP-890).
type txnProtocol struct{ produce, commitOffsets, end int16 }

var (
	txnVersion1 = txnProtocol{produce: 11, commitOffsets: 4, end: 4}
	txnVersion2 = txnProtocol{produce: 13, commitOffsets: 5, end: 5}
)

// A txnProducer builds the requests of one transactional id. A copy keeps its epoch, like a producer that was fenced.
type txnProducer struct {
	p        *Probe
	protocol txnProtocol
	name     string
	id       int64
	epoch    int16
}

func txnVersioned(req kmsg.Request, version int16) kmsg.Request {
	req.SetVersion(version)
	return req
}

// txnStart initialises a transactional id. It waits until the coordinator has loaded.
func (p *Probe) txnStart(base string, protocol txnProtocol, timeoutMs int32) *txnProducer {
	t := &txnProducer{p: p, protocol: protocol, name: p.Name(base), id: -1, epoch: -1}
	find := kmsg.NewPtrFindCoordinatorRequest()
	find.CoordinatorType, find.CoordinatorKeys = 1, []string{t.name}
	p.txnAwait("a transaction coordinator", func() bool {
		p.quietly(find)
		resp := p.quietly(t.init(timeoutMs)).(*kmsg.InitProducerIDResponse)
		t.id, t.epoch = resp.ProducerID, resp.ProducerEpoch
		return resp.ErrorCode == 0
	})
	p.producers[t.id] = "producer-of-" + base
	return t
}

func (p *Probe) txnAwait(what string, holds func() bool) {
	for end := time.Now().Add(40 * time.Second); !holds(); time.Sleep(10 * time.Millisecond) {
		if time.Now().After(end) {
			p.stop("waited in vain for %s", what)
		}
	}
}

// txnNameProducers replaces the producer ids of rendered batches by their aliases.
func (p *Probe) txnNameProducers(path string, out map[string]string) {
	for key, value := range out {
		if id, err := strconv.ParseInt(value, 10, 64); err == nil && strings.HasPrefix(key, path) && strings.HasSuffix(key, ".producer") {
			if alias, ok := p.producers[id]; ok {
				out[key] = alias
			}
		}
	}
}

func (t txnProducer) with(id int64, epoch int16) txnProducer {
	t.id, t.epoch = id, epoch
	return t
}

func (t txnProducer) init(timeoutMs int32) *kmsg.InitProducerIDRequest {
	req := kmsg.NewPtrInitProducerIDRequest()
	req.TransactionalID, req.TransactionTimeoutMillis, req.ProducerID, req.ProducerEpoch = &t.name, timeoutMs, t.id, t.epoch
	return req
}

func (t txnProducer) add(topic string, partitions ...int32) kmsg.Request {
	req := kmsg.NewPtrAddPartitionsToTxnRequest()
	req.TransactionalID, req.ProducerID, req.ProducerEpoch = t.name, t.id, t.epoch
	req.Topics = []kmsg.AddPartitionsToTxnRequestTopic{{Topic: topic, Partitions: partitions}}
	return txnVersioned(req, 3)
}

func (t txnProducer) addAsBroker(verifyOnly bool, topic string, partitions ...int32) kmsg.Request {
	req := kmsg.NewPtrAddPartitionsToTxnRequest()
	req.Transactions = []kmsg.AddPartitionsToTxnRequestTransaction{{
		TransactionalID: t.name, ProducerID: t.id, ProducerEpoch: t.epoch, VerifyOnly: verifyOnly,
		Topics: []kmsg.AddPartitionsToTxnRequestTransactionTopic{{Topic: topic, Partitions: partitions}},
	}}
	return txnVersioned(req, 5)
}

func (t txnProducer) produce(topic string, sequence int32, values ...string) kmsg.Request {
	batch := by(t.id, t.epoch, sequence, values...)
	batch.Attributes = attrTransactional
	req := produceOf(topic, t.p.topics[topic], 0, -1, batch.Bytes())
	req.TransactionID = &t.name
	return txnVersioned(req, t.protocol.produce)
}

// write adds partition 0 where the protocol wants that, and produces to it.
func (t txnProducer) write(step, topic string, sequence int32, values ...string) {
	if t.protocol == txnVersion1 {
		t.p.AskAs(step+": add", t.add(topic, 0))
	}
	t.p.AskAs(step, t.produce(topic, sequence, values...))
}

func (t txnProducer) addOffsets(group string) kmsg.Request {
	req := kmsg.NewPtrAddOffsetsToTxnRequest()
	req.TransactionalID, req.ProducerID, req.ProducerEpoch, req.Group = t.name, t.id, t.epoch, group
	return txnVersioned(req, 4)
}

func (t txnProducer) commitOffset(group, topic string, partition int32, offset int64) *kmsg.TxnOffsetCommitRequest {
	req := kmsg.NewPtrTxnOffsetCommitRequest()
	req.TransactionalID, req.ProducerID, req.ProducerEpoch, req.Group = t.name, t.id, t.epoch, group
	part := kmsg.NewTxnOffsetCommitRequestTopicPartition()
	part.Partition, part.Offset = partition, offset
	asked := kmsg.NewTxnOffsetCommitRequestTopic()
	asked.Topic, asked.TopicID, asked.Partitions = topic, t.p.topics[topic], []kmsg.TxnOffsetCommitRequestTopicPartition{part}
	req.Topics = append(req.Topics, asked)
	req.SetVersion(t.protocol.commitOffsets)
	return req
}

func (t txnProducer) end(commit bool) kmsg.Request {
	req := kmsg.NewPtrEndTxnRequest()
	req.TransactionalID, req.ProducerID, req.ProducerEpoch, req.Commit = t.name, t.id, t.epoch, commit
	return txnVersioned(req, t.protocol.end)
}

// finish ends the transaction, takes the new epoch, and waits until the markers are written.
func (t *txnProducer) finish(step string, commit bool) {
	if resp, ok := t.p.AskAs(step, t.end(commit)).(*kmsg.EndTxnResponse); ok && resp.ErrorCode == 0 && t.protocol == txnVersion2 {
		t.epoch = resp.ProducerEpoch
	}
	t.awaitState("Complete")
}

func (t txnProducer) describe() kmsg.Request {
	req := kmsg.NewPtrDescribeTransactionsRequest()
	req.TransactionalIDs = []string{t.name}
	return req
}

func (t txnProducer) awaitState(prefix string) {
	t.p.txnAwait(fmt.Sprintf("state %s", prefix), func() bool {
		state := t.p.quietly(t.describe()).(*kmsg.DescribeTransactionsResponse).TransactionStates[0].State
		return strings.HasPrefix(state, prefix)
	})
}

func (t txnProducer) marker(topic string, partition, coordinatorEpoch int32) kmsg.Request {
	req := kmsg.NewPtrWriteTxnMarkersRequest()
	req.Markers = []kmsg.WriteTxnMarkersRequestMarker{{
		ProducerID: t.id, ProducerEpoch: t.epoch, CoordinatorEpoch: coordinatorEpoch,
		Topics: []kmsg.WriteTxnMarkersRequestMarkerTopic{{Topic: topic, Partitions: []int32{partition}}},
	}}
	return req
}

// txnLook writes down the log and its end at both isolation levels.
func (p *Probe) txnLook(step, topic string, offset int64) {
	for level, name := range []string{"uncommitted", "committed"} {
		read, latest := p.Read(topic, offset), p.OffsetsAt(topic, -1)
		read.IsolationLevel, latest.IsolationLevel = int8(level), int8(level)
		p.Ask(fmt.Sprintf("%s: read %s", step, name), read)
		p.Ask(fmt.Sprintf("%s: latest %s", step, name), latest)
	}
}
