package main

import (
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Requests that both the table and the finer cases send.

func newProducerID(transactionalID *string) *kmsg.InitProducerIDRequest {
	return &kmsg.InitProducerIDRequest{TransactionalID: transactionalID, TransactionTimeoutMillis: 10_000, ProducerID: -1, ProducerEpoch: -1}
}

func epochsOf(topics ...string) *kmsg.OffsetForLeaderEpochRequest {
	req := &kmsg.OffsetForLeaderEpochRequest{ReplicaID: -1}
	for _, topic := range topics {
		partitions := []kmsg.OffsetForLeaderEpochRequestTopicPartition{{CurrentLeaderEpoch: -1}}
		req.Topics = append(req.Topics, kmsg.OffsetForLeaderEpochRequestTopic{Topic: topic, Partitions: partitions})
	}
	return req
}

func partitionsOf(topics ...string) *kmsg.DescribeTopicPartitionsRequest {
	req := kmsg.NewPtrDescribeTopicPartitionsRequest()
	for _, topic := range topics {
		req.Topics = append(req.Topics, kmsg.DescribeTopicPartitionsRequestTopic{Topic: topic})
	}
	return req
}

func removalOf(topics ...string) *kmsg.DeleteTopicsRequest {
	req := &kmsg.DeleteTopicsRequest{TimeoutMillis: 10_000, TopicNames: topics}
	for _, topic := range topics {
		req.Topics = append(req.Topics, kmsg.DeleteTopicsRequestTopic{Topic: &topic})
	}
	return req
}

func growthOf(topics ...string) *kmsg.CreatePartitionsRequest {
	req := &kmsg.CreatePartitionsRequest{TimeoutMillis: 10_000}
	for _, topic := range topics {
		req.Topics = append(req.Topics, kmsg.CreatePartitionsRequestTopic{Topic: topic, Count: 2})
	}
	return req
}

func offsetRemovalOf(group string, topics ...string) *kmsg.OffsetDeleteRequest {
	req := &kmsg.OffsetDeleteRequest{Group: group}
	for _, topic := range topics {
		req.Topics = append(req.Topics, kmsg.OffsetDeleteRequestTopic{Topic: topic, Partitions: []kmsg.OffsetDeleteRequestTopicPartition{{}}})
	}
	return req
}

// valueOf asks for one key, without its synonyms.
func valueOf(kind kmsg.ConfigResourceType, name, key string) *kmsg.DescribeConfigsRequest {
	req := describeConfigs(kind, name, key)
	req.IncludeSynonyms, req.IncludeDocumentation = false, false
	return req
}

// newValue is valid for every key that the cases change.
const newValue = "50000"

func replacementOf(kind kmsg.ConfigResourceType, name, key string) *kmsg.AlterConfigsRequest {
	configs := []kmsg.AlterConfigsRequestResourceConfig{{Name: key, Value: kmsg.StringPtr(newValue)}}
	return &kmsg.AlterConfigsRequest{Resources: []kmsg.AlterConfigsRequestResource{{ResourceType: kind, ResourceName: name, Configs: configs}}}
}

func changeOf(kind kmsg.ConfigResourceType, name, key string) *kmsg.IncrementalAlterConfigsRequest {
	configs := []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: key, Value: kmsg.StringPtr(newValue)}}
	resource := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kind, ResourceName: name, Configs: configs}
	return &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{resource}}
}

func scramOf(users ...string) *kmsg.DescribeUserSCRAMCredentialsRequest {
	req := kmsg.NewPtrDescribeUserSCRAMCredentialsRequest()
	for _, user := range users {
		req.Users = append(req.Users, kmsg.DescribeUserSCRAMCredentialsRequestUser{Name: user})
	}
	return req
}

func upsertionOf(user, password string, kind scramKind) *kmsg.AlterUserSCRAMCredentialsRequest {
	const iterations = 4096
	salt := []byte("the salt of " + user)
	return &kmsg.AlterUserSCRAMCredentialsRequest{Upsertions: []kmsg.AlterUserSCRAMCredentialsRequestUpsertion{
		{Name: user, Mechanism: kind.number, Iterations: iterations, Salt: salt, SaltedPassword: kind.salted(password, salt, iterations)},
	}}
}

func (p *Probe) scramUser(user, password string, kinds ...scramKind) {
	for _, kind := range kinds {
		p.prepare(upsertionOf(user, password, kind))
	}
	p.applied()
}

// tokenFor asks for a delegation token. Without an owner it belongs to the user who asks.
func tokenFor(owner string, renewers ...string) *kmsg.CreateDelegationTokenRequest {
	req := &kmsg.CreateDelegationTokenRequest{MaxLifetimeMillis: -1}
	if owner != "" {
		req.OwnerPrincipalType, req.OwnerPrincipalName = kmsg.StringPtr("User"), &owner
	}
	for _, renewer := range renewers {
		req.Renewers = append(req.Renewers, kmsg.CreateDelegationTokenRequestRenewer{PrincipalType: "User", PrincipalName: renewer})
	}
	return req
}

func tokensOf(owners ...string) *kmsg.DescribeDelegationTokenRequest {
	req := kmsg.NewPtrDescribeDelegationTokenRequest()
	for _, owner := range owners {
		req.Owners = append(req.Owners, kmsg.DescribeDelegationTokenRequestOwner{PrincipalType: "User", PrincipalName: owner})
	}
	return req
}
