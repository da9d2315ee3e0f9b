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

	writeTopic              = Need{opWrite, onTopic}
	writeTransactionalID    = Need{opWrite, onTransaction}
	describeTransactionalID = Need{opDescribe, onTransaction}
)

// table has a row for every API that Millrace offers. checkAccess fails for one without a row.
var table = map[kmsg.Key]Row{
	// Records.
	kmsg.Produce:     {needs: []Need{writeTopic}, request: func(f *Fixture) kmsg.Request { return f.writeTo(f.topic) }, unchanged: logOfFixture},
	kmsg.Fetch:       {needs: []Need{readTopic}, request: logOfFixture},
	kmsg.ListOffsets: {needs: []Need{describeTopic}, request: func(f *Fixture) kmsg.Request { return f.OffsetsAt(f.topic, -1) }},
	kmsg.DeleteRecords: {needs: []Need{{opDelete, onTopic}}, unchanged: logOfFixture,
		request: func(f *Fixture) kmsg.Request { return f.DeleteBefore(f.topic, 0, 1) }},
	kmsg.InitProducerID: {needs: []Need{writeTopic}, codesOnly: true, prepare: func(f *Fixture) { f.awaitProducerIDs() },
		request: func(*Fixture) kmsg.Request { return newProducerID(nil) }},
	kmsg.OffsetForLeaderEpoch: {needs: []Need{describeTopic}, request: func(f *Fixture) kmsg.Request { return epochsOf(f.topic) }},
	kmsg.DescribeProducers:    {needs: []Need{readTopic}, request: func(f *Fixture) kmsg.Request { return producersOf(f.topic, 0) }},

	// Topics.
	kmsg.Metadata:                {needs: []Need{describeTopic}, request: metadataOfFixture},
	kmsg.DescribeTopicPartitions: {needs: []Need{describeTopic}, request: func(f *Fixture) kmsg.Request { return partitionsOf(f.topic) }},
	kmsg.CreateTopics: {needs: []Need{{opCreate, onTopic}}, unchanged: metadataOfFixture, prepare: func(f *Fixture) { f.topic = f.Name("new") },
		request: func(f *Fixture) kmsg.Request { return creation(f.topic, 1, 1) }},
	kmsg.DeleteTopics: {needs: []Need{{opDelete, onTopic}}, unchanged: metadataOfFixture,
		request: func(f *Fixture) kmsg.Request { return removalOf(f.topic) }},
	kmsg.CreatePartitions: {needs: []Need{{opAlter, onTopic}}, unchanged: metadataOfFixture,
		request: func(f *Fixture) kmsg.Request { return growthOf(f.topic) }},

	// Groups.
	kmsg.FindCoordinator: {needs: []Need{describeGroup}, request: func(f *Fixture) kmsg.Request {
		return &kmsg.FindCoordinatorRequest{CoordinatorKey: f.group, CoordinatorKeys: []string{f.group}}
	}},
	kmsg.JoinGroup: {needs: []Need{readGroup}, codesOnly: true, unchanged: groupOfFixture,
		request: func(f *Fixture) kmsg.Request { return joinOf(f.group, "", "range") }},
	kmsg.SyncGroup: {needs: []Need{readGroup}, prepare: joinFixture,
		request: func(f *Fixture) kmsg.Request { return syncOf(f.group, f.member, 1, f.member) }},
	kmsg.Heartbeat: {needs: []Need{readGroup}, prepare: joinFixture,
		request: func(f *Fixture) kmsg.Request { return heartbeatOf(f.group, f.member, 1) }},
	kmsg.LeaveGroup: {needs: []Need{readGroup}, prepare: joinFixture, unchanged: groupOfFixture,
		request: func(f *Fixture) kmsg.Request { return leaveOf(f.group, f.member) }},
	kmsg.DescribeGroups: {needs: []Need{describeGroup}, request: groupOfFixture},
	kmsg.ListGroups:     {needs: []Need{describeGroup}, request: func(*Fixture) kmsg.Request { return kmsg.NewPtrListGroupsRequest() }},
	kmsg.DeleteGroups: {needs: []Need{deleteGroup}, unchanged: offsetsOfFixture,
		request: func(f *Fixture) kmsg.Request { return &kmsg.DeleteGroupsRequest{Groups: []string{f.group}} }},
	kmsg.OffsetCommit: {needs: []Need{readGroup, readTopic}, unchanged: offsetsOfFixture,
		request: func(f *Fixture) kmsg.Request { return f.commitOf(f.group, "", -1, f.topic, 0, 7, nil) }},
	kmsg.OffsetFetch: {needs: []Need{describeGroup, describeTopic}, request: offsetsOfFixture},
	kmsg.OffsetDelete: {needs: []Need{deleteGroup, readTopic}, unchanged: offsetsOfFixture,
		request: func(f *Fixture) kmsg.Request { return offsetRemovalOf(f.group, f.topic) }},

	// Transactions.
	kmsg.AddPartitionsToTxn: {needs: []Need{writeTransactionalID, writeTopic}, versions: [2]int16{0, 3},
		prepare: (*Fixture).withProducer, request: (*Fixture).addPartition, unchanged: (*Fixture).describeTransaction},
	kmsg.AddOffsetsToTxn: {needs: []Need{writeTransactionalID, readGroup},
		prepare: (*Fixture).withProducer, request: (*Fixture).addOffsets, unchanged: (*Fixture).describeTransaction},
	kmsg.TxnOffsetCommit: {needs: []Need{writeTransactionalID, readGroup, readTopic},
		prepare: (*Fixture).withProducer, request: (*Fixture).commitInTransaction, unchanged: (*Fixture).describeTransaction},
	kmsg.EndTxn: {needs: []Need{writeTransactionalID}, finish: (*Fixture).awaitCommit,
		prepare: (*Fixture).withOpenTransaction, request: (*Fixture).endTransaction, unchanged: (*Fixture).describeTransaction},
	kmsg.WriteTxnMarkers: {needs: []Need{alterCluster},
		prepare: (*Fixture).withProducer, request: (*Fixture).abortByMarker, unchanged: logOfFixture},
	kmsg.DescribeTransactions: {needs: []Need{describeTransactionalID}, prepare: (*Fixture).withProducer, request: (*Fixture).describeTransaction},
	kmsg.ListTransactions:     {needs: []Need{describeTransactionalID}, prepare: (*Fixture).withProducer, request: (*Fixture).listTransaction},

	// Consumer groups and share groups. Epochs depend on when the coordinator computes an assignment.
	kmsg.ConsumerGroupHeartbeat: {needs: []Need{readGroup, describeTopic}, codesOnly: true,
		prepare: (*Fixture).withMemberID, request: (*Fixture).joinAsConsumer, unchanged: groupOfFixture},
	kmsg.ConsumerGroupDescribe: {needs: []Need{describeGroup, describeTopic}, codesOnly: true,
		prepare: (*Fixture).withConsumer, request: (*Fixture).describeConsumers},
	kmsg.ShareGroupHeartbeat: {needs: []Need{readGroup, describeTopic}, codesOnly: true,
		prepare: (*Fixture).withShareGroupID, request: (*Fixture).joinShareGroup, unchanged: (*Fixture).describeShareGroup},
	kmsg.ShareGroupDescribe: {needs: []Need{describeGroup, describeTopic}, codesOnly: true,
		prepare: (*Fixture).withShareConsumer, request: (*Fixture).describeShareGroup},
	kmsg.ShareFetch: {needs: []Need{readGroup, readTopic}, codesOnly: true,
		prepare: (*Fixture).withShareConsumer, request: (*Fixture).openShareSession},
	kmsg.ShareAcknowledge: {needs: []Need{readGroup, readTopic}, codesOnly: true,
		prepare: (*Fixture).withShareConsumer, request: (*Fixture).acceptNewRecord},
	kmsg.DescribeShareGroupOffsets: {needs: []Need{describeGroup, describeTopic},
		prepare: (*Fixture).withShareOffset, request: (*Fixture).describeShareOffsets},
	kmsg.AlterShareGroupOffsets: {needs: []Need{readGroup, readTopic}, unchanged: (*Fixture).describeShareOffsets,
		prepare: (*Fixture).withShareOffset, request: func(f *Fixture) kmsg.Request { return f.setShareOffset(1) }},
	kmsg.DeleteShareGroupOffsets: {needs: []Need{deleteGroup, readTopic}, unchanged: (*Fixture).describeShareOffsets,
		prepare: (*Fixture).withShareOffset, request: (*Fixture).deleteShareOffsets},

	// Configuration and quotas.
	kmsg.DescribeConfigs: {needs: []Need{{opDescribeConfigs, onTopic}}, request: retentionOfFixture},
	kmsg.AlterConfigs: {needs: []Need{{opAlterConfigs, onTopic}}, unchanged: retentionOfFixture,
		request: func(f *Fixture) kmsg.Request { return replacementOf(topicResource, f.topic, "retention.bytes") }},
	kmsg.IncrementalAlterConfigs: {needs: []Need{{opAlterConfigs, onTopic}}, unchanged: retentionOfFixture,
		request: func(f *Fixture) kmsg.Request { return changeOf(topicResource, f.topic, "retention.bytes") }},
	kmsg.ListConfigResources: {needs: []Need{{opDescribeConfigs, onCluster}}, codesOnly: true,
		request: func(*Fixture) kmsg.Request { return &kmsg.ListConfigResourcesRequest{ResourceTypes: []int8{4}} }},
	kmsg.DescribeClientQuotas: {needs: []Need{{opDescribeConfigs, onCluster}}, request: quotaOfFixture,
		prepare: func(f *Fixture) { f.prepare(newQuota(f)); f.applied() }},
	kmsg.AlterClientQuotas: {needs: []Need{{opAlterConfigs, onCluster}}, request: newQuota, unchanged: quotaOfFixture},

	// The cluster. Requests that would change the only broker name one that does not exist.
	kmsg.ApiVersions: {codesOnly: true, request: func(*Fixture) kmsg.Request {
		req := kmsg.NewPtrApiVersionsRequest()
		req.ClientSoftwareName, req.ClientSoftwareVersion = clientID, "1"
		return req
	}},
	kmsg.DescribeCluster: {codesOnly: true, request: func(*Fixture) kmsg.Request { return kmsg.NewPtrDescribeClusterRequest() }},
	kmsg.DescribeLogDirs: {needs: []Need{describeCluster}, codesOnly: true, request: func(f *Fixture) kmsg.Request {
		return &kmsg.DescribeLogDirsRequest{Topics: []kmsg.DescribeLogDirsRequestTopic{{Topic: f.topic, Partitions: []int32{0}}}}
	}},
	kmsg.AlterReplicaLogDirs: {needs: []Need{alterCluster}, request: func(f *Fixture) kmsg.Request {
		topics := []kmsg.AlterReplicaLogDirsRequestDirTopic{{Topic: f.topic, Partitions: []int32{0}}}
		return &kmsg.AlterReplicaLogDirsRequest{Dirs: []kmsg.AlterReplicaLogDirsRequestDir{{Dir: "/nowhere", Topics: topics}}}
	}},
	kmsg.ElectLeaders: {needs: []Need{alterCluster}, request: func(f *Fixture) kmsg.Request {
		return &kmsg.ElectLeadersRequest{TimeoutMillis: 10_000, Topics: []kmsg.ElectLeadersRequestTopic{{Topic: f.topic, Partitions: []int32{0}}}}
	}},
	kmsg.AlterPartitionAssignments: {needs: []Need{alterCluster}, request: func(f *Fixture) kmsg.Request {
		req := kmsg.NewPtrAlterPartitionAssignmentsRequest()
		partitions := []kmsg.AlterPartitionAssignmentsRequestTopicPartition{{Replicas: f.target.brokers}}
		req.Topics = []kmsg.AlterPartitionAssignmentsRequestTopic{{Topic: f.topic, Partitions: partitions}}
		return req
	}},
	kmsg.ListPartitionReassignments: {needs: []Need{describeCluster}, request: func(f *Fixture) kmsg.Request {
		req := kmsg.NewPtrListPartitionReassignmentsRequest()
		req.Topics = []kmsg.ListPartitionReassignmentsRequestTopic{{Topic: f.topic, Partitions: []int32{0}}}
		return req
	}},
	kmsg.DescribeQuorum: {needs: []Need{describeCluster}, codesOnly: true, request: func(*Fixture) kmsg.Request {
		partitions := []kmsg.DescribeQuorumRequestTopicPartition{{}}
		return &kmsg.DescribeQuorumRequest{Topics: []kmsg.DescribeQuorumRequestTopic{{Topic: "__cluster_metadata", Partitions: partitions}}}
	}},
	kmsg.UpdateFeatures: {needs: []Need{alterCluster}, codesOnly: true, request: func(*Fixture) kmsg.Request {
		updates := []kmsg.UpdateFeaturesRequestFeatureUpdate{{Feature: "no.such.feature", MaxVersionLevel: 1, UpgradeType: 1}}
		return &kmsg.UpdateFeaturesRequest{TimeoutMillis: 10_000, FeatureUpdates: updates}
	}},
	kmsg.UnregisterBroker: {needs: []Need{alterCluster}, request: func(*Fixture) kmsg.Request { return &kmsg.UnregisterBrokerRequest{BrokerID: 99} }},
	kmsg.AddRaftVoter: {needs: []Need{alterCluster}, request: func(*Fixture) kmsg.Request {
		return &kmsg.AddRaftVoterRequest{ClusterID: kmsg.StringPtr("another"), TimeoutMillis: 10_000, VoterID: 99, VoterDirectoryID: [16]byte{9}}
	}},
	kmsg.RemoveRaftVoter: {needs: []Need{alterCluster}, request: func(*Fixture) kmsg.Request {
		return &kmsg.RemoveRaftVoterRequest{ClusterID: kmsg.StringPtr("another"), VoterID: 99, VoterDirectoryID: [16]byte{9}}
	}},

	// Logins, ACLs, users and tokens.
	kmsg.SASLHandshake: {codesOnly: true, request: func(*Fixture) kmsg.Request { return handshakeOf(1, "OAUTHBEARER") }},
	kmsg.SASLAuthenticate: {codesOnly: true, request: func(*Fixture) kmsg.Request {
		return &kmsg.SASLAuthenticateRequest{SASLAuthBytes: []byte("\x00admin\x00admin-secret")}
	}},
	kmsg.DescribeACLs: {needs: []Need{describeCluster}, prepare: grantFixture, request: aclsOfFixture},
	kmsg.CreateACLs:   {needs: []Need{alterCluster}, unchanged: aclsOfFixture, request: func(f *Fixture) kmsg.Request { return creationOf(aclOfFixture(f)) }},
	kmsg.DeleteACLs: {needs: []Need{alterCluster}, prepare: grantFixture, unchanged: aclsOfFixture,
		request: func(f *Fixture) kmsg.Request { return deletionOf(aclOfFixture(f).filter()) }},
	kmsg.DescribeUserSCRAMCredentials: {needs: []Need{describeCluster}, request: scramOfFixture,
		prepare: func(f *Fixture) { f.scramUser(f.subject(), "secret", scram256) }},
	kmsg.AlterUserSCRAMCredentials: {needs: []Need{alterCluster}, unchanged: scramOfFixture,
		request: func(f *Fixture) kmsg.Request { return upsertionOf(f.subject(), "secret", scram256) }},
	kmsg.CreateDelegationToken: {needs: []Need{{opCreateTokens, onUser}}, codesOnly: true, unchanged: tokensOfFixture,
		request: func(f *Fixture) kmsg.Request { return tokenFor(f.subject()) }},
	kmsg.DescribeDelegationToken: {needs: []Need{{opDescribeTokens, onUser}}, codesOnly: true, prepare: tokenFixture, request: tokensOfFixture},
	// No ACL allows these two: only the owner, the requester and the renewers may. The cases tokens/* have those.
	kmsg.RenewDelegationToken: {prepare: tokenFixture, request: func(f *Fixture) kmsg.Request {
		return &kmsg.RenewDelegationTokenRequest{HMAC: f.hmac, RenewTimeMillis: 60_000}
	}},
	kmsg.ExpireDelegationToken: {prepare: tokenFixture, request: func(f *Fixture) kmsg.Request {
		return &kmsg.ExpireDelegationTokenRequest{HMAC: f.hmac, ExpiryPeriodMillis: -1}
	}},
}

// variants are further rows for APIs whose ACLs depend on what is asked.
var variants = []struct {
	key  kmsg.Key
	name string
	row  Row
}{
	{kmsg.Produce, "in a transaction", Row{needs: []Need{writeTransactionalID, writeTopic},
		prepare: (*Fixture).withProducer, request: (*Fixture).writeInTransaction, unchanged: logOfFixture}},
	{kmsg.InitProducerID, "of a transaction", Row{needs: []Need{writeTransactionalID},
		prepare: (*Fixture).withProducer, request: (*Fixture).initTransaction, unchanged: (*Fixture).describeTransaction}},
	{kmsg.FindCoordinator, "of a transaction", Row{needs: []Need{describeTransactionalID}, versions: [2]int16{1, 6},
		prepare: (*Fixture).withProducer, request: (*Fixture).findTransaction}},
	{kmsg.AddPartitionsToTxn, "of a broker", Row{needs: []Need{{opClusterAction, onCluster}}, versions: [2]int16{4, 5},
		prepare: (*Fixture).withProducer, request: (*Fixture).addPartition, unchanged: (*Fixture).describeTransaction}},
}

func logOfFixture(f *Fixture) kmsg.Request      { return f.Read(f.topic, 0) }
func metadataOfFixture(f *Fixture) kmsg.Request { return metadataOf(f.topic) }
func groupOfFixture(f *Fixture) kmsg.Request    { return describeOf(f.group) }
func offsetsOfFixture(f *Fixture) kmsg.Request  { return f.offsetsOf(f.group, f.topic, 0) }
func aclOfFixture(f *Fixture) ACL               { return allow(opRead, onTopic, f.topic).to(f.subject()) }
func aclsOfFixture(f *Fixture) kmsg.Request     { return aclOfFixture(f).filter() }
func scramOfFixture(f *Fixture) kmsg.Request    { return scramOf(f.subject()) }
func tokensOfFixture(f *Fixture) kmsg.Request   { return tokensOf(f.subject()) }
func grantFixture(f *Fixture)                   { f.grant(aclOfFixture(f)) }

func retentionOfFixture(f *Fixture) kmsg.Request {
	return valueOf(topicResource, f.topic, "retention.bytes")
}

func joinFixture(f *Fixture) {
	f.member = f.quietly(joinOf(f.group, "", "range")).(*kmsg.JoinGroupResponse).MemberID
	f.Alias(f.member, "member")
	f.prepare(joinOf(f.group, f.member, "range"))
}

func tokenFixture(f *Fixture) {
	f.hmac = f.prepare(tokenFor(f.subject())).(*kmsg.CreateDelegationTokenResponse).HMAC
	f.applied()
}

func quotaOfFixture(f *Fixture) kmsg.Request {
	components := []kmsg.DescribeClientQuotasRequestComponent{{EntityType: "client-id", Match: kmsg.StringPtr(f.subject())}}
	return &kmsg.DescribeClientQuotasRequest{Components: components, Strict: true}
}

func newQuota(f *Fixture) kmsg.Request {
	return &kmsg.AlterClientQuotasRequest{Entries: []kmsg.AlterClientQuotasRequestEntry{{
		Entity: []kmsg.AlterClientQuotasRequestEntryEntity{{Type: "client-id", Name: kmsg.StringPtr(f.subject())}},
		Ops:    []kmsg.AlterClientQuotasRequestEntryOp{{Key: "producer_byte_rate", Value: 1000}},
	}}}
}
