package failures

import (
	"errors"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// The test disturbs the brokers, so it is not parallel.
func TestAMemberThatJoinsDuringADeletionFindsTheWholeGroupOrNothing(t *testing.T) {
	s := newScene(t, "joined-share")
	s.topic(s.name, "--partitions", "1")
	s.produce(0, 100, ownKey)
	alter := kmsg.NewPtrAlterShareGroupOffsetsRequest()
	alter.GroupID = s.name
	alter.Topics = []kmsg.AlterShareGroupOffsetsRequestTopic{{Topic: s.name, Partitions: []kmsg.AlterShareGroupOffsetsRequestTopicPartition{{StartOffset: 100}}}}
	s.await("the error of the start offset", func() any {
		altered, err := alter.RequestWith(s.ctx, s.producer)
		if err != nil {
			return err
		}
		return altered.ErrorCode
	}, 0)
	s.awaitHealth()
	found := kadm.NewClient(s.producer).FindGroupCoordinators(s.ctx, s.name)[s.name]
	s.must(found.Err)
	deleter, member := s.client().Broker(int(found.NodeID)), s.client().Broker(int(found.NodeID))
	start := func() any {
		describe := kmsg.NewPtrDescribeShareGroupOffsetsRequest()
		describe.Groups = []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: s.name, Topics: []kmsg.DescribeShareGroupOffsetsRequestGroupTopic{{Topic: s.name, Partitions: []int32{0}}}}}
		described, err := describe.RequestWith(s.ctx, s.producer)
		if err != nil || described.Groups[0].ErrorCode != 0 {
			return err
		}
		return described.Groups[0].Topics[0].Partitions[0].StartOffset
	}
	s.await("the start offset", start, 100)
	join := kmsg.NewPtrShareGroupHeartbeatRequest()
	join.GroupID, join.MemberID, join.SubscribedTopicNames = s.name, "member", []string{s.name}

	// The paused broker delays the write that deletes the start offset. Each order of the two requests must pass.
	paused := (int(found.NodeID) + 1) % 3
	s.signal("STOP", paused)
	defer s.signal("CONT", paused)
	ended := make(chan error, 1)
	go func() {
		deletion := kmsg.NewPtrDeleteGroupsRequest()
		deletion.Groups = []string{s.name}
		deleted, err := deletion.RequestWith(s.ctx, deleter)
		if err == nil {
			err = kerr.ErrorForCode(deleted.Groups[0].ErrorCode)
		}
		ended <- err
	}()
	time.Sleep(400 * time.Millisecond)
	go join.RequestWith(s.ctx, member)
	time.Sleep(400 * time.Millisecond)
	s.signal("CONT", paused)

	if err := <-ended; errors.Is(err, kerr.NonEmptyGroup) {
		s.same("the start offset after a refusal", start(), 100)
		return
	}
	s.await("the error of a join", func() any {
		joined, err := join.RequestWith(s.ctx, s.producer)
		if err != nil {
			return err
		}
		return joined.ErrorCode
	}, 0)
	s.same("the start offset of the new group", start(), -1)
}
