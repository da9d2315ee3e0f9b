package main

import (
	"fmt"
	"regexp"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func init() {
	cases["consumers/bad heartbeats"] = consumerBadHeartbeats
	cases["consumers/heartbeat interval"] = consumerHeartbeatInterval
	cases["consumers/reconciliation"] = consumerReconciliation
	cases["consumers/subscriptions"] = consumerSubscriptions
	cases["consumers/static members"] = consumerStaticMembers
	cases["consumers/patterns"] = consumerPatterns
	cases["consumers/offsets"] = consumerOffsets
	cases["consumers/migration"] = consumerMigration
	cases["consumers/refused migration"] = consumerRefusedMigration
	cases["consumers/share members"] = consumerShareMembers
}

func consumerBadHeartbeats(p *Probe) {
	group, topic := p.Name("g"), p.Topic("t", 1)
	for _, bad := range []struct {
		step  string
		spoil func(*consumerBeat)
	}{
		{"empty group id", func(r *consumerBeat) { r.Group = "" }},
		{"blank group id", func(r *consumerBeat) { r.Group = " " }},
		{"empty member id", func(r *consumerBeat) { r.MemberID = "" }},
		{"empty instance id", func(r *consumerBeat) { r.InstanceID = kmsg.StringPtr("") }},
		{"empty rack", func(r *consumerBeat) { r.RackID = kmsg.StringPtr("") }},
		{"no rebalance timeout", func(r *consumerBeat) { r.RebalanceTimeoutMillis = -1 }},
		{"no owned list", func(r *consumerBeat) { r.Topics = nil }},
		{"owned partitions", func(r *consumerBeat) { p.owning(r, topic, 0) }},
		{"no subscription", func(r *consumerBeat) { r.SubscribedTopicNames = nil }},
		{"unknown assignor", func(r *consumerBeat) { r.ServerAssignor = kmsg.StringPtr("none") }},
		{"bad pattern", func(r *consumerBeat) { r.SubscribedTopicRegex = kmsg.StringPtr("[") }},
		{"look-ahead", func(r *consumerBeat) { r.SubscribedTopicRegex = kmsg.StringPtr("(?=a)") }},
		{"unknown group", func(r *consumerBeat) { r.MemberEpoch = 1 }},
		{"leave an unknown group", func(r *consumerBeat) { r.MemberEpoch = -1 }},
		{"static leave without instance", func(r *consumerBeat) { r.MemberEpoch = -2 }},
		{"epoch -3", func(r *consumerBeat) { r.MemberEpoch = -3 }},
	} {
		req := consumerJoinOf(group, "a", topic)
		bad.spoil(req)
		p.ConsumerBeat(bad.step, req)
	}
	p.DescribeConsumers("describe unknown groups", consumerDescribeOf(group, ""))
	p.ListOwnGroups("no group was made")
	nameless := consumerJoinOf(group, "", topic)
	nameless.SetVersion(0)
	if id := p.ConsumerBeatAs("v0 gets a member id", nameless).MemberID; id != nil {
		p.Alias(*id, "given")
	}
	p.ConsumerBeat("unknown member", consumerBeatOf(group, "nobody", 2))
	p.ConsumerBeat("unknown member leaves", consumerBeatOf(group, "nobody", -1))
}

func consumerHeartbeatInterval(p *Probe) {
	resp := p.quietly(consumerJoinOf(p.Name("g"), "a")).(*kmsg.ConsumerGroupHeartbeatResponse)
	p.Note("after a join", resp.HeartbeatIntervalMillis)
}

func consumerReconciliation(p *Probe) {
	group, topic := p.eagerGroup("g"), p.Topic("t", 4)
	describe := func(step string) { p.DescribeConsumers(step, consumerDescribeOf(group)) }
	first := p.ConsumerBeat("a joins", consumerJoinOf(group, "a", topic))
	p.ConsumerBeat("nothing changes", consumerBeatOf(group, "a", first))
	second := p.ConsumerBeat("b joins", consumerJoinOf(group, "b", topic))
	p.ConsumerBeat("a is to revoke", consumerBeatOf(group, "a", first))
	describe("while a revokes")
	p.ListOwnGroups("listed", "Consumer")
	p.ListOwnGroups("not listed", "classic", "share")
	p.ConsumerBeat("a has not revoked", p.owning(consumerBeatOf(group, "a", first), topic, 0, 1, 2))
	p.ConsumerBeat("b waits", consumerBeatOf(group, "b", second))
	p.ConsumerBeat("a has revoked", p.owning(consumerBeatOf(group, "a", first), topic, 0, 1))
	p.ConsumerBeat("b gets its partitions", consumerBeatOf(group, "b", second))
	p.ConsumerBeat("previous epoch", p.owning(consumerBeatOf(group, "a", first), topic, 0, 1))
	p.ConsumerBeat("previous epoch with a revoked partition", p.owning(consumerBeatOf(group, "a", first), topic, 0, 2))
	p.ConsumerBeat("previous epoch without a list", consumerBeatOf(group, "a", first))
	p.ConsumerBeat("future epoch", consumerBeatOf(group, "a", second+1))
	p.ConsumerBeat("a joins again", consumerJoinOf(group, "a", topic))
	full := p.owning(consumerJoinOf(group, "b", topic), topic, 2, 3)
	full.MemberEpoch = second
	p.ConsumerBeat("a full heartbeat", full)
	withOperations := consumerDescribeOf(group)
	withOperations.IncludeAuthorizedOperations = true
	p.DescribeConsumers("stable", withOperations)
	p.Every("as a classic group", func(int16) kmsg.Request { return describeOf(group) })
	p.Ask("delete with members", groupDeletionOf(group))
	p.ConsumerBeat("b leaves", consumerBeatOf(group, "b", -1))
	describe("before the next assignment")
	p.ConsumerBeat("a takes over", consumerBeatOf(group, "a", second))
	p.Ask("an administrator removes a", leaveOf(group, "a", "nobody"))
	describe("empty")
	p.Ask("delete", groupDeletionOf(group))
	describe("deleted")
}

func consumerSubscriptions(p *Probe) {
	group, t, u := p.eagerGroup("g"), p.Topic("t", 1), p.Name("u")
	epoch := p.ConsumerBeat("no topics", consumerJoinOf(group, "a"))
	change := func(step string, change func(*consumerBeat)) {
		req := consumerBeatOf(group, "a", epoch)
		change(req)
		epoch = p.ConsumerBeat(step, req)
	}
	change("one topic is missing", func(r *consumerBeat) { r.SubscribedTopicNames = []string{t, u} })
	p.Topic("u", 2)
	p.settle()
	change("the topic exists", func(*consumerBeat) {})
	p.quietly(growthOf(t))
	p.settle()
	change("a topic has grown", func(*consumerBeat) {})
	change("another assignor", func(r *consumerBeat) { r.ServerAssignor = kmsg.StringPtr("uniform") })
	change("another timeout", func(r *consumerBeat) { r.RebalanceTimeoutMillis = 40_000 })
	change("one topic less", func(r *consumerBeat) { r.SubscribedTopicNames = []string{t} })
	change("it is revoked", func(r *consumerBeat) { p.owning(r, t, 0, 1) })
	p.DescribeConsumers("describe", consumerDescribeOf(group))
}

func consumerStaticMembers(p *Probe) {
	group, topic := p.eagerGroup("g"), p.Topic("t", 2)
	epoch := p.ConsumerBeat("a joins", withInstance(consumerJoinOf(group, "a", topic), "i"))
	p.ConsumerBeat("the instance is in use", withInstance(consumerJoinOf(group, "b", topic), "i"))
	p.ConsumerBeat("a repeats its join", withInstance(consumerJoinOf(group, "a", topic), "i"))
	p.ConsumerBeat("unknown instance", withInstance(consumerBeatOf(group, "a", epoch), "j"))
	p.ConsumerBeat("another member leaves for it", withInstance(consumerBeatOf(group, "b", -2), "i"))
	p.ConsumerBeat("a restarts", withInstance(consumerBeatOf(group, "a", -2), "i"))
	p.DescribeConsumers("while a is away", consumerDescribeOf(group))
	p.ConsumerBeat("a is heard again", withInstance(consumerBeatOf(group, "a", epoch), "i"))
	p.ConsumerBeat("b takes its place", withInstance(consumerJoinOf(group, "b", topic), "i"))
	p.ConsumerBeat("a is fenced", withInstance(consumerBeatOf(group, "a", epoch), "i"))
	p.ConsumerBeat("b leaves for good", withInstance(consumerBeatOf(group, "b", -1), "i"))
	p.DescribeConsumers("empty", consumerDescribeOf(group))
}

func consumerPatterns(p *Probe) {
	group := p.eagerGroup("g")
	p.Topic("t1", 2)
	p.Topic("t1x", 1)
	p.settle()
	req := consumerJoinOf(group, "a")
	req.SubscribedTopicNames, req.SubscribedTopicRegex = nil, kmsg.StringPtr(regexp.QuoteMeta(p.prefix)+`t\d`)
	req.MemberEpoch = p.ConsumerBeat("join", req)
	epoch := p.awaitAssigned(req, 2)
	p.ConsumerBeat("whole names match", req)
	end := consumerBeatOf(group, "a", epoch)
	end.SubscribedTopicRegex = kmsg.StringPtr("")
	p.ConsumerBeat("the empty pattern", end)
	p.DescribeConsumers("describe", consumerDescribeOf(group))
}

func consumerOffsets(p *Probe) {
	group, topic, other := p.eagerGroup("g"), p.Topic("t", 2), p.Topic("u", 1)
	p.Ask("commit without members", p.commitOf(group, "", -1, other, 0, 3, nil))
	p.DescribeConsumers("only offsets", consumerDescribeOf(group))
	first := p.ConsumerBeat("a joins", consumerJoinOf(group, "a", topic))
	p.Every("commit", func(int16) kmsg.Request { return p.commitOf(group, "a", first, topic, 0, 5, nil) })
	second := p.ConsumerBeat("b joins", consumerJoinOf(group, "b", topic))
	p.ConsumerBeat("a is to revoke", consumerBeatOf(group, "a", first))
	p.Ask("commit while revoking", p.commitOf(group, "a", first, topic, 1, 6, nil))
	p.ConsumerBeat("a has revoked", p.owning(consumerBeatOf(group, "a", first), topic, 0))
	for _, c := range []struct {
		step, member     string
		epoch, partition int32
	}{
		{"old epoch, kept partition", "a", first, 0},
		{"old epoch, revoked partition", "a", first, 1},
		{"epoch before the assignment", "a", first - 1, 0},
		{"future epoch", "a", second + 1, 0},
		{"partition of another member", "a", second, 1},
		{"unknown member", "nobody", second, 0},
		{"no member", "", -1, 0},
		{"member without epoch", "a", -1, 0},
	} {
		p.Ask("commit: "+c.step, p.commitOf(group, c.member, c.epoch, topic, c.partition, 7, nil))
		fetch := p.offsetsOf(group, topic, 0, 1)
		fetch.Groups[0].MemberEpoch = c.epoch
		if c.member != "" {
			fetch.Groups[0].MemberID = &c.member
		}
		p.Ask("fetch: "+c.step, fetch)
	}
	p.Ask("the earlier offset is kept", p.offsetsOf(group, other, 0))
	p.Ask("delete a subscribed offset", offsetDeletionOf(group, topic))
	p.Ask("delete another offset", offsetDeletionOf(group, other))
	p.Ask("both leave", leaveOf(group, "a", "b"))
	p.Ask("commit to the empty group", p.commitOf(group, "", -1, topic, 0, 9, nil))
	p.ListOwnGroups("still a consumer group")
}

// classicLeader makes a stable classic group with one member that has partitions 0 and 1.
func (p *Probe) classicLeader(group, topic string, userData []byte) string {
	member := p.quietly(classicConsumerOf(group, "", topic)).(*kmsg.JoinGroupResponse).MemberID
	p.Alias(member, "classic")
	p.quietly(classicConsumerOf(group, member, topic))
	p.quietly(classicAssignmentOf(group, member, 1, userData, topic, 0, 1))
	return member
}

// SyncClassic writes down the decoded assignment, because its bytes contain the topic's name and its length.
func (p *Probe) SyncClassic(step string, req *kmsg.SyncGroupRequest) {
	resp := p.Ask(step, req).(*kmsg.SyncGroupResponse)
	var assignment kmsg.ConsumerMemberAssignment
	if assignment.ReadFrom(resp.MemberAssignment) == nil {
		resp.MemberAssignment = fmt.Append(nil, assignment)
	}
}

func consumerMigration(p *Probe) {
	group, topic := p.eagerGroup("g"), p.Topic("t", 2)
	c := p.classicLeader(group, topic, nil)
	p.ConsumerBeat("a heartbeat does not upgrade", consumerBeatOf(group, "~new", 1))
	// The id sorts after that of the classic member.
	epoch := p.ConsumerBeat("a join upgrades", consumerJoinOf(group, "~new", topic))
	p.ListOwnGroups("upgraded")
	p.Ask("the classic member is to join", heartbeatOf(group, c, 1))
	p.Ask("wrong generation", heartbeatOf(group, c, 7))
	p.Ask("classic heartbeat of the new member", heartbeatOf(group, "~new", epoch))
	p.Ask("sync before the join", syncOf(group, c, 1))
	p.Ask("it joins", classicConsumerOf(group, c, topic, 0, 1))
	p.SyncClassic("it is to revoke", syncOf(group, c, 1))
	p.Ask("it commits", p.commitOf(group, c, 1, topic, 1, 5, nil))
	p.Ask("it has revoked", classicConsumerOf(group, c, topic, 0))
	wrong := syncOf(group, c, epoch)
	wrong.Protocol = kmsg.StringPtr("other")
	p.Ask("sync with another protocol", wrong)
	p.SyncClassic("it has its target", syncOf(group, c, epoch))
	p.Ask("it is settled", heartbeatOf(group, c, epoch))
	p.Ask("commit of an old generation", p.commitOf(group, c, 1, topic, 1, 5, nil))
	p.ConsumerBeat("the new member gets its partition", consumerBeatOf(group, "~new", epoch))
	p.DescribeConsumers("mixed", consumerDescribeOf(group))
	p.Ask("no common protocol", joinOf(group, "", "other"))
	p.Join("a classic newcomer needs an id", "newcomer", classicConsumerOf(group, "", topic))
	p.ConsumerBeat("the new member leaves", consumerBeatOf(group, "~new", -1))
	p.ListOwnGroups("downgraded")
	p.Ask("the classic group rebalances", heartbeatOf(group, c, epoch))
	p.Ask("its offsets are kept", p.offsetsOf(group, topic, 1))
	p.Ask("the classic member leaves", leaveOf(group, c))
	p.ConsumerBeat("the empty classic group is replaced", consumerJoinOf(group, "a", topic))
	p.ConsumerBeat("its member leaves", consumerBeatOf(group, "a", -1))
	p.Ask("an old member id", classicConsumerOf(group, c, topic))
	p.Join("the empty consumer group is replaced", "last", classicConsumerOf(group, "", topic))
	// Kafka answers this join before its records are committed, and lists committed groups.
	p.txnAwait("a classic group", func() bool {
		req := kmsg.NewPtrListGroupsRequest()
		req.TypesFilter = []string{"classic"}
		listed := p.quietly(req).(*kmsg.ListGroupsResponse).Groups
		return slices.ContainsFunc(listed, func(g kmsg.ListGroupsResponseGroup) bool { return g.Group == group })
	})
	p.ListOwnGroups("classic again")
}

func consumerRefusedMigration(p *Probe) {
	topic := p.Topic("t", 2)
	custom, malformed := p.Name("custom"), p.Name("malformed")
	p.classicLeader(custom, topic, []byte("data"))
	p.ConsumerBeat("user data", consumerJoinOf(custom, "a", topic))
	member := p.joinNew("join", "member", malformed, "range")
	p.quietly(syncOf(malformed, member, 1, member))
	p.ConsumerBeat("malformed", consumerJoinOf(malformed, "a", topic))
	p.ListOwnGroups("still classic")
}

// Kafka assigns a partition only after it has initialized its share state, which takes further epochs. Steps with an
// assignment therefore leave the epoch out.
func consumerShareMembers(p *Probe) {
	group, topic := p.eagerGroup("g"), p.Topic("t", 2)
	beatOf := func(group, member string, epoch int32, topics ...string) *kmsg.ShareGroupHeartbeatRequest {
		req := kmsg.NewPtrShareGroupHeartbeatRequest()
		req.GroupID, req.MemberID, req.MemberEpoch, req.SubscribedTopicNames = group, member, epoch, topics
		return req
	}
	describe := func(step string, groups ...string) {
		req := kmsg.NewPtrShareGroupDescribeRequest()
		req.GroupIDs = groups
		described := p.Ask(step, req).(*kmsg.ShareGroupDescribeResponse).Groups
		for i := range described {
			g := &described[i]
			base := g.AssignmentEpoch
			g.GroupEpoch, g.AssignmentEpoch = g.GroupEpoch-base, 0
			for j := range g.Members {
				g.Members[j].MemberEpoch -= base
				for _, t := range g.Members[j].Assignment.TopicPartitions {
					slices.Sort(t.Partitions)
				}
			}
		}
	}
	p.Ask("empty group id", beatOf("", "a", 0, topic))
	p.Ask("empty member id", beatOf(group, "", 0, topic))
	p.Ask("no topics", beatOf(group, "a", 0))
	p.Ask("epoch -2", beatOf(group, "a", -2))
	p.Ask("unknown group", beatOf(group, "a", 1))
	p.Ask("leave an unknown group", beatOf(group, "a", -1))
	describe("describe an unknown group", group)
	describe("describe an empty id", "")
	var epoch int32
	for end := time.Now().Add(30 * time.Second); ; time.Sleep(20 * time.Millisecond) {
		resp := p.quietly(beatOf(group, "a", epoch, topic)).(*kmsg.ShareGroupHeartbeatResponse)
		if epoch = resp.MemberEpoch; resp.Assignment != nil && len(resp.Assignment.TopicPartitions) > 0 {
			break
		}
		if time.Now().After(end) {
			p.stop("the member got no partitions: %d", resp.ErrorCode)
		}
	}
	describe("describe", group)
	p.ListOwnGroups("listed", "share")
	p.Ask("future epoch", beatOf(group, "a", epoch+1))
	p.Ask("unknown member", beatOf(group, "b", epoch))
	p.ConsumerBeat("as a consumer group", consumerJoinOf(group, "b", topic))
	p.DescribeConsumers("describe as a consumer group", consumerDescribeOf(group))
	p.Ask("describe as a classic group", describeOf(group))
	p.Ask("classic join", joinOf(group, "", "range"))
	p.Ask("classic sync", syncOf(group, "a", epoch))
	p.Ask("classic heartbeat", heartbeatOf(group, "a", epoch))
	p.Ask("classic leave", leaveOf(group, "a"))
	p.Ask("commit", p.commitOf(group, "", -1, topic, 0, 1, nil))
	p.Ask("fetch offsets", p.offsetsOf(group, topic, 0))
	p.Ask("delete offsets", offsetDeletionOf(group, topic))
	p.Ask("delete with members", groupDeletionOf(group))
	p.Ask("leave", beatOf(group, "a", -1))
	describe("empty", group)
	p.Ask("delete", groupDeletionOf(group))
	p.Ask("commit to the free id", p.commitOf(group, "", -1, topic, 0, 1, nil))
	p.Ask("join a classic group", beatOf(group, "a", 0, topic))
	describe("describe a classic group", group)
}
