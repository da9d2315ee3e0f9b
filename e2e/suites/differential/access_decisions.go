package main

import (
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Cases about how ACLs combine, and about requests that name several resources or none.

func init() {
	accessCases["decisions/patterns"] = patterns
	accessCases["decisions/hosts"] = hosts
	accessCases["decisions/open connection"] = openConnection
	accessCases["decisions/partly denied topics"] = partlyDeniedTopics
	accessCases["decisions/partly denied groups"] = partlyDeniedGroups
	accessCases["decisions/topic ids"] = topicIDs
	accessCases["decisions/creation"] = creationRights
	accessCases["decisions/lists"] = filteredLists
	accessCases["decisions/authorized operations"] = authorizedOperations
	accessCases["decisions/producers"] = producerRights
	accessCases["decisions/configs"] = configRights
}

func patterns(p *Probe) {
	a, ab := p.topicWithRecord("a"), p.topicWithRecord("ab")
	for i, c := range []struct {
		step string
		acls []ACL
	}{
		{"literal", []ACL{allow(opRead, onTopic, a)}},
		{"prefixed", []ACL{allow(opRead, onTopic, a).prefixed()}},
		{"longer prefix", []ACL{allow(opRead, onTopic, ab).prefixed()}},
		{"wildcard", []ACL{allow(opRead, onTopic, "*")}},
		{"prefixed star", []ACL{allow(opRead, onTopic, "*").prefixed()}},
		{"star at the end of a literal", []ACL{allow(opRead, onTopic, a+"*")}},
		{"another type", []ACL{allow(opAll, onGroup, a)}},
		{"all", []ACL{allow(opAll, onTopic, a)}},
		{"all of the cluster", []ACL{allow(opAll, onCluster, clusterName)}},
		{"literal denied, wildcard allowed", []ACL{allow(opRead, onTopic, "*"), deny(opRead, onTopic, a)}},
		{"prefix denied, literal allowed", []ACL{allow(opRead, onTopic, ab), deny(opRead, onTopic, a).prefixed()}},
		{"wildcard denied, literal allowed", []ACL{allow(opRead, onTopic, a), deny(opRead, onTopic, "*")}},
		{"all denied", []ACL{allow(opRead, onTopic, a), deny(opAll, onTopic, a)}},
		{"read denied, all allowed", []ACL{allow(opAll, onTopic, a), deny(opRead, onTopic, a)}},
		{"describe denied, read allowed", []ACL{allow(opRead, onTopic, a), deny(opDescribe, onTopic, a)}},
	} {
		user := p.User(fmt.Sprint("user", i), c.acls...)
		p.Note(c.step, fmt.Sprintf("read a: %s, read ab: %s, describe a: %s",
			p.codesOn(user, p.Read(a, 0)), p.codesOn(user, p.Read(ab, 0)), p.codesOn(user, metadataOf(a))))
	}
	p.grant(allow(opRead, onTopic, a).to("*"), deny(opAll, onTopic, ab).to("*"))
	p.Codes(p.User("anybody"), "every user allowed", p.Read(a, 0))
	p.Codes(p.withCertificate(""), "every user includes the anonymous one", p.Read(a, 0))
	p.Codes(p.User("excepted", deny(opRead, onTopic, a)), "every user allowed, one denied", p.Read(a, 0))
	p.Codes(p.User("allowed", allow(opRead, onTopic, ab)), "every user denied, one allowed", p.Read(ab, 0))
	p.Codes(p.connect(usualSource, byPlain("admin", "admin-secret")), "every user denied, a super user", p.Read(ab, 0))
	team := allow(opWrite, onTopic, a)
	team.Principal = "Group:" + p.Name("team")
	p.grant(team, allow(opWrite, onTopic, a).to(p.Name("CASE")))
	p.Codes(p.User("team"), "another type of principal", p.writeTo(a))
	p.Codes(p.User("case"), "a principal in capitals", p.writeTo(a))
}

func hosts(p *Probe) {
	topic := p.topicWithRecord("t")
	p.User("one", allow(opRead, onTopic, topic).from("127.0.0.2"))
	p.User("other", allow(opRead, onTopic, topic), deny(opRead, onTopic, topic).from("127.0.0.2"))
	p.User("name", allow(opRead, onTopic, topic).from("localhost"))
	p.User("range", allow(opRead, onTopic, topic).from("127.0.0.2/31"))
	for _, user := range []string{"one", "other", "name", "range"} {
		for _, source := range []string{"127.0.0.1", "127.0.0.2", "127.0.0.3"} {
			p.Codes(p.connect(source, p.bearerOf(p.Name(user), time.Hour)), user+" from "+source, p.Read(topic, 0))
		}
	}
}

func openConnection(p *Probe) {
	topic := p.topicWithRecord("t")
	user, acl := p.User("user"), allow(opRead, onTopic, topic).to(p.Name("user"))
	p.Codes(user, "before the grant", p.Read(topic, 0))
	p.grant(acl)
	first := p.Read(topic, 0)
	first.SessionEpoch = 0
	session := p.answerOn(user, first).(*kmsg.FetchResponse)
	p.Note("after the grant", fmt.Sprint(p.codes(session, nil), ", session ", session.SessionID != 0))
	p.prepare(deletionOf(acl.filter()))
	p.applied()
	next := p.Read(topic, 0)
	next.SessionID, next.SessionEpoch, next.Topics = session.SessionID, 1, nil
	p.Codes(user, "the session after the revocation", next)
	p.Codes(user, "after the revocation", p.Read(topic, 0))
}

// partlyDeniedTopics names an allowed and a denied topic that exist, and an allowed and a denied one that do not.
func partlyDeniedTopics(p *Probe) {
	names := []string{p.topicWithRecord("no"), p.topicWithRecord("yes"), p.Name("no-absent"), p.Name("yes-absent")}
	user := p.User("user", allow(opAll, onTopic, p.Name("yes")).prefixed())
	fetch, offsets, trim := p.Read(names[0], 0), p.OffsetsAt(names[0], -1), p.DeleteBefore(names[0], 0, 1)
	producers, values := producersOf(names[0], 0), valueOf(topicResource, names[0], "retention.ms")
	change, replace := changeOf(topicResource, names[0], "retention.bytes"), replacementOf(topicResource, names[0], "retention.bytes")
	for _, name := range names[1:] {
		fetch.Topics = append(fetch.Topics, p.Read(name, 0).Topics...)
		offsets.Topics = append(offsets.Topics, p.OffsetsAt(name, -1).Topics...)
		trim.Topics = append(trim.Topics, p.DeleteBefore(name, 0, 1).Topics...)
		producers.Topics = append(producers.Topics, producersOf(name, 0).Topics...)
		values.Resources = append(values.Resources, valueOf(topicResource, name, "retention.ms").Resources...)
		change.Resources = append(change.Resources, changeOf(topicResource, name, "retention.bytes").Resources...)
		replace.Resources = append(replace.Resources, replacementOf(topicResource, name, "retention.bytes").Resources...)
	}
	// Version 12 of both is the last that names topics.
	produce := p.writeTo(names...)
	produce.Version, fetch.Version = 12, 12
	p.InAnyOrder(user, produce)
	p.InAnyOrder(user, fetch)
	for _, req := range []kmsg.Request{
		offsets, epochsOf(names...), metadataOf(names...), partitionsOf(names...), producers, values, trim, change, replace,
		growthOf(names...), removalOf(names...),
	} {
		p.InAnyOrder(user, p.latest(req))
	}
	p.Ask("the denied topic is unchanged", p.Read(names[0], 0))
	p.Codes(user, "a denied name that is invalid", metadataOf("a/b"))
	p.Codes(user, "the offsets topic", metadataOf("__consumer_offsets"))
}

func partlyDeniedGroups(p *Probe) {
	no, yes := p.topicWithRecord("no"), p.topicWithRecord("yes")
	groups := []string{p.groupWithOffsets("no-g", no, yes), p.groupWithOffsets("yes-g", no, yes), p.Name("no-absent"), p.Name("yes-absent")}
	user := p.User("user", allow(opAll, onTopic, p.Name("yes")).prefixed(), allow(opAll, onGroup, p.Name("yes")).prefixed())
	commit := p.commitOf(groups[1], "", -1, no, 0, 5, nil)
	for _, topic := range []string{yes, p.Name("no-absent"), p.Name("yes-absent")} {
		commit.Topics = append(commit.Topics, p.commitOf(groups[1], "", -1, topic, 0, 5, nil).Topics...)
	}
	// Version 9 is the last that names topics.
	commit.Version = 9
	p.InAnyOrder(user, commit)
	named, all := kmsg.NewPtrOffsetFetchRequest(), kmsg.NewPtrOffsetFetchRequest()
	for _, group := range groups {
		one := p.offsetsOf(group, no, 0).Groups[0]
		one.Topics = append(one.Topics, p.offsetsOf(group, yes, 0).Groups[0].Topics...)
		named.Groups = append(named.Groups, one)
		one.Topics = nil
		all.Groups = append(all.Groups, one)
	}
	p.InAnyOrder(user, p.latest(named))
	all.Version = 9
	p.InAnyOrder(user, all)
	p.InAnyOrder(user, &kmsg.OffsetFetchRequest{Version: 7, Group: groups[1]})
	for _, req := range []kmsg.Request{
		&kmsg.FindCoordinatorRequest{CoordinatorKeys: groups}, describeOf(groups...),
		offsetRemovalOf(groups[1], no, yes, p.Name("no-absent"), p.Name("yes-absent")), &kmsg.DeleteGroupsRequest{Groups: groups},
	} {
		p.InAnyOrder(user, p.latest(req))
	}
}

func topicIDs(p *Probe) {
	topic, unknown := p.topicWithRecord("t"), p.Name("unknown")
	p.knowTopic(unknown, "unknown", [16]byte{7})
	group := p.groupWithOffsets("g", topic)
	ownGroup := allow(opAll, onGroup, group)
	for _, user := range []struct {
		name string
		conn *Conn
	}{{"nobody", p.User("nobody", ownGroup)}, {"describer", p.User("describer", ownGroup, allow(opDescribe, onTopic, topic))}} {
		for _, name := range []string{topic, unknown} {
			id := p.topics[name]
			for _, req := range []kmsg.Request{
				&kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{TopicID: id}}}, p.writeTo(name), p.Read(name, 0),
				p.commitOf(group, "", -1, name, 0, 1, nil), p.offsetsOf(group, name, 0),
				&kmsg.DeleteTopicsRequest{TimeoutMillis: 10_000, Topics: []kmsg.DeleteTopicsRequestTopic{{TopicID: id}}},
			} {
				p.On(user.conn, fmt.Sprint(user.name, " ", kmsg.NameForKey(req.Key()), " ", p.renamed(name)), req)
			}
		}
	}
}

func creationRights(p *Probe) {
	createCluster := allow(opCreate, onCluster, clusterName)
	own := func(op kmsg.ACLOperation) ACL { return allow(op, onTopic, p.prefix).prefixed() }
	for _, c := range []struct {
		name string
		acls []ACL
	}{
		{"nothing", nil},
		{"describe", []ACL{own(opDescribe)}},
		{"write", []ACL{own(opWrite)}},
		{"create", []ACL{own(opCreate)}},
		{"create-describe", []ACL{own(opCreate), own(opDescribe)}},
		{"create-configs", []ACL{own(opCreate), own(opDescribeConfigs)}},
		{"cluster", []ACL{createCluster}},
		{"cluster-describe", []ACL{createCluster, own(opDescribe)}},
		{"cluster-topic-denied", []ACL{createCluster, own(opDescribe), deny(opCreate, onTopic, p.prefix).prefixed()}},
	} {
		user := p.User(c.name, c.acls...)
		made := p.answerOn(user, creation(p.Name(c.name), 1, 1)).(*kmsg.CreateTopicsResponse).Topics[0]
		p.Note(c.name+" creates", fmt.Sprintf("error %d, configs error %d, configs shown %t, partitions %d",
			made.ErrorCode, made.ConfigErrorCode, len(made.Configs) > 0, made.NumPartitions))
		auto := metadataOf(p.Name(c.name + "-auto"))
		auto.AllowAutoTopicCreation = true
		// Kafka answers UNKNOWN_TOPIC_OR_PARTITION until the topic is there.
		codes := ""
		p.await("a topic made by asking", func() bool {
			codes = p.codesOn(user, auto)
			return codes != "error 3" && codes != "error 5"
		})
		p.settle()
		p.Note(c.name+" asks", fmt.Sprint(codes, ", then for the super user ", p.codes(p.quietly(metadataOf(p.Name(c.name+"-auto"))), nil)))
	}
	user := p.User("partly", allow(opCreate, onTopic, p.Name("yes")))
	req := creation(p.Name("yes"), 1, 1)
	req.Topics = append(req.Topics, creation(p.Name("no"), 1, 1).Topics[0], creation(p.Name("create"), 1, 1).Topics[0], creation("a/b", 1, 1).Topics[0])
	req.ValidateOnly = true
	p.On(user, "allowed, denied, existing and invalid", req)
}

func filteredLists(p *Probe) {
	no, yes := p.topicWithRecord("no"), p.topicWithRecord("yes")
	p.groupWithOffsets("no", no)
	p.groupWithOffsets("yes", yes)
	for _, c := range []struct {
		name string
		acls []ACL
	}{
		{"nothing", nil},
		{"one", []ACL{allow(opRead, onTopic, yes), allow(opRead, onGroup, yes)}},
		{"cluster", []ACL{allow(opDescribe, onCluster, clusterName), deny(opDescribe, onGroup, no)}},
		{"all-but-one", []ACL{allow(opAll, onTopic, "*"), allow(opAll, onGroup, "*"), deny(opAll, onTopic, no), deny(opAll, onGroup, no)}},
	} {
		user := p.User(c.name, c.acls...)
		var topics, described, groups []string
		for _, t := range p.answerOn(user, metadataOf()).(*kmsg.MetadataResponse).Topics {
			topics = append(topics, *t.Topic)
		}
		p.Own(c.name+" Metadata", 0, topics)
		for _, t := range p.answerOn(user, partitionsOf()).(*kmsg.DescribeTopicPartitionsResponse).Topics {
			described = append(described, *t.Topic)
		}
		p.Own(c.name+" DescribeTopicPartitions", 0, described)
		listed := p.answerOn(user, kmsg.NewPtrListGroupsRequest()).(*kmsg.ListGroupsResponse)
		for _, g := range listed.Groups {
			groups = append(groups, g.Group)
		}
		p.Own(c.name+" ListGroups", listed.ErrorCode, groups)
	}
}

func authorizedOperations(p *Probe) {
	topic := p.topicWithRecord("t")
	group := p.groupWithOffsets("g", topic)
	everywhere := func(rule func(kmsg.ACLOperation, kmsg.ACLResourceType, string) ACL, op kmsg.ACLOperation) []ACL {
		return []ACL{rule(op, onTopic, topic), rule(op, onGroup, group), rule(op, onCluster, clusterName)}
	}
	ask := func(name string, acls []ACL) {
		user := p.User(name, acls...)
		metadata := metadataOf(topic)
		metadata.Version, metadata.IncludeTopicAuthorizedOperations, metadata.IncludeClusterAuthorizedOperations = 10, true, true
		resp, err := user.call(metadata, answerWithin)
		if err != nil {
			p.stop("Metadata was not answered: %v", err)
		}
		groups, cluster := describeOf(group), kmsg.NewPtrDescribeClusterRequest()
		groups.IncludeAuthorizedOperations, cluster.IncludeClusterAuthorizedOperations = true, true
		p.seen = append(p.seen, sight{name: name, end: "answered", text: map[string]string{
			"Metadata topic":          fmt.Sprint(resp.(*kmsg.MetadataResponse).Topics[0].AuthorizedOperations),
			"Metadata cluster":        fmt.Sprint(resp.(*kmsg.MetadataResponse).AuthorizedOperations),
			"DescribeTopicPartitions": fmt.Sprint(p.answerOn(user, partitionsOf(topic)).(*kmsg.DescribeTopicPartitionsResponse).Topics[0].AuthorizedOperations),
			"DescribeGroups":          fmt.Sprint(p.answerOn(user, groups).(*kmsg.DescribeGroupsResponse).Groups[0].AuthorizedOperations),
			"DescribeCluster":         fmt.Sprint(p.answerOn(user, cluster).(*kmsg.DescribeClusterResponse).ClusterAuthorizedOperations),
		}})
	}
	ask("nothing", nil)
	for op := opAll; op <= opIdempotentWrite; op++ {
		ask(op.String(), everywhere(allow, op))
	}
	ask("ALL_BUT_ALTER", append(everywhere(allow, opAll), everywhere(deny, opAlter)...))
}

func producerRights(p *Probe) {
	topic := p.topicWithRecord("t")
	p.awaitProducerIDs()
	for i, c := range []struct {
		step string
		acls []ACL
	}{
		{"a prefix", []ACL{allow(opWrite, onTopic, topic).prefixed()}},
		{"a topic that does not exist", []ACL{allow(opAll, onTopic, p.Name("absent"))}},
		{"a literal under a denied prefix", []ACL{allow(opWrite, onTopic, topic), deny(opWrite, onTopic, p.prefix).prefixed()}},
		{"a prefix with a denied literal", []ACL{allow(opWrite, onTopic, topic).prefixed(), deny(opWrite, onTopic, topic)}},
		{"a literal under the denied wildcard", []ACL{allow(opWrite, onTopic, topic), deny(opWrite, onTopic, "*")}},
		{"the wildcard with a denied literal", []ACL{allow(opWrite, onTopic, "*"), deny(opWrite, onTopic, topic)}},
		{"another host", []ACL{allow(opWrite, onTopic, topic).from("127.0.0.2")}},
	} {
		p.Codes(p.User(fmt.Sprint("user", i), c.acls...), "producer id with "+c.step, newProducerID(nil))
	}
	writer, transaction := p.User("writer", allow(opAll, onTopic, topic)), p.Name("transaction")
	p.Codes(writer, "producer id of a transaction", newProducerID(&transaction))
	p.Codes(writer, "coordinator of a transaction", &kmsg.FindCoordinatorRequest{CoordinatorType: 1, CoordinatorKeys: []string{transaction}})
	follower := p.Read(topic, 0)
	follower.Version, follower.ReplicaID = 12, 7
	p.Note("fetch as a follower", p.codes(writer.call(follower, answerWithin)))
	silent, nobody := p.writeTo(topic), p.User("nobody")
	silent.Acks = 0
	if err := nobody.send(p.latest(silent)); err != nil {
		p.stop("cannot send: %v", err)
	}
	_, err := nobody.receive(answerWithin)
	p.Note("denied without acks", end(err))
	p.Ask("nothing was written", p.OffsetsAt(topic, -1))
}

func configRights(p *Probe) {
	broker, group := fmt.Sprint(p.target.brokers[0]), p.Name("g")
	for _, c := range []struct {
		name string
		acls []ACL
	}{
		{"nothing", nil},
		{"describe-cluster", []ACL{allow(opDescribeConfigs, onCluster, clusterName)}},
		{"alter-cluster", []ACL{allow(opAlterConfigs, onCluster, clusterName)}},
		{"describe-group", []ACL{allow(opDescribeConfigs, onGroup, group)}},
		{"alter-group", []ACL{allow(opAlterConfigs, onGroup, group)}},
	} {
		user, answers := p.User(c.name, c.acls...), map[string]string{}
		for _, r := range []struct {
			label     string
			kind      kmsg.ConfigResourceType
			name, key string
		}{
			{"broker", brokerResource, broker, "message.max.bytes"},
			{"defaults", brokerResource, "", "message.max.bytes"},
			{"loggers", kmsg.ConfigResourceTypeBrokerLogger, broker, "root"},
			{"group", kmsg.ConfigResourceTypeGroupConfig, group, "consumer.session.timeout.ms"},
		} {
			change, replace := changeOf(r.kind, r.name, r.key), replacementOf(r.kind, r.name, r.key)
			change.ValidateOnly, replace.ValidateOnly = true, true
			answers["describe "+r.label] = p.codesOn(user, valueOf(r.kind, r.name, r.key))
			answers["change "+r.label] = p.codesOn(user, change)
			// Kafka refuses to replace the defaults, because that would remove min.insync.replicas.
			if r.label == "broker" {
				answers["replace "+r.label] = p.codesOn(user, replace)
			}
		}
		p.seen = append(p.seen, sight{name: c.name, end: "answered", text: answers})
	}
	for _, key := range []string{"delegation.token.secret.key", "listener.name.sasl_ssl.plain.sasl.jaas.config"} {
		shown := false
		for _, config := range p.prepare(valueOf(brokerResource, broker, key)).(*kmsg.DescribeConfigsResponse).Resources[0].Configs {
			shown = shown || config.Value != nil
		}
		p.Note("the value of "+key+" is shown", shown)
	}
}
