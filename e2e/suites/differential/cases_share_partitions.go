package main

import (
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func init() {
	cases["share partitions/sessions"] = shareCase(shareSessions)
	cases["share partitions/requests"] = shareCase(shareRequests)
	cases["share partitions/delivery"] = shareCase(shareDelivery)
	cases["share partitions/acknowledgements"] = shareCase(shareAcknowledgements)
	cases["share partitions/renewal"] = shareCase(shareRenewal)
	cases["share partitions/delivery limit"] = shareCase(shareDeliveryLimit)
	cases["share partitions/locks"] = shareCase(shareLocks)
	cases["share partitions/configs"] = shareCase(shareConfigs)
	cases["share partitions/start"] = shareCase(shareStart)
	cases["share partitions/offsets"] = shareCase(shareOffsets)
	cases["share partitions/dead letters"] = shareCase(shareDeadLetters)

	for _, name := range []string{
		"ShareFetchResponseTopic", "ShareFetchResponseTopicPartition", "DescribeShareGroupOffsetsResponseGroupTopic",
		"DescribeShareGroupOffsetsResponseGroupTopicPartition", "DeleteShareGroupOffsetsResponseTopic",
	} {
		unordered[name] = true
	}
}

// shareCase writes a leader hint that is not set as -1. On the wire it is 0, which is also the id of Millrace's first broker.
// It also drops the texts of acknowledge errors.
func shareCase(body func(*Probe)) func(*Probe) {
	unset := func(code int16, leader *int32) {
		if *leader == 0 && code != shareNotLeader {
			*leader = -1
		}
	}
	return func(p *Probe) {
		body(p)
		for _, seen := range p.seen {
			switch resp := seen.resp.(type) {
			case *kmsg.ShareFetchResponse:
				for _, topic := range resp.Topics {
					for i := range topic.Partitions {
						unset(topic.Partitions[i].ErrorCode, &topic.Partitions[i].CurrentLeader.LeaderID)
						topic.Partitions[i].AcknowledgeErrorMessage = nil
					}
				}
			case *kmsg.ShareAcknowledgeResponse:
				for _, topic := range resp.Topics {
					for i := range topic.Partitions {
						unset(topic.Partitions[i].ErrorCode, &topic.Partitions[i].CurrentLeader.LeaderID)
					}
				}
			}
		}
	}
}

// shareScene is a topic with batches of three records, and a member of a new group.
func (p *Probe) shareScene(batches int, configs ...string) *sharer {
	topic := p.Topic("t", 1)
	p.shareFill(topic, batches)
	return p.shareJoin(p.shareGroup("g", configs...), topic)
}

func shareSessions(p *Probe) {
	a := p.shareScene(3)
	a.epoch = 1
	a.look("fetch without a session")
	a.ack("acknowledge without a session")
	a.epoch = shareCloseEpoch
	a.ack("close without a session")
	a.ack("acknowledge in epoch 0")
	a.epoch = 0
	a.look("open with acknowledgements", shareAck(0, 0, shareAccept))
	a.epoch = 0
	a.take("open", 3)
	a.epoch = 5
	a.look("fetch in a later epoch")
	a.ack("acknowledge in a later epoch")
	a.epoch = -2
	a.look("fetch in epoch -2")
	a.epoch = 1
	a.ack("acknowledge nothing")
	forget := a.fetching(3, shareShortWait)
	forget.Topics, forget.ForgottenTopicsData = nil, []kmsg.ShareFetchRequestForgottenTopicsData{{TopicID: p.topics[a.topic], Partitions: []int32{0}}}
	p.Ask("forget the partition", forget)
	a.take("add it again", 3)
	a.epoch = 0
	a.take("open again", 3)
	a.ack("locks outlive a replaced session", shareAck(0, 2, shareAccept))
	a.epoch = shareCloseEpoch
	a.ack("close", shareAck(3, 3, shareAccept))
	b := p.shareJoin(a.group, a.topic)
	b.take("closing has released the rest", 100)
	b.epoch = shareCloseEpoch
	b.look("close by a fetch", shareAck(4, 4, shareAccept))
	c := p.shareJoin(a.group, a.topic)
	c.take("that has released too", 100)

	p.shareFill(a.topic, 1)
	d := p.shareJoin(a.group, a.topic)
	p.write("open on another connection", p.beside(d.fetching(100, shareLongWait)))
	c.take("its end releases", 100)
	d.look("and ends the session")
	d.epoch = 0
	d.look("open and find nothing")
}

func shareRequests(p *Probe) {
	a := p.shareScene(8)
	p.Every("fetch", func(int16) kmsg.Request {
		return p.shareStranger(a.group, a.topic).fetching(3, shareLongWait)
	})
	changes := []struct {
		name   string
		change func(*kmsg.ShareFetchRequest)
	}{
		{"no group", func(r *kmsg.ShareFetchRequest) { r.GroupID = nil }},
		{"unknown group", func(r *kmsg.ShareFetchRequest) {
			r.GroupID, r.MaxWaitMillis = kmsg.StringPtr(p.Name("none")), shareLongWait
		}},
		{"no member", func(r *kmsg.ShareFetchRequest) { r.MemberID = nil }},
		{"empty member", func(r *kmsg.ShareFetchRequest) { r.MemberID = kmsg.StringPtr("") }},
		{"long member", func(r *kmsg.ShareFetchRequest) { r.MemberID = kmsg.StringPtr(fmt.Sprintf("%037d", 0)) }},
		{"no topics", func(r *kmsg.ShareFetchRequest) { r.Topics = nil }},
		{"unknown topic", func(r *kmsg.ShareFetchRequest) { r.Topics[0].TopicID = [16]byte{1} }},
		{"unknown partition", func(r *kmsg.ShareFetchRequest) { r.Topics[0].Partitions[0].Partition = 7 }},
		{"unknown mode", func(r *kmsg.ShareFetchRequest) { r.ShareAcquireMode = 2 }},
		{"no records", func(r *kmsg.ShareFetchRequest) { r.MaxRecords = 0 }},
		{"one byte", func(r *kmsg.ShareFetchRequest) { r.MaxBytes, r.MaxRecords = 1, 100 }},
		{"more bytes than there are", func(r *kmsg.ShareFetchRequest) { r.MinBytes = 1 << 19 }},
		{"renewal with limits", func(r *kmsg.ShareFetchRequest) { r.IsRenewAck = true }},
	}
	p.topicIDs[[16]byte{1}] = "id-of-none"
	for _, c := range changes {
		req := p.shareStranger(a.group, a.topic).fetching(3, shareShortWait)
		c.change(req)
		p.Ask(c.name, req)
	}
}

func shareDelivery(p *Probe) {
	a := p.shareScene(4)
	b := p.shareJoin(a.group, a.topic)
	a.take("whole batches", 4)
	b.takeExactly("an exact number", 2)
	b.take("the rest", 100)
	b.look("nothing is left")
	a.ack("each type", shareAck(0, 5, shareAccept, shareGap, shareReject, shareRelease, shareAccept, shareRelease))
	p.Note("finished records are no lag", a.lag())
	b.take("released records return", 100, shareAck(6, 11, shareAccept))
	b.look("acknowledge in a fetch", shareAck(3, 3, shareAccept), shareAck(5, 5, shareAccept))
	p.Note("all finished", a.lag())

	waiting := p.beside(a.fetching(100, shareLongWait))
	p.shareFill(a.topic, 1)
	p.write("a waiting fetch gets new records", waiting)
}

func shareAcknowledgements(p *Probe) {
	a := p.shareScene(3)
	b := p.shareJoin(a.group, a.topic)
	empty := b.fetching(0, 0)
	empty.Topics = nil
	p.quietly(empty)
	b.ack("before any fetch", shareAck(0, 0, shareAccept))
	a.take("first batch", 3)
	b.take("second batch", 3)
	a.ack("held by another", shareAck(3, 3, shareAccept))
	a.ack("partly held by another", shareAck(2, 3, shareAccept))
	a.ack("never acquired", shareAck(7, 8, shareAccept))
	b.ack("partly never acquired", shareAck(5, 6, shareAccept))
	a.ack("backwards", shareAck(2, 1, shareAccept))
	a.ack("out of order", shareAck(2, 2, shareAccept), shareAck(0, 0, shareAccept))
	a.ack("no type", shareAck(0, 2))
	a.ack("too few types", shareAck(0, 2, shareAccept, shareAccept))
	a.ack("type 5", shareAck(0, 2, 5))
	a.ack("type -1", shareAck(0, 2, -1))
	a.ack("renewal without its flag", shareAck(0, 2, shareRenew))
	for _, wrong := range []string{"topic", "partition"} {
		req := a.acknowledgement(shareAck(0, 0, shareAccept))
		if p.topicIDs[[16]byte{1}] = "id-of-none"; wrong == "topic" {
			req.Topics[0].TopicID = [16]byte{1}
		} else {
			req.Topics[0].Partitions[0].Partition = 7
		}
		p.Ask("unknown "+wrong, req)
	}
	a.ack("accept", shareAck(0, 0, shareAccept), shareAck(2, 2, shareAccept))
	a.ack("again, below the start", shareAck(0, 0, shareAccept))
	a.ack("again, after the start", shareAck(2, 2, shareAccept))
	a.take("a refusal does not stop the fetch", 3, shareAck(3, 3, shareAccept))
	offset := int64(5)
	p.Every("accept one", func(version int16) kmsg.Request {
		if version == 0 {
			return new(kmsg.ShareAcknowledgeRequest)
		}
		offset++
		return a.acknowledgement(shareAck(offset, offset, shareAccept))
	})
	a.ack("finish", shareAck(1, 1, shareAccept), shareAck(8, 8, shareAccept))
	b.ack("finish too", shareAck(3, 5, shareAccept))
	a.ack("nothing in flight", shareAck(9, 9, shareAccept))
}

func shareRenewal(p *Probe) {
	a := p.shareScene(2, "share.record.lock.duration.ms", "20000")
	off := p.shareJoin(p.shareGroup("off", "share.renew.acknowledge.enable", "false"), a.topic)
	for _, s := range []*sharer{a, off} {
		name := map[*sharer]string{a: "enabled: ", off: "disabled: "}[s]
		s.take(name+"take", 3)
		renew := s.acknowledgement(shareAck(0, 1, shareRenew))
		renew.IsRenewAck = true
		p.Ask(name+"renew", renew)
		fetch := s.fetching(0, 0, shareAck(0, 2, shareRenew, shareAccept, shareRenew))
		fetch.IsRenewAck, fetch.MinBytes, fetch.MaxBytes = true, 0, 0
		p.Ask(name+"renew in a fetch", fetch)
		s.ack(name+"accept", shareAck(0, 0, shareAccept))
	}
}

// shareDeliveryLimit releases everything until nothing returns.
func shareDeliveryLimit(p *Probe) {
	topic := p.Topic("t", 1)
	p.quietly(produceOf(topic, p.topics[topic], 0, -1, of("a", "b", "c", "d", "e", "f", "g", "h").Bytes()))
	for _, limit := range []string{"2", "3", "5", "8"} {
		s := p.shareJoin(p.shareGroup("g"+limit, "share.delivery.count.limit", limit), topic)
		var history string
		for wait := int32(shareLongWait); ; wait = 1_000 {
			ranges, text := s.acquired(s.fetching(100, wait))
			if len(ranges) == 0 {
				break
			}
			history += text + "| "
			for i := range ranges {
				ranges[i].types = []int8{shareRelease}
			}
			p.quietly(s.acknowledgement(ranges...))
		}
		p.Note("deliveries with limit "+limit, history)
		p.Note("lag with limit "+limit, s.lag())
	}
}

func shareLocks(p *Probe) {
	a := p.shareScene(40, "share.partition.max.record.locks", "102", "share.record.lock.duration.ms", "15000")
	b := p.shareJoin(a.group, a.topic)
	a.takeExactly("up to the bound", 500)
	a.ack("all but the first", shareAck(1, 101, shareAccept))
	b.acquired(b.fetching(100, shareShortWait))
	b.look("the first holds the rest back")
	b.takeExactly("its lock expires", 1)
	a.ack("too late", shareAck(0, 0, shareAccept))
	b.ack("in time", shareAck(0, 0, shareAccept))
	b.take("the rest", 500)
}

func shareStart(p *Probe) {
	a := p.shareScene(3)
	for _, reset := range []string{"latest", "by_duration:PT1H", "by_duration:P5D"} {
		s := p.shareJoin(p.shareGroup(reset, "share.auto.offset.reset", reset), a.topic)
		_, text := s.acquired(s.fetching(100, 2_000))
		p.Note(reset, text)
	}
	a.take("earliest", 3)
	p.quietly(p.DeleteBefore(a.topic, 0, 6))
	// Kafka answers the fetch that notices the deletion without records.
	p.shareAwait("records after the deleted ones", func() bool {
		_, text := a.acquired(a.fetching(100, shareShortWait))
		if text != "" {
			p.Note("after records were deleted", text)
		}
		return text != ""
	})
	a.ack("a deleted record", shareAck(0, 2, shareAccept))
	a.ack("the rest", shareAck(6, 8, shareAccept))
	p.Note("the start has followed", a.lag())

	late := p.shareJoin(p.shareGroup("grown", "share.auto.offset.reset", "latest"), a.topic)
	late.acquired(late.fetching(100, 2_000))
	p.quietly(&kmsg.CreatePartitionsRequest{TimeoutMillis: 10_000, Topics: []kmsg.CreatePartitionsRequestTopic{{Topic: a.topic, Count: 2}}})
	p.awaitLeaders(a.topic, 2)
	p.quietly(produceOf(a.topic, p.topics[a.topic], 1, -1, of("new").Bytes()))
	late.awaitPartitions(2)
	req := late.fetching(100, 2_000)
	req.Topics[0].Partitions[0].Partition = 1
	_, text := late.acquired(req)
	p.Note("a new partition", text)

	group := p.shareGroup("altered", "share.auto.offset.reset", "latest")
	p.quietly(shareAlterOf(group, a.topic, 0, 5))
	altered := p.shareStranger(group, a.topic)
	altered.awaitPartitions(2)
	req = altered.fetching(100, 2_000)
	req.Topics[0].Partitions[0].Partition = 1
	_, text = altered.acquired(req)
	p.Note("a partition beside an altered one", text)
}

func shareOffsets(p *Probe) {
	a := p.shareScene(3)
	group, topic, other, none := a.group, a.topic, p.Topic("other", 2), p.Name("none")
	a.describe("before the first fetch")
	a.take("take", 3)
	a.ack("accept the first", shareAck(0, 0, shareAccept))
	a.describe("after one acknowledgement")
	a.ack("accept the third", shareAck(2, 2, shareAccept))
	p.Every("describe", func(int16) kmsg.Request { return shareOffsetsOf(group, topic, 0) })
	p.Ask("describe all", shareOffsetsOf(group, ""))
	p.AskOf(0, "describe an unknown partition", p.latest(shareOffsetsOf(group, topic, 7)), 3*time.Second)
	p.Ask("describe an unread topic", shareOffsetsOf(group, other, 0))
	p.Ask("describe an unknown topic", shareOffsetsOf(group, none, 0))
	p.Ask("alter with members", shareAlterOf(group, topic, 0, 4))
	p.Ask("delete with members", shareDeleteOf(group, topic))
	a.leave()

	p.Ask("alter", shareAlterOf(group, topic, 0, 7))
	a.describe("altered")
	b := p.shareJoin(group, topic)
	// Kafka may deliver from its cached state once more, until an acknowledgement is fenced.
	p.shareAwait("records from the new start", func() bool {
		ranges, text := b.acquired(b.fetching(100, shareShortWait))
		if len(ranges) > 0 && ranges[0].first != 7 {
			p.quietly(b.acknowledgement(shareAck(ranges[0].first, ranges[0].last, shareAccept)))
			return false
		}
		if text != "" {
			p.Note("take from there", text)
		}
		return text != ""
	})
	b.leave()
	p.Ask("alter an unknown partition", shareAlterOf(p.Name("wrong"), topic, 7, 0))
	p.Ask("alter an unknown topic", shareAlterOf(p.Name("wrong"), none, 0, 0))
	p.Ask("alter an unread topic", shareAlterOf(group, other, 1, 0))
	p.Ask("describe both", shareOffsetsOf(group, ""))
	p.Ask("delete", shareDeleteOf(group, topic, none))
	p.Ask("delete again", shareDeleteOf(group, topic))
	p.Ask("delete nothing", shareDeleteOf(group))
	p.Ask("describe the rest", shareOffsetsOf(group, ""))
	p.Ask("delete the group", &kmsg.DeleteGroupsRequest{Groups: []string{group}})
	p.Ask("its offsets are gone", shareOffsetsOf(group, other, 1))

	classic := p.Name("classic")
	p.quietly(p.commitOf(classic, "", -1, topic, 0, 1, nil))
	for _, g := range [][2]string{{"unknown", none}, {"classic", classic}, {"empty", ""}} {
		p.Ask("describe all of a group that is "+g[0], shareOffsetsOf(g[1], ""))
		p.Ask("describe one of a group that is "+g[0], shareOffsetsOf(g[1], topic, 0))
		p.Ask("delete of a group that is "+g[0], shareDeleteOf(g[1], topic))
		p.Ask("alter of a group that is "+g[0], shareAlterOf(g[1], topic, 0, 1))
	}
}

func shareDeadLetters(p *Probe) {
	topic := p.Topic("t", 1)
	p.shareFill(topic, 1)
	for _, copies := range []string{"false", "true"} {
		letters := "dlq." + p.Name(copies)
		create := creation(letters, 1, 1)
		create.Topics[0].Configs = []kmsg.CreateTopicsRequestTopicConfig{{Name: "errors.deadletterqueue.group.enable", Value: kmsg.StringPtr("true")}}
		p.knowTopic(letters, "letters-"+copies, p.quietly(create).(*kmsg.CreateTopicsResponse).Topics[0].TopicID)
		p.awaitLeaders(letters, 1)
		s := p.shareJoin(p.shareGroup("g-"+copies, "share.delivery.count.limit", "2",
			"errors.deadletterqueue.topic.name", letters, "errors.deadletterqueue.copy.record.enable", copies), topic)
		s.take("take, copy "+copies, 3)
		s.ack("reject one, copy "+copies, shareAck(0, 2, shareReject, shareGap, shareRelease))
		p.shareAwait("first dead letter", func() bool { return len(p.shareLetters(letters)) == 1 })
		s.take("take again, copy "+copies, 3)
		s.ack("release at the limit, copy "+copies, shareAck(2, 2, shareRelease))
		p.shareAwait("end of the lag", func() bool { return s.lag() == 0 })
		p.Note("dead letters, copy "+copies, p.shareLetters(letters))
	}
}

// shareLetters are the keys, values and headers of an uncompressed topic.
func (p *Probe) shareLetters(topic string) (letters []string) {
	raw := p.quietly(p.Read(topic, 0)).(*kmsg.FetchResponse).Topics[0].Partitions[0].RecordBatches
	for len(raw) > 0 {
		var batch kmsg.RecordBatch
		if err := batch.ReadFrom(raw); err != nil {
			p.stop("a dead letter is unreadable: %v", err)
		}
		raw = raw[batch.Length+12:]
		for rest := batch.Records; len(rest) > 0; {
			var record kmsg.Record
			if err := record.ReadFrom(rest); err != nil {
				p.stop("a dead letter is unreadable: %v", err)
			}
			rest = rest[len(record.AppendTo(nil)):]
			letter := fmt.Sprintf("%q=%q", record.Key, record.Value)
			for _, header := range record.Headers {
				letter += fmt.Sprintf(" %s:%s", header.Key, header.Value)
			}
			letters = append(letters, letter)
		}
	}
	return letters
}

func shareConfigs(p *Probe) {
	for _, config := range [][2]string{
		{"errors.deadletterqueue.topic.name", "__consumer_offsets"},
		{"errors.deadletterqueue.topic.name", "no-prefix"},
		{"share.auto.offset.reset", "by_duration:P1M"},
		{"share.auto.offset.reset", "by_duration:PT-1H"},
		{"share.auto.offset.reset", "by_duration:P1DT2.5S"},
		{"share.delivery.count.limit", "11"},
		{"share.partition.max.record.locks", "4001"},
		{"share.record.lock.duration.ms", "14999"},
	} {
		configs := []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: config[0], Value: &config[1]}}
		resource := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: shareGroupResource, ResourceName: p.Name("g"), Configs: configs}
		p.Ask(config[0]+"="+config[1], &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{resource}})
	}
}
