package main

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// usualInterval is the default of group.consumer.heartbeat.interval.ms. Millrace asks for earlier heartbeats after a change.
// "consumers/heartbeat interval" compares that; the other cases accept any interval up to this one.
const usualInterval = 5000

type consumerBeat = kmsg.ConsumerGroupHeartbeatRequest

// eagerGroup names a group whose coordinator computes new targets at once, so that no answer depends on time.
func (p *Probe) eagerGroup(base string) string {
	req := kmsg.NewPtrIncrementalAlterConfigsRequest()
	r := kmsg.NewIncrementalAlterConfigsRequestResource()
	r.ResourceType, r.ResourceName = kmsg.ConfigResourceTypeGroupConfig, p.Name(base)
	for _, key := range []string{"consumer.assignment.interval.ms", "share.assignment.interval.ms"} {
		r.Configs = append(r.Configs, kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: key, Value: kmsg.StringPtr("0")})
	}
	req.Resources = append(req.Resources, r)
	if code := p.quietly(req).(*kmsg.IncrementalAlterConfigsResponse).Resources[0].ErrorCode; code != 0 {
		p.stop("the group's configs were refused: %d", code)
	}
	p.settle()
	return r.ResourceName
}

// consumerBeatOf is a heartbeat in which nothing has changed.
func consumerBeatOf(group, member string, epoch int32) *consumerBeat {
	req := kmsg.NewPtrConsumerGroupHeartbeatRequest()
	req.Group, req.MemberID, req.MemberEpoch = group, member, epoch
	return req
}

// consumerJoinOf asks for the range assignor, whose result is the same in every implementation.
func consumerJoinOf(group, member string, topics ...string) *consumerBeat {
	req := consumerBeatOf(group, member, 0)
	req.RebalanceTimeoutMillis, req.ServerAssignor = 30_000, kmsg.StringPtr("range")
	req.SubscribedTopicNames, req.Topics = append([]string{}, topics...), []kmsg.ConsumerGroupHeartbeatRequestTopic{}
	return req
}

// owning adds the member's list of partitions to a heartbeat.
func (p *Probe) owning(req *consumerBeat, topic string, partitions ...int32) *consumerBeat {
	req.Topics = []kmsg.ConsumerGroupHeartbeatRequestTopic{{TopicID: p.topics[topic], Partitions: partitions}}
	return req
}

func withInstance(req *consumerBeat, instance string) *consumerBeat {
	req.InstanceID = &instance
	return req
}

// ConsumerBeat writes the answer down and returns the member's epoch.
func (p *Probe) ConsumerBeat(step string, req *consumerBeat) int32 {
	return p.ConsumerBeatAs(step, p.latest(req)).MemberEpoch
}

func (p *Probe) ConsumerBeatAs(step string, req kmsg.Request) *kmsg.ConsumerGroupHeartbeatResponse {
	resp, ok := p.AskAs(step, req).(*kmsg.ConsumerGroupHeartbeatResponse)
	if !ok {
		p.stop("%s was not answered", step)
	}
	resp.HeartbeatIntervalMillis = roundedInterval(resp.HeartbeatIntervalMillis)
	if resp.Assignment != nil {
		slices.SortFunc(resp.Assignment.Topics, func(a, b kmsg.ConsumerGroupHeartbeatResponseAssignmentTopic) int {
			return cmp.Compare(p.topicIDs[a.TopicID], p.topicIDs[b.TopicID])
		})
		for _, topic := range resp.Assignment.Topics {
			slices.Sort(topic.Partitions)
		}
	}
	return resp
}

func roundedInterval(ms int32) int32 {
	if ms > 0 {
		return max(ms, usualInterval)
	}
	return ms
}

// awaitAssigned repeats a full heartbeat until the member has count partitions, and returns its epoch.
func (p *Probe) awaitAssigned(req *consumerBeat, count int) int32 {
	for end := time.Now().Add(20 * time.Second); time.Now().Before(end); time.Sleep(20 * time.Millisecond) {
		resp := p.quietly(req).(*kmsg.ConsumerGroupHeartbeatResponse)
		if resp.ErrorCode != 0 {
			p.stop("a heartbeat was refused: %d", resp.ErrorCode)
		}
		req.MemberEpoch = resp.MemberEpoch
		assigned := 0
		for _, topic := range resp.Assignment.Topics {
			assigned += len(topic.Partitions)
		}
		if assigned == count {
			return resp.MemberEpoch
		}
	}
	p.stop("the member never had %d partitions", count)
	return 0
}

func consumerDescribeOf(groups ...string) *kmsg.ConsumerGroupDescribeRequest {
	req := kmsg.NewPtrConsumerGroupDescribeRequest()
	req.Groups = groups
	return req
}

// DescribeConsumers writes the answer down with its lists in order.
func (p *Probe) DescribeConsumers(step string, req *kmsg.ConsumerGroupDescribeRequest) {
	resp, ok := p.Ask(step, req).(*kmsg.ConsumerGroupDescribeResponse)
	if !ok {
		p.stop("%s was not answered", step)
	}
	slices.SortFunc(resp.Groups, func(a, b kmsg.ConsumerGroupDescribeResponseGroup) int { return cmp.Compare(a.Group, b.Group) })
	for _, group := range resp.Groups {
		slices.SortFunc(group.Members, func(a, b kmsg.ConsumerGroupDescribeResponseGroupMember) int {
			return cmp.Compare(a.MemberID, b.MemberID)
		})
		for _, member := range group.Members {
			slices.Sort(member.SubscribedTopics)
			for _, topics := range [][]kmsg.AssignmentTopicPartition{member.Assignment.TopicPartitions, member.TargetAssignment.TopicPartitions} {
				slices.SortFunc(topics, func(a, b kmsg.AssignmentTopicPartition) int { return cmp.Compare(a.Topic, b.Topic) })
				for _, topic := range topics {
					slices.Sort(topic.Partitions)
				}
			}
		}
	}
}

// ListOwnGroups writes down the groups of this case that have one of the types.
func (p *Probe) ListOwnGroups(step string, types ...string) {
	req := kmsg.NewPtrListGroupsRequest()
	req.TypesFilter = types
	own := map[string]string{}
	for _, g := range p.quietly(req).(*kmsg.ListGroupsResponse).Groups {
		if strings.HasPrefix(g.Group, p.prefix) {
			own[p.renamed(g.Group)] = fmt.Sprintf("%q %q %q", g.ProtocolType, g.GroupState, g.GroupType)
		}
	}
	p.Note(step, own)
}

// classicConsumerOf is the JoinGroup of a cooperative consumer of one topic.
func classicConsumerOf(group, member, topic string, owned ...int32) *kmsg.JoinGroupRequest {
	subscription := kmsg.NewConsumerMemberMetadata()
	subscription.Version, subscription.Topics = 3, []string{topic}
	subscription.OwnedPartitions = []kmsg.ConsumerMemberMetadataOwnedPartition{{Topic: topic, Partitions: owned}}
	req := joinOf(group, member, "range")
	req.Protocols[0].Metadata = subscription.AppendTo(nil)
	return req
}

// classicAssignmentOf is the SyncGroup of a leader that takes the partitions itself.
func classicAssignmentOf(group, member string, generation int32, userData []byte, topic string, partitions ...int32) *kmsg.SyncGroupRequest {
	assignment := kmsg.ConsumerMemberAssignment{Version: 3, UserData: userData}
	assignment.Topics = []kmsg.ConsumerMemberAssignmentTopic{{Topic: topic, Partitions: partitions}}
	req := syncOf(group, member, generation, member)
	req.GroupAssignment[0].MemberAssignment = assignment.AppendTo(nil)
	return req
}

func groupDeletionOf(groups ...string) *kmsg.DeleteGroupsRequest {
	req := kmsg.NewPtrDeleteGroupsRequest()
	req.Groups = groups
	return req
}

func offsetDeletionOf(group, topic string) *kmsg.OffsetDeleteRequest {
	req := kmsg.NewPtrOffsetDeleteRequest()
	req.Group = group
	req.Topics = []kmsg.OffsetDeleteRequestTopic{{Topic: topic, Partitions: []kmsg.OffsetDeleteRequestTopicPartition{{Partition: 0}}}}
	return req
}
