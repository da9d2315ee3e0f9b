package main

import (
	"github.com/twmb/franz-go/pkg/kmsg"
)

var (
	readTopic       = Need{opRead, onTopic}
	describeTopic   = Need{opDescribe, onTopic}
	readGroup       = Need{opRead, onGroup}
	describeGroup   = Need{opDescribe, onGroup}
	deleteGroup     = Need{opDelete, onGroup}
	alterCluster    = Need{opAlter, onCluster}
	describeCluster = Need{opDescribe, onCluster}
)

// table has a row for every API that Millrace offers. checkAccess fails for one without a row.
var table = map[kmsg.Key]Row{
	// Records.
	kmsg.Produce:     {needs: []Need{{opWrite, onTopic}}, request: func(s *Scene) kmsg.Request { return s.writeTo(s.topic) }, unchanged: logOfScene},
	kmsg.Fetch:       {needs: []Need{readTopic}, request: logOfScene},
	kmsg.ListOffsets: {needs: []Need{describeTopic}, request: func(s *Scene) kmsg.Request { return s.OffsetsAt(s.topic, -1) }},
	kmsg.DeleteRecords: {needs: []Need{{opDelete, onTopic}}, unchanged: logOfScene,
		request: func(s *Scene) kmsg.Request { return s.DeleteBefore(s.topic, 0, 1) }},
	kmsg.InitProducerID: {needs: []Need{{opWrite, onTopic}}, codesOnly: true, prepare: func(s *Scene) { s.awaitProducerIDs() },
		request: func(*Scene) kmsg.Request { return newProducerID(nil) }},
	kmsg.OffsetForLeaderEpoch: {needs: []Need{describeTopic}, request: func(s *Scene) kmsg.Request { return epochsOf(s.topic) }},
	kmsg.DescribeProducers:    {needs: []Need{readTopic}, request: func(s *Scene) kmsg.Request { return producersOf(s.topic, 0) }},

	// Topics.
	kmsg.Metadata:                {needs: []Need{describeTopic}, request: metadataOfScene},
	kmsg.DescribeTopicPartitions: {needs: []Need{describeTopic}, request: func(s *Scene) kmsg.Request { return partitionsOf(s.topic) }},
	kmsg.CreateTopics: {needs: []Need{{opCreate, onTopic}}, unchanged: metadataOfScene, prepare: func(s *Scene) { s.topic = s.Name("new") },
		request: func(s *Scene) kmsg.Request { return creation(s.topic, 1, 1) }},
	kmsg.DeleteTopics: {needs: []Need{{opDelete, onTopic}}, unchanged: metadataOfScene,
		request: func(s *Scene) kmsg.Request { return removalOf(s.topic) }},
	kmsg.CreatePartitions: {needs: []Need{{opAlter, onTopic}}, unchanged: metadataOfScene,
		request: func(s *Scene) kmsg.Request { return growthOf(s.topic) }},

	// Groups.
	kmsg.FindCoordinator: {needs: []Need{describeGroup}, request: func(s *Scene) kmsg.Request {
		return &kmsg.FindCoordinatorRequest{CoordinatorKey: s.group, CoordinatorKeys: []string{s.group}}
	}},
	kmsg.JoinGroup: {needs: []Need{readGroup}, codesOnly: true, unchanged: groupOfScene,
		request: func(s *Scene) kmsg.Request { return joinOf(s.group, "", "range") }},
	kmsg.SyncGroup: {needs: []Need{readGroup}, prepare: joinScene,
		request: func(s *Scene) kmsg.Request { return syncOf(s.group, s.member, 1, s.member) }},
	kmsg.Heartbeat: {needs: []Need{readGroup}, prepare: joinScene,
		request: func(s *Scene) kmsg.Request { return heartbeatOf(s.group, s.member, 1) }},
	kmsg.LeaveGroup: {needs: []Need{readGroup}, prepare: joinScene, unchanged: groupOfScene,
		request: func(s *Scene) kmsg.Request { return leaveOf(s.group, s.member) }},
	kmsg.DescribeGroups: {needs: []Need{describeGroup}, request: groupOfScene},
	kmsg.ListGroups:     {needs: []Need{describeGroup}, request: func(*Scene) kmsg.Request { return kmsg.NewPtrListGroupsRequest() }},
	kmsg.DeleteGroups: {needs: []Need{deleteGroup}, unchanged: offsetsOfScene,
		request: func(s *Scene) kmsg.Request { return &kmsg.DeleteGroupsRequest{Groups: []string{s.group}} }},
	kmsg.OffsetCommit: {needs: []Need{readGroup, readTopic}, unchanged: offsetsOfScene,
		request: func(s *Scene) kmsg.Request { return s.commitOf(s.group, "", -1, s.topic, 0, 7, nil) }},
	kmsg.OffsetFetch: {needs: []Need{describeGroup, describeTopic}, request: offsetsOfScene},
	kmsg.OffsetDelete: {needs: []Need{deleteGroup, readTopic}, unchanged: offsetsOfScene,
		request: func(s *Scene) kmsg.Request { return offsetRemovalOf(s.group, s.topic) }},

	// Configuration and quotas.
	kmsg.DescribeConfigs: {needs: []Need{{opDescribeConfigs, onTopic}}, request: retentionOfScene},
	kmsg.AlterConfigs: {needs: []Need{{opAlterConfigs, onTopic}}, unchanged: retentionOfScene,
		request: func(s *Scene) kmsg.Request { return replacementOf(topicResource, s.topic, "retention.bytes") }},
	kmsg.IncrementalAlterConfigs: {needs: []Need{{opAlterConfigs, onTopic}}, unchanged: retentionOfScene,
		request: func(s *Scene) kmsg.Request { return changeOf(topicResource, s.topic, "retention.bytes") }},
	kmsg.ListConfigResources: {needs: []Need{{opDescribeConfigs, onCluster}}, codesOnly: true,
		request: func(*Scene) kmsg.Request { return &kmsg.ListConfigResourcesRequest{ResourceTypes: []int8{4}} }},
	kmsg.DescribeClientQuotas: {needs: []Need{{opDescribeConfigs, onCluster}}, request: quotaOfScene,
		prepare: func(s *Scene) { s.prepare(newQuota(s)); s.applied() }},
	kmsg.AlterClientQuotas: {needs: []Need{{opAlterConfigs, onCluster}}, request: newQuota, unchanged: quotaOfScene},

	// The cluster. Requests that would change the only broker name one that does not exist.
	kmsg.ApiVersions: {codesOnly: true, request: func(*Scene) kmsg.Request {
		req := kmsg.NewPtrApiVersionsRequest()
		req.ClientSoftwareName, req.ClientSoftwareVersion = clientID, "1"
		return req
	}},
	kmsg.DescribeCluster: {codesOnly: true, request: func(*Scene) kmsg.Request { return kmsg.NewPtrDescribeClusterRequest() }},
	kmsg.DescribeLogDirs: {needs: []Need{describeCluster}, codesOnly: true, request: func(s *Scene) kmsg.Request {
		return &kmsg.DescribeLogDirsRequest{Topics: []kmsg.DescribeLogDirsRequestTopic{{Topic: s.topic, Partitions: []int32{0}}}}
	}},
	kmsg.AlterReplicaLogDirs: {needs: []Need{alterCluster}, request: func(s *Scene) kmsg.Request {
		topics := []kmsg.AlterReplicaLogDirsRequestDirTopic{{Topic: s.topic, Partitions: []int32{0}}}
		return &kmsg.AlterReplicaLogDirsRequest{Dirs: []kmsg.AlterReplicaLogDirsRequestDir{{Dir: "/nowhere", Topics: topics}}}
	}},
	kmsg.ElectLeaders: {needs: []Need{alterCluster}, request: func(s *Scene) kmsg.Request {
		return &kmsg.ElectLeadersRequest{TimeoutMillis: 10_000, Topics: []kmsg.ElectLeadersRequestTopic{{Topic: s.topic, Partitions: []int32{0}}}}
	}},
	kmsg.AlterPartitionAssignments: {needs: []Need{alterCluster}, request: func(s *Scene) kmsg.Request {
		req := kmsg.NewPtrAlterPartitionAssignmentsRequest()
		partitions := []kmsg.AlterPartitionAssignmentsRequestTopicPartition{{Replicas: s.target.brokers}}
		req.Topics = []kmsg.AlterPartitionAssignmentsRequestTopic{{Topic: s.topic, Partitions: partitions}}
		return req
	}},
	kmsg.ListPartitionReassignments: {needs: []Need{describeCluster}, request: func(s *Scene) kmsg.Request {
		req := kmsg.NewPtrListPartitionReassignmentsRequest()
		req.Topics = []kmsg.ListPartitionReassignmentsRequestTopic{{Topic: s.topic, Partitions: []int32{0}}}
		return req
	}},
	kmsg.DescribeQuorum: {needs: []Need{describeCluster}, codesOnly: true, request: func(*Scene) kmsg.Request {
		partitions := []kmsg.DescribeQuorumRequestTopicPartition{{}}
		return &kmsg.DescribeQuorumRequest{Topics: []kmsg.DescribeQuorumRequestTopic{{Topic: "__cluster_metadata", Partitions: partitions}}}
	}},
	kmsg.UpdateFeatures: {needs: []Need{alterCluster}, codesOnly: true, request: func(*Scene) kmsg.Request {
		updates := []kmsg.UpdateFeaturesRequestFeatureUpdate{{Feature: "no.such.feature", MaxVersionLevel: 1, UpgradeType: 1}}
		return &kmsg.UpdateFeaturesRequest{TimeoutMillis: 10_000, FeatureUpdates: updates}
	}},
	kmsg.UnregisterBroker: {needs: []Need{alterCluster}, request: func(*Scene) kmsg.Request { return &kmsg.UnregisterBrokerRequest{BrokerID: 99} }},
	kmsg.AddRaftVoter: {needs: []Need{alterCluster}, request: func(*Scene) kmsg.Request {
		return &kmsg.AddRaftVoterRequest{ClusterID: kmsg.StringPtr("another"), TimeoutMillis: 10_000, VoterID: 99, VoterDirectoryID: [16]byte{9}}
	}},
	kmsg.RemoveRaftVoter: {needs: []Need{alterCluster}, request: func(*Scene) kmsg.Request {
		return &kmsg.RemoveRaftVoterRequest{ClusterID: kmsg.StringPtr("another"), VoterID: 99, VoterDirectoryID: [16]byte{9}}
	}},

	// Logins, ACLs, users and tokens.
	kmsg.SASLHandshake: {codesOnly: true, request: func(*Scene) kmsg.Request { return handshakeOf(1, "OAUTHBEARER") }},
	kmsg.SASLAuthenticate: {codesOnly: true, request: func(*Scene) kmsg.Request {
		return &kmsg.SASLAuthenticateRequest{SASLAuthBytes: []byte("\x00admin\x00admin-secret")}
	}},
	kmsg.DescribeACLs: {needs: []Need{describeCluster}, prepare: grantScene, request: aclsOfScene},
	kmsg.CreateACLs:   {needs: []Need{alterCluster}, unchanged: aclsOfScene, request: func(s *Scene) kmsg.Request { return creationOf(aclOfScene(s)) }},
	kmsg.DeleteACLs: {needs: []Need{alterCluster}, prepare: grantScene, unchanged: aclsOfScene,
		request: func(s *Scene) kmsg.Request { return deletionOf(aclOfScene(s).filter()) }},
	kmsg.DescribeUserSCRAMCredentials: {needs: []Need{describeCluster}, request: scramOfScene,
		prepare: func(s *Scene) { s.scramUser(s.subject(), "secret", scram256) }},
	kmsg.AlterUserSCRAMCredentials: {needs: []Need{alterCluster}, unchanged: scramOfScene,
		request: func(s *Scene) kmsg.Request { return upsertionOf(s.subject(), "secret", scram256) }},
	kmsg.CreateDelegationToken: {needs: []Need{{opCreateTokens, onUser}}, codesOnly: true, unchanged: tokensOfScene,
		request: func(s *Scene) kmsg.Request { return tokenFor(s.subject()) }},
	kmsg.DescribeDelegationToken: {needs: []Need{{opDescribeTokens, onUser}}, codesOnly: true, prepare: tokenScene, request: tokensOfScene},
	// No ACL allows these two: only the owner, the requester and the renewers may. The cases tokens/* have those.
	kmsg.RenewDelegationToken: {prepare: tokenScene, request: func(s *Scene) kmsg.Request {
		return &kmsg.RenewDelegationTokenRequest{HMAC: s.hmac, RenewTimeMillis: 60_000}
	}},
	kmsg.ExpireDelegationToken: {prepare: tokenScene, request: func(s *Scene) kmsg.Request {
		return &kmsg.ExpireDelegationTokenRequest{HMAC: s.hmac, ExpiryPeriodMillis: -1}
	}},
}

func logOfScene(s *Scene) kmsg.Request      { return s.Read(s.topic, 0) }
func metadataOfScene(s *Scene) kmsg.Request { return metadataOf(s.topic) }
func groupOfScene(s *Scene) kmsg.Request    { return describeOf(s.group) }
func offsetsOfScene(s *Scene) kmsg.Request  { return s.offsetsOf(s.group, s.topic, 0) }
func aclOfScene(s *Scene) ACL               { return allow(opRead, onTopic, s.topic).to(s.subject()) }
func aclsOfScene(s *Scene) kmsg.Request     { return aclOfScene(s).filter() }
func scramOfScene(s *Scene) kmsg.Request    { return scramOf(s.subject()) }
func tokensOfScene(s *Scene) kmsg.Request   { return tokensOf(s.subject()) }
func grantScene(s *Scene)                   { s.grant(aclOfScene(s)) }

func retentionOfScene(s *Scene) kmsg.Request {
	return valueOf(topicResource, s.topic, "retention.bytes")
}

func joinScene(s *Scene) {
	s.member = s.quietly(joinOf(s.group, "", "range")).(*kmsg.JoinGroupResponse).MemberID
	s.Alias(s.member, "member")
	s.prepare(joinOf(s.group, s.member, "range"))
}

func tokenScene(s *Scene) {
	s.hmac = s.prepare(tokenFor(s.subject())).(*kmsg.CreateDelegationTokenResponse).HMAC
	s.applied()
}

func quotaOfScene(s *Scene) kmsg.Request {
	components := []kmsg.DescribeClientQuotasRequestComponent{{EntityType: "client-id", Match: kmsg.StringPtr(s.subject())}}
	return &kmsg.DescribeClientQuotasRequest{Components: components, Strict: true}
}

func newQuota(s *Scene) kmsg.Request {
	return &kmsg.AlterClientQuotasRequest{Entries: []kmsg.AlterClientQuotasRequestEntry{{
		Entity: []kmsg.AlterClientQuotasRequestEntryEntity{{Type: "client-id", Name: kmsg.StringPtr(s.subject())}},
		Ops:    []kmsg.AlterClientQuotasRequestEntryOp{{Key: "producer_byte_rate", Value: 1000}},
	}}}
}
