package main

import (
	"crypto/rand"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Neither side lists the telemetry APIs (KIP-714), and both answer them. Their only version is 0.

func init() {
	cases["telemetry/subscriptions"] = func(p *Probe) {
		first := p.subscribe("without an id", [16]byte{})
		p.subscribe("again at once", first.ClientInstanceID)
		own := newInstanceID()
		p.Note("own id is kept", p.subscribe("with an own id", own).ClientInstanceID == own)
	}
	cases["telemetry/pushes"] = func(p *Probe) {
		for _, c := range []struct {
			name  string
			spoil func(*kmsg.PushTelemetryRequest)
		}{
			{"valid", func(*kmsg.PushTelemetryRequest) {}},
			{"with metrics", func(r *kmsg.PushTelemetryRequest) { r.Metrics = make([]byte, 1<<20) }},
			{"too large", func(r *kmsg.PushTelemetryRequest) { r.Metrics = make([]byte, 1<<20+1) }},
			{"another subscription", func(r *kmsg.PushTelemetryRequest) { r.SubscriptionID++ }},
			{"zstd", func(r *kmsg.PushTelemetryRequest) { r.CompressionType = 4 }},
			{"unknown compression", func(r *kmsg.PushTelemetryRequest) { r.CompressionType = 5 }},
			{"terminating", func(r *kmsg.PushTelemetryRequest) { r.Terminating = true }},
			{"no id", func(r *kmsg.PushTelemetryRequest) { r.ClientInstanceID = [16]byte{} }},
			{"reserved id", func(r *kmsg.PushTelemetryRequest) { r.ClientInstanceID = [16]byte{15: 1} }},
			{"unknown id", func(r *kmsg.PushTelemetryRequest) { r.ClientInstanceID = newInstanceID() }},
		} {
			given := p.quietlyAs(kmsg.NewPtrGetTelemetrySubscriptionsRequest()).(*kmsg.GetTelemetrySubscriptionsResponse)
			valid := kmsg.PushTelemetryRequest{ClientInstanceID: given.ClientInstanceID, SubscriptionID: given.SubscriptionID}
			spoiled, last := valid, valid
			c.spoil(&spoiled)
			last.Terminating = true
			p.AskAs(c.name, &spoiled)
			p.subscribe(c.name+", then a subscription", given.ClientInstanceID)
			p.AskAs(c.name+", then a push", &valid)
			for n := range 2 {
				p.AskAs(fmt.Sprint(c.name, ", then last push ", n), &last)
			}
		}
	}
	accessCases["decisions/telemetry"] = func(p *Probe) {
		for _, req := range []kmsg.Request{kmsg.NewPtrGetTelemetrySubscriptionsRequest(), kmsg.NewPtrPushTelemetryRequest()} {
			name := kmsg.NameForKey(req.Key())
			p.Note(name+" without a login", p.codes(p.beforeLogin().call(req, answerWithin)))
			p.Note(name+" without an ACL", p.codes(p.User("nobody").call(req, answerWithin)))
		}
	}
}

func newInstanceID() (id [16]byte) {
	rand.Read(id[:])
	return id
}

// subscribe writes the answer down without the subscription's id, which each broker chooses.
func (p *Probe) subscribe(step string, instance [16]byte) *kmsg.GetTelemetrySubscriptionsResponse {
	resp := p.quietlyAs(&kmsg.GetTelemetrySubscriptionsRequest{ClientInstanceID: instance}).(*kmsg.GetTelemetrySubscriptionsResponse)
	resp.SubscriptionID = 0
	p.seen = append(p.seen, sight{name: step, end: end(nil), resp: resp})
	return resp
}
