package main

import (
	"crypto/rand"
	"encoding/base64"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// The fixture's group as a consumer group (KIP-848) or a share group, for the rows of the table that need one.

// Kafka reads the member id of a share session as a UUID.
func accessMemberID() string {
	var id [16]byte
	rand.Read(id[:])
	return base64.RawURLEncoding.EncodeToString(id[:])
}

func (f *Fixture) withMemberID() {
	f.member = accessMemberID()
	f.Alias(f.member, "member")
}

func (f *Fixture) joinAsConsumer() kmsg.Request {
	return &kmsg.ConsumerGroupHeartbeatRequest{
		Group: f.group, MemberID: f.member, RebalanceTimeoutMillis: 60_000,
		SubscribedTopicNames: []string{f.topic}, Topics: []kmsg.ConsumerGroupHeartbeatRequestTopic{},
	}
}

func (f *Fixture) withConsumer() {
	f.withMemberID()
	req := f.joinAsConsumer().(*kmsg.ConsumerGroupHeartbeatRequest)
	f.await("an assignment", func() bool {
		resp := f.prepare(req).(*kmsg.ConsumerGroupHeartbeatResponse)
		req.MemberEpoch = resp.MemberEpoch
		return resp.Assignment != nil && len(resp.Assignment.Topics) > 0
	})
}

func (f *Fixture) describeConsumers() kmsg.Request {
	return &kmsg.ConsumerGroupDescribeRequest{Groups: []string{f.group}}
}

// withShareGroupID takes a free id: the fixture's own group has offsets, so it cannot become a share group.
func (f *Fixture) withShareGroupID() {
	f.group = f.Name("share")
	f.withMemberID()
}

func (f *Fixture) joinShareGroup() kmsg.Request {
	return &kmsg.ShareGroupHeartbeatRequest{GroupID: f.group, MemberID: f.member, SubscribedTopicNames: []string{f.topic}}
}

func (f *Fixture) withShareOffset() {
	f.withShareGroupID()
	f.succeeds(f.setShareOffset(0))
}

func (f *Fixture) withShareConsumer() {
	f.withShareOffset()
	req := f.joinShareGroup().(*kmsg.ShareGroupHeartbeatRequest)
	f.await("an assignment", func() bool {
		resp := f.prepare(req).(*kmsg.ShareGroupHeartbeatResponse)
		req.MemberEpoch = resp.MemberEpoch
		return resp.Assignment != nil && len(resp.Assignment.TopicPartitions) > 0
	})
}

func (f *Fixture) describeShareGroup() kmsg.Request {
	return &kmsg.ShareGroupDescribeRequest{GroupIDs: []string{f.group}}
}

// openShareSession is the first fetch of a new member.
func (f *Fixture) openShareSession() kmsg.Request {
	return &kmsg.ShareFetchRequest{
		GroupID: &f.group, MemberID: kmsg.StringPtr(accessMemberID()), MaxWaitMillis: 200, MinBytes: 1, MaxBytes: 1 << 20, MaxRecords: 1, BatchSize: 1,
		Topics: []kmsg.ShareFetchRequestTopic{{TopicID: f.topics[f.topic], Partitions: []kmsg.ShareFetchRequestTopicPartition{{}}}},
	}
}

// acceptNewRecord lets the super user write and acquire a record, and returns the request that accepts it. Each request has
// a session of its own, because a denied one may use up a session epoch.
func (f *Fixture) acceptNewRecord() kmsg.Request {
	f.prepare(f.writeTo(f.topic))
	req := &kmsg.ShareAcknowledgeRequest{GroupID: &f.group, ShareSessionEpoch: 1}
	f.await("a record to acquire", func() bool {
		fetch := f.openShareSession().(*kmsg.ShareFetchRequest)
		topics := f.quietly(fetch).(*kmsg.ShareFetchResponse).Topics
		if len(topics) == 0 || len(topics[0].Partitions) == 0 || len(topics[0].Partitions[0].AcquiredRecords) == 0 {
			return false
		}
		const accept = 1
		offset := topics[0].Partitions[0].AcquiredRecords[0].FirstOffset
		batches := []kmsg.ShareAcknowledgeRequestTopicPartitionAcknowledgementBatch{{FirstOffset: offset, LastOffset: offset, AcknowledgeTypes: []int8{accept}}}
		partitions := []kmsg.ShareAcknowledgeRequestTopicPartition{{AcknowledgementBatches: batches}}
		req.MemberID, req.Topics = fetch.MemberID, []kmsg.ShareAcknowledgeRequestTopic{{TopicID: f.topics[f.topic], Partitions: partitions}}
		return true
	})
	return req
}

func (f *Fixture) describeShareOffsets() kmsg.Request {
	topics := []kmsg.DescribeShareGroupOffsetsRequestGroupTopic{{Topic: f.topic, Partitions: []int32{0}}}
	return &kmsg.DescribeShareGroupOffsetsRequest{Groups: []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: f.group, Topics: topics}}}
}

func (f *Fixture) setShareOffset(offset int64) kmsg.Request {
	partitions := []kmsg.AlterShareGroupOffsetsRequestTopicPartition{{StartOffset: offset}}
	return &kmsg.AlterShareGroupOffsetsRequest{GroupID: f.group, Topics: []kmsg.AlterShareGroupOffsetsRequestTopic{{Topic: f.topic, Partitions: partitions}}}
}

func (f *Fixture) deleteShareOffsets() kmsg.Request {
	return &kmsg.DeleteShareGroupOffsetsRequest{GroupID: f.group, Topics: []kmsg.DeleteShareGroupOffsetsRequestTopic{{Topic: f.topic}}}
}
