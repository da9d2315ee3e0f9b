package main

import (
	"fmt"
	"math"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func init() {
	for name, protocol := range map[string]txnProtocol{"v1": txnVersion1, "v2": txnVersion2} {
		cases["transactions/log "+name] = func(p *Probe) { txnLog(p, protocol) }
		cases["transactions/end "+name] = func(p *Probe) { txnEnd(p, protocol) }
		cases["transactions/produce "+name] = func(p *Probe) { txnProduce(p, protocol) }
		cases["transactions/offsets "+name] = func(p *Probe) { txnOffsets(p, protocol) }
		cases["transactions/fencing "+name] = func(p *Probe) { txnFencing(p, protocol) }
	}
	cases["transactions/init"] = txnInit
	cases["transactions/add partitions"] = txnAddPartitions
	cases["transactions/members"] = txnMembers
	cases["transactions/timeout"] = txnTimeout
	cases["transactions/admin"] = txnAdmin
}

func txnLog(p *Probe, protocol txnProtocol) {
	topic := p.Topic("t", 1)
	a, b := p.txnStart("a", protocol, 60_000), p.txnStart("b", protocol, 60_000)
	p.Produce("plain", topic, of("p"))
	a.write("a writes", topic, 0, "a1", "a2")
	b.write("b writes", topic, 0, "b1")
	p.txnLook("both open", topic, 0)
	p.Ask("producers while open", producersOf(topic, 0))
	b.finish("b aborts", false)
	p.txnLook("a open", topic, 0)
	p.txnLook("a open, from inside", topic, 3)
	a.finish("a commits", true)
	for _, offset := range []int64{0, 4, 5} {
		p.txnLook(fmt.Sprint("ended, from ", offset), topic, offset)
	}
	first := p.Read(topic, 0)
	first.IsolationLevel, first.Topics[0].Partitions[0].PartitionMaxBytes = 1, 1
	p.Ask("a batch before the aborted one", first)
	p.Ask("producers after", producersOf(topic, 0))
}

func txnEnd(p *Probe, protocol txnProtocol) {
	topic := p.Topic("t", 1)
	t := p.txnStart("a", protocol, 60_000)
	p.AskAs("commit nothing", t.end(true))
	t.write("write", topic, 0, "a")
	p.AskAs("future epoch", t.with(t.id, t.epoch+1).end(true))
	p.AskAs("future epoch, old client", txnVersioned(t.with(t.id, t.epoch+1).end(true), 1))
	p.AskAs("other producer", t.with(t.id+1_000_000, t.epoch).end(true))
	unknown := *t
	unknown.name = p.Name("none")
	p.AskAs("unknown id", unknown.end(true))
	unknown.name = ""
	p.AskAs("empty id", unknown.end(true))
	for _, commit := range []bool{true, false} {
		before := *t
		t.finish(fmt.Sprint("end with ", commit), commit)
		p.AskAs(fmt.Sprint("repeat ", commit), before.end(commit))
		p.AskAs(fmt.Sprint("contradict ", commit), before.end(!commit))
		p.AskAs(fmt.Sprint("commit nothing after ", commit), t.end(true))
		p.Ask(fmt.Sprint("state after ", commit), t.describe())
		if protocol == txnVersion1 {
			p.AskAs(fmt.Sprint("next after ", commit), t.add(topic, 0))
		} else {
			t.write(fmt.Sprint("next after ", commit), topic, 0, "b")
			p.AskAs(fmt.Sprint("delayed ", commit), before.end(commit))
		}
	}
	t.finish("last", true)
	t.finish("abort nothing", false)
	p.Ask("state at the end", t.describe())
}

func txnProduce(p *Probe, protocol txnProtocol) {
	topic := p.Topic("t", 1)
	t := p.txnStart("a", protocol, 60_000)
	p.AskAs("not added, later sequence", t.produce(topic, 3, "a"))
	if protocol == txnVersion1 {
		p.AskAs("not added, old client", txnVersioned(t.produce(topic, 0, "a"), 10))
	}
	p.AskAs("future epoch", t.with(t.id, t.epoch+1).produce(topic, 0, "a"))
	p.AskAs("other producer", t.with(t.id+1_000_000, 0).produce(topic, 0, "a"))
	t.write("first", topic, 0, "a")
	p.AskAs("duplicate", t.produce(topic, 0, "a"))
	p.AskAs("gap", t.produce(topic, 5, "b"))
	p.Produce("outside the transaction", topic, by(t.id, t.epoch, 1, "b"))
	plain := produceOf(topic, p.topics[topic], 0, -1, of("p").Bytes())
	plain.TransactionID = &t.name
	p.Ask("plain batch with an id", plain)
	p.AskAs("unknown topic", t.produce(p.Name("none"), 0, "a"))
	before := *t
	t.finish("abort", false)
	p.AskAs("delayed", before.produce(topic, 1, "late"))
	t.write("next, sequence 1", topic, 1, "c")
	p.txnLook("end", topic, 0)
}

func (p *Probe) txnStableOffsets(step, group, topic string) {
	for _, stable := range []bool{false, true} {
		req := p.offsetsOf(group, topic, 0, 1)
		req.RequireStable = stable
		p.Ask(fmt.Sprintf("%s: stable %v", step, stable), req)
		req.Groups[0].Topics = nil
		p.Ask(fmt.Sprintf("%s: all, stable %v", step, stable), req)
	}
}

func txnOffsets(p *Probe, protocol txnProtocol) {
	topic, group := p.Topic("t", 2), p.Name("g")
	t := p.txnStart("a", protocol, 60_000)
	commit := func(step string, offset int64) {
		if protocol == txnVersion1 {
			p.AskAs(step+": add", t.addOffsets(group))
		}
		p.AskAs(step, t.commitOffset(group, topic, 0, offset))
	}
	if protocol == txnVersion1 {
		p.AskAs("not added", t.commitOffset(group, topic, 0, 1))
		p.AskAs("not added, old client", txnVersioned(t.commitOffset(group, topic, 0, 1), 3))
		p.AskAs("add with a future epoch", t.with(t.id, t.epoch+1).addOffsets(group))
	}
	p.AskAs("future epoch", t.with(t.id, t.epoch+1).commitOffset(group, topic, 0, 1))
	p.AskAs("other producer", t.with(t.id+1_000_000, 0).commitOffset(group, topic, 0, 1))
	commit("first", 5)
	p.AskAs("unknown partition", t.commitOffset(group, topic, 7, 1))
	p.AskAs("unknown topic", t.commitOffset(group, p.Name("none"), 0, 1))
	large := t.commitOffset(group, topic, 1, 1)
	large.Topics[0].Partitions[0].Metadata = kmsg.StringPtr(strings.Repeat("m", 4097))
	p.AskAs("large metadata", large)
	p.txnStableOffsets("pending", group, topic)
	before := *t
	t.finish("commit", true)
	p.AskAs("delayed", before.commitOffset(group, topic, 0, 99))
	p.txnStableOffsets("committed", group, topic)
	commit("second", 9)
	p.txnStableOffsets("pending again", group, topic)
	t.finish("abort", false)
	p.txnStableOffsets("aborted", group, topic)
	commit("third", 11)
	p.Ask("plain commit", p.commitOf(group, "", -1, topic, 0, 12, nil))
	t.finish("commit of the earlier offset", true)
	p.txnStableOffsets("overtaken", group, topic)
}

func txnMembers(p *Probe) {
	topic, group := p.Topic("t", 1), p.Name("g")
	t := p.txnStart("a", txnVersion2, 60_000)
	as := func(step, member string, generation int32) {
		for _, version := range []int16{5, 6} {
			req := t.commitOffset(group, topic, 0, 1)
			req.MemberID, req.Generation = member, generation
			p.AskAs(fmt.Sprintf("%s v%d", step, version), txnVersioned(req, version))
		}
	}
	as("unknown group", "m", 1)
	member := p.joinNew("join", "member", group, "range")
	as("while rebalancing", member, 1)
	p.Ask("sync", syncOf(group, member, 1, member))
	as("member", member, 1)
	as("no member", "", -1)
	as("old generation", member, 0)
	as("member without a generation", member, -1)
	as("unknown member", "m", 1)
	p.Ask("leave", leaveOf(group, member))
	as("member that left", member, 1)
	p.AskAs("unknown topic id", txnVersioned(t.commitOffset(group, p.Name("none"), 0, 1), 6))
	t.finish("abort", false)
}

func txnFencing(p *Probe, protocol txnProtocol) {
	topic := p.Topic("t", 1)
	old := p.txnStart("a", protocol, 60_000)
	old.write("write", topic, 0, "a")
	fresh := old.with(-1, -1)
	p.Ask("new producer", fresh.init(60_000))
	old.awaitState("CompleteAbort")
	p.Ask("state", old.describe())
	p.Ask("new producer again", fresh.init(60_000))
	p.AskAs("old produces", old.produce(topic, 1, "b"))
	p.AskAs("old adds", old.add(topic, 0))
	p.AskAs("old commits", old.end(true))
	p.AskAs("old aborts", old.end(false))
	p.Ask("old recovers", old.init(60_000))
	p.AskAs("old recovers, old client", txnVersioned(old.init(60_000), 3))
	p.txnLook("end", topic, 0)
}

func txnInit(p *Probe) {
	t := p.txnStart("a", txnVersion2, 60_000)
	fresh := t.with(-1, -1)
	for _, ms := range []int32{0, -1, 900_001, math.MaxInt32} {
		p.Ask(fmt.Sprint("timeout ", ms), fresh.init(ms))
	}
	p.Ask("new state", t.describe())
	p.Ask("recover", t.init(900_000))
	p.Ask("recover again", t.init(5000))
	p.Ask("future epoch", t.with(t.id, 9).init(5000))
	p.Ask("other producer", t.with(t.id+1_000_000, 1).init(5000))
	p.Ask("id without an epoch", t.with(t.id, -1).init(5000))
	p.Ask("state", t.describe())
	p.Every("again", func(int16) kmsg.Request { return fresh.init(60_000) })
}

func txnAddPartitions(p *Probe) {
	topic := p.Topic("t", 2)
	t := p.txnStart("a", txnVersion1, 60_000)
	p.AskAs("verify without a transaction", t.addAsBroker(true, topic, 0))
	p.AskAs("unknown topic", t.add(p.Name("none"), 0))
	p.AskAs("one unknown partition", t.add(topic, 0, 2))
	p.AskAs("internal topic", t.add("__consumer_offsets", 0))
	p.AskAs("other producer", t.with(t.id+1_000_000, 0).add(topic, 0))
	for version := range int16(4) {
		p.AskAs(fmt.Sprint("future epoch v", version), txnVersioned(t.with(t.id, 1).add(topic, 0), version))
		p.AskAs(fmt.Sprint("add v", version), txnVersioned(t.add(topic, 0), version))
	}
	p.AskAs("verify", t.addAsBroker(true, topic, 0, 1))
	p.AskAs("add as a broker", t.addAsBroker(false, topic, 1))
	p.Ask("state", t.describe())
	t.finish("commit", true)
}

func txnTimeout(p *Probe) {
	topic := p.Topic("t", 1)
	t := p.txnStart("a", txnVersion2, 1000)
	t.write("write", topic, 0, "a")
	t.awaitState("CompleteAbort")
	p.Ask("state", t.describe())
	p.AskAs("produce", t.produce(topic, 1, "b"))
	p.AskAs("commit", t.end(true))
	p.AskAs("abort", t.end(false))
	p.Ask("recover", t.init(1000))
	p.txnLook("end", topic, 0)
}

func txnAdmin(p *Probe) {
	topic := p.Topic("t", 1)
	t, idle := p.txnStart("a", txnVersion1, 60_000), p.txnStart("b", txnVersion1, 60_000)
	t.write("write", topic, 0, "a")
	describe := kmsg.NewPtrDescribeTransactionsRequest()
	describe.TransactionalIDs = []string{t.name, p.Name("none"), ""}
	if described, ok := p.Ask("describe", describe).(*kmsg.DescribeTransactionsResponse); ok {
		// A state with an error has the producer id 0, which must not get the alias of a cluster's first producer.
		const unset = -2
		for i, state := range described.TransactionStates {
			if state.ErrorCode != 0 && state.ProducerID == 0 {
				described.TransactionStates[i].ProducerID = unset
			}
		}
	}
	list := func(step string, change func(*kmsg.ListTransactionsRequest)) {
		req := kmsg.NewPtrListTransactionsRequest()
		req.TransactionalIDPattern = kmsg.StringPtr(p.Name(".*"))
		change(req)
		p.Ask("list "+step, req)
	}
	list("all", func(*kmsg.ListTransactionsRequest) {})
	list("by state", func(r *kmsg.ListTransactionsRequest) { r.StateFilters = []string{"Ongoing", "Dead", "ongoing"} })
	list("by unknown state", func(r *kmsg.ListTransactionsRequest) { r.StateFilters = []string{"Open"} })
	list("by producer", func(r *kmsg.ListTransactionsRequest) { r.ProducerIDFilters = []int64{idle.id} })
	list("by duration", func(r *kmsg.ListTransactionsRequest) { r.DurationFilterMillis = 3_600_000 })
	list("by part of the id", func(r *kmsg.ListTransactionsRequest) { r.TransactionalIDPattern = kmsg.StringPtr(p.prefix) })
	list("by a bad pattern", func(r *kmsg.ListTransactionsRequest) { r.TransactionalIDPattern = kmsg.StringPtr("(") })

	p.Ask("marker for an unknown topic", t.marker(p.Name("none"), 0, 5))
	p.Ask("marker for an unknown partition", t.marker(topic, 3, 5))
	p.Ask("abort by marker", t.with(t.id, 2).marker(topic, 0, 5))
	p.Ask("marker with an old epoch", t.marker(topic, 0, 5))
	p.Ask("marker of an old coordinator", t.with(t.id, 2).marker(topic, 0, 4))
	p.txnLook("end", topic, 0)
}
