package main

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// A Row says how one API is asked and which ACLs that takes. playRow generates the steps.
type Row struct {
	// The least ACLs with which the request succeeds.
	needs   []Need
	request func(*Fixture) kmsg.Request
	// Makes what the request needs beyond the fixture's topic and group.
	prepare func(*Fixture)
	// Asked by the super user after the refused requests, to show that they changed nothing.
	unchanged func(*Fixture) kmsg.Request
	// The allowed answer depends on the cluster, so only its error codes are compared.
	codesOnly bool
	// The lowest and the highest version to ask in. Without them, all.
	versions [2]int16
	// Waits for what the allowed request has started, before it is sent again.
	finish func(*Fixture)
}

// A Need is an operation on the fixture's resource of a type.
type Need struct {
	op   kmsg.ACLOperation
	kind kmsg.ACLResourceType
}

func (n Need) String() string { return strings.ToLower(fmt.Sprint(n.kind, "-", n.op)) }

// A Fixture has a topic with a record, and a group with an offset in it.
type Fixture struct {
	*Probe
	topic, group string
	member       string
	hmac         []byte
	producer     int64
	epoch        int16
}

// subject is the user, client or principal that a request is about.
func (f *Fixture) subject() string { return f.Name("subject") }

func (f *Fixture) acl(n Need) ACL {
	names := map[kmsg.ACLResourceType]string{
		onTopic: f.topic, onGroup: f.group, onCluster: clusterName, onUser: "User:" + f.subject(), onTransaction: f.transaction(),
	}
	return allow(n.op, n.kind, names[n.kind])
}

func (f *Fixture) acls(needs []Need) []ACL {
	var acls []ACL
	for _, n := range needs {
		acls = append(acls, f.acl(n))
	}
	return acls
}

// operations are those that Kafka checks on each type of resource.
var operations = []struct {
	kind kmsg.ACLResourceType
	ops  []kmsg.ACLOperation
}{
	{onTopic, []kmsg.ACLOperation{opRead, opWrite, opCreate, opDelete, opAlter, opDescribe, opDescribeConfigs, opAlterConfigs}},
	{onGroup, []kmsg.ACLOperation{opRead, opDelete, opDescribe, opDescribeConfigs, opAlterConfigs}},
	{onCluster, []kmsg.ACLOperation{opCreate, opDelete, opAlter, opDescribe, opClusterAction, opDescribeConfigs, opAlterConfigs, opIdempotentWrite}},
	{onTransaction, []kmsg.ACLOperation{opWrite, opDescribe}},
}

func init() {
	for key, row := range table {
		accessCases["table/"+key.Name()] = func(p *Probe) { playRow(p, key, row) }
	}
	for _, v := range variants {
		accessCases["table/"+v.key.Name()+"-"+strings.ReplaceAll(v.name, " ", "-")] = func(p *Probe) { playRow(p, v.key, v.row) }
	}
}

func playRow(p *Probe, key kmsg.Key, row Row) {
	if row.versions != [2]int16{} {
		narrowed := *p.target
		narrowed.shared = maps.Clone(narrowed.shared)
		narrowed.shared[key.Int16()] = row.versions
		p.target = &narrowed
	}
	f := &Fixture{Probe: p, topic: p.topicWithRecord("t")}
	f.group = p.groupWithOffsets("g", f.topic)
	if row.prepare != nil {
		row.prepare(f)
	}
	withoutIdentity(f, row)
	if len(row.needs) == 0 {
		p.Codes(p.withCertificate(""), "anonymous", row.request(f))
		allowed(f, row, p.User("nobody"))
		return
	}
	refusals := denied(f, key, row)
	if row.unchanged != nil {
		p.settle()
		p.Ask("unchanged", row.unchanged(f))
	}
	codes := allowed(f, row, p.User("least", f.acls(row.needs)...))
	// ListGroups and DescribeDelegationToken leave out what is denied, without an error.
	if slices.Contains(refusals, codes) && codes != noErrors {
		p.stop("the least ACLs are answered like too few: %s", codes)
	}
	if row.finish != nil {
		row.finish(f)
	}
	singleOperations(f, row)
}

func withoutIdentity(f *Fixture, row Row) {
	f.Codes(f.beforeLogin(), "no login", row.request(f))
	wrong := f.beforeLogin()
	f.Note("wrong password", wrong.login(byPlain("admin", "wrong")).outcome)
	f.Codes(wrong, "after the wrong password", row.request(f))
}

// denied asks with too few ACLs in every way, and returns the error codes with one ACL missing.
func denied(f *Fixture, key kmsg.Key, row Row) (refusals []string) {
	f.Codes(f.withCertificate(""), "anonymous", row.request(f))
	nobody, versions := f.User("nobody"), f.target.shared[key.Int16()]
	for v := versions[0]; v < versions[1]; v++ {
		req := row.request(f)
		req.SetVersion(v)
		resp, err := nobody.call(req, answerWithin)
		f.Note(fmt.Sprint("no ACL v", v), f.codes(resp, err))
		// Produce v0 to v2 are offered and end the connection.
		if err != nil {
			nobody = f.User("nobody")
		}
	}
	f.On(nobody, "no ACL", row.request(f))
	for i, need := range row.needs {
		if others := slices.Delete(slices.Clone(row.needs), i, i+1); len(others) > 0 {
			resp := f.On(f.User("without-"+need.String(), f.acls(others)...), "without "+need.String(), row.request(f))
			if resp != nil {
				refusals = append(refusals, f.codes(resp, nil))
			}
		}
		forbidden := f.acl(need)
		forbidden.PermissionType = kmsg.ACLPermissionTypeDeny
		codes := f.codesOn(f.User("denied-"+need.String(), append(f.acls(row.needs), forbidden)...), row.request(f))
		f.Note("allowed and denied "+need.String(), codes)
		refusals = append(refusals, codes)
	}
	return refusals
}

func allowed(f *Fixture, row Row, c *Conn) (codes string) {
	if row.codesOnly {
		codes = f.codesOn(c, row.request(f))
		f.Note("least ACLs", codes)
	} else if resp := f.On(c, "least ACLs", row.request(f)); resp != nil {
		codes = f.codes(resp, nil)
	}
	return codes
}

// singleOperations asks as a user with one operation on one resource, for each of them. The request may have had its effect
// by now, so that an allowed one gets an error such as TOPIC_ALREADY_EXISTS.
func singleOperations(f *Fixture, row Row) {
	var needs []Need
	var acls []ACL
	for _, resource := range operations {
		if resource.kind == onTransaction && f.producers[f.producer] == "" {
			continue
		}
		for _, op := range resource.ops {
			need := Need{op, resource.kind}
			needs, acls = append(needs, need), append(acls, f.acl(need).to(f.Name("only-"+need.String())))
		}
	}
	f.grant(acls...)
	answers := map[string]string{}
	for _, need := range needs {
		c := f.connect(usualSource, f.bearerOf(f.Name("only-"+need.String()), time.Hour))
		answers[need.String()] = f.codesOn(c, row.request(f))
		c.Close()
	}
	f.seen = append(f.seen, sight{name: "only", end: "answered", text: answers})
}
