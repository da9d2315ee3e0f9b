package main

import (
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Acknowledge types.
const (
	shareGap int8 = iota
	shareAccept
	shareRelease
	shareReject
	shareRenew
)

const (
	shareGroupResource = kmsg.ConfigResourceType(32)
	shareCloseEpoch    = -1
	shareNotLeader     = 6
	// The wait of a fetch that expects records, and of one that expects none.
	shareLongWait, shareShortWait = 20_000, 100
)

// A sharer is a member of a share group with a session on the first broker.
type sharer struct {
	p            *Probe
	group, topic string
	id           string
	// The epochs of its next heartbeat and of its session's next request.
	memberEpoch, epoch int32
}

// shareRange acknowledges offsets with one type, or with one type each.
type shareRange struct {
	first, last int64
	types       []int8
}

func shareAck(first, last int64, types ...int8) shareRange { return shareRange{first, last, types} }

// shareGroup names a group that reads from the earliest offset. configs are further keys and values in turn.
func (p *Probe) shareGroup(base string, configs ...string) string {
	group := p.Name(base)
	resource := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: shareGroupResource, ResourceName: group}
	values := map[string]string{"share.auto.offset.reset": "earliest"}
	for i := 0; i+1 < len(configs); i += 2 {
		values[configs[i]] = configs[i+1]
	}
	for name, value := range values {
		resource.Configs = append(resource.Configs, kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: name, Value: &value})
	}
	req := &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{resource}}
	if code := p.quietly(req).(*kmsg.IncrementalAlterConfigsResponse).Resources[0].ErrorCode; code != 0 {
		p.stop("the configs of %s were refused: %d", base, code)
	}
	p.settle()
	return group
}

// shareFill writes batches of three records to partition 0.
func (p *Probe) shareFill(topic string, batches int) {
	for range batches {
		p.quietly(produceOf(topic, p.topics[topic], 0, -1, of("a", "b", "c").Bytes()))
	}
}

// shareAwait repeats done until it holds.
func (p *Probe) shareAwait(what string, done func() bool) {
	for end := time.Now().Add(45 * time.Second); !done(); time.Sleep(20 * time.Millisecond) {
		if time.Now().After(end) {
			p.stop("no %s within 45 s", what)
		}
	}
}

// shareStranger has an id and has not joined. Kafka reads the id as a UUID.
func (p *Probe) shareStranger(group, topic string) *sharer {
	var id [16]byte
	rand.Read(id[:])
	return &sharer{p: p, group: group, topic: topic, id: base64.RawURLEncoding.EncodeToString(id[:])}
}

func (p *Probe) shareJoin(group, topic string) *sharer {
	s := p.shareStranger(group, topic)
	s.awaitPartitions(1)
	return s
}

func (s *sharer) heartbeat() *kmsg.ShareGroupHeartbeatResponse {
	req := &kmsg.ShareGroupHeartbeatRequest{GroupID: s.group, MemberID: s.id, MemberEpoch: s.memberEpoch, SubscribedTopicNames: []string{s.topic}}
	return s.p.quietly(req).(*kmsg.ShareGroupHeartbeatResponse)
}

func (s *sharer) awaitPartitions(count int) {
	s.p.shareAwait("assignment", func() bool {
		resp := s.heartbeat()
		s.memberEpoch = resp.MemberEpoch
		return resp.Assignment != nil && len(resp.Assignment.TopicPartitions) > 0 && len(resp.Assignment.TopicPartitions[0].Partitions) >= count
	})
}

// leave closes the session and leaves the group.
func (s *sharer) leave() {
	s.epoch = shareCloseEpoch
	s.p.quietly(s.acknowledgement())
	s.memberEpoch = -1
	s.heartbeat()
}

// fetching is the session's next request, for partition 0.
func (s *sharer) fetching(records, waitMillis int32, acks ...shareRange) *kmsg.ShareFetchRequest {
	var partition kmsg.ShareFetchRequestTopicPartition
	for _, a := range acks {
		batch := kmsg.ShareFetchRequestTopicPartitionAcknowledgementBatch{FirstOffset: a.first, LastOffset: a.last, AcknowledgeTypes: a.types}
		partition.AcknowledgementBatches = append(partition.AcknowledgementBatches, batch)
	}
	s.epoch++
	return &kmsg.ShareFetchRequest{
		GroupID: &s.group, MemberID: &s.id, ShareSessionEpoch: s.epoch - 1,
		MaxWaitMillis: waitMillis, MinBytes: 1, MaxBytes: 1 << 20, MaxRecords: records, BatchSize: records,
		Topics: []kmsg.ShareFetchRequestTopic{{TopicID: s.p.topics[s.topic], Partitions: []kmsg.ShareFetchRequestTopicPartition{partition}}},
	}
}

// acknowledgement is the session's next request, for partition 0 if it has acknowledgements.
func (s *sharer) acknowledgement(acks ...shareRange) *kmsg.ShareAcknowledgeRequest {
	req := &kmsg.ShareAcknowledgeRequest{GroupID: &s.group, MemberID: &s.id, ShareSessionEpoch: s.epoch}
	s.epoch++
	var partition kmsg.ShareAcknowledgeRequestTopicPartition
	for _, a := range acks {
		batch := kmsg.ShareAcknowledgeRequestTopicPartitionAcknowledgementBatch{FirstOffset: a.first, LastOffset: a.last, AcknowledgeTypes: a.types}
		partition.AcknowledgementBatches = append(partition.AcknowledgementBatches, batch)
		req.Topics = []kmsg.ShareAcknowledgeRequestTopic{{TopicID: s.p.topics[s.topic], Partitions: []kmsg.ShareAcknowledgeRequestTopicPartition{partition}}}
	}
	return req
}

// ask writes the answer down with adjacent acquired ranges joined. Kafka splits them where earlier fetches ended.
func (s *sharer) ask(step string, req *kmsg.ShareFetchRequest) {
	resp, isAnswered := s.p.Ask(step, req).(*kmsg.ShareFetchResponse)
	if !isAnswered || len(resp.Topics) == 0 {
		return
	}
	partition := &resp.Topics[0].Partitions[0]
	var joined []kmsg.ShareFetchResponseTopicPartitionAcquiredRecord
	for _, r := range partition.AcquiredRecords {
		if last := len(joined) - 1; last >= 0 && joined[last].LastOffset+1 == r.FirstOffset && joined[last].DeliveryCount == r.DeliveryCount {
			joined[last].LastOffset = r.LastOffset
		} else {
			joined = append(joined, r)
		}
	}
	partition.AcquiredRecords = joined
}

// take expects records.
func (s *sharer) take(step string, records int32, acks ...shareRange) {
	s.ask(step, s.fetching(records, shareLongWait, acks...))
}

// takeExactly does so in record_limit mode.
func (s *sharer) takeExactly(step string, records int32) {
	req := s.fetching(records, shareLongWait)
	req.ShareAcquireMode = 1
	s.p.Ask(step, req)
}

// look expects no records.
func (s *sharer) look(step string, acks ...shareRange) {
	s.p.Ask(step, s.fetching(100, shareShortWait, acks...))
}

func (s *sharer) ack(step string, acks ...shareRange) { s.p.Ask(step, s.acknowledgement(acks...)) }

// acquired asks quietly, and returns the acquired ranges of all partitions.
func (s *sharer) acquired(req *kmsg.ShareFetchRequest) (ranges []shareRange, text string) {
	for _, topic := range s.p.quietly(req).(*kmsg.ShareFetchResponse).Topics {
		for _, partition := range topic.Partitions {
			for _, r := range partition.AcquiredRecords {
				ranges = append(ranges, shareAck(r.FirstOffset, r.LastOffset))
				text += fmt.Sprintf("%d:%d-%d#%d ", partition.Partition, r.FirstOffset, r.LastOffset, r.DeliveryCount)
			}
		}
	}
	return ranges, text
}

// shareOffsetsOf describes the given partitions of a topic, or everything without a topic.
func shareOffsetsOf(group, topic string, partitions ...int32) *kmsg.DescribeShareGroupOffsetsRequest {
	asked := kmsg.DescribeShareGroupOffsetsRequestGroup{GroupID: group}
	if topic != "" {
		asked.Topics = []kmsg.DescribeShareGroupOffsetsRequestGroupTopic{{Topic: topic, Partitions: partitions}}
	}
	return &kmsg.DescribeShareGroupOffsetsRequest{Groups: []kmsg.DescribeShareGroupOffsetsRequestGroup{asked}}
}

func (s *sharer) describe(step string) { s.p.Ask(step, shareOffsetsOf(s.group, s.topic, 0)) }

// lag leaves the start offset out, which Kafka stores one acknowledgement late.
func (s *sharer) lag() int64 {
	resp := s.p.quietly(shareOffsetsOf(s.group, s.topic, 0)).(*kmsg.DescribeShareGroupOffsetsResponse)
	return resp.Groups[0].Topics[0].Partitions[0].Lag
}

func shareAlterOf(group, topic string, partition int32, offset int64) *kmsg.AlterShareGroupOffsetsRequest {
	partitions := []kmsg.AlterShareGroupOffsetsRequestTopicPartition{{Partition: partition, StartOffset: offset}}
	return &kmsg.AlterShareGroupOffsetsRequest{GroupID: group, Topics: []kmsg.AlterShareGroupOffsetsRequestTopic{{Topic: topic, Partitions: partitions}}}
}

func shareDeleteOf(group string, topics ...string) *kmsg.DeleteShareGroupOffsetsRequest {
	req := &kmsg.DeleteShareGroupOffsetsRequest{GroupID: group}
	for _, topic := range topics {
		req.Topics = append(req.Topics, kmsg.DeleteShareGroupOffsetsRequestTopic{Topic: topic})
	}
	return req
}
