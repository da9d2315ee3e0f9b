package main

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// A Row says how one API is asked and which ACLs that takes. playRow generates the steps.
type Row struct {
	// The least ACLs with which the request succeeds.
	needs   []Need
	request func(*Scene) kmsg.Request
	// Makes what the request needs beyond the scene's topic and group.
	prepare func(*Scene)
	// Asked by the super user after the refused requests, to show that they changed nothing.
	unchanged func(*Scene) kmsg.Request
	// The allowed answer depends on the cluster, so only its error codes are compared.
	codesOnly bool
}

// A Need is an operation on the scene's resource of a type.
type Need struct {
	op   kmsg.ACLOperation
	kind kmsg.ACLResourceType
}

func (n Need) String() string { return strings.ToLower(fmt.Sprint(n.kind, "-", n.op)) }

// A Scene has a topic with a record, and a group with an offset in it.
type Scene struct {
	*Probe
	topic, group string
	member       string
	hmac         []byte
}

// subject is the user, client or principal that a request is about.
func (s *Scene) subject() string { return s.Name("subject") }

func (s *Scene) acl(n Need) ACL {
	names := map[kmsg.ACLResourceType]string{onTopic: s.topic, onGroup: s.group, onCluster: clusterName, onUser: "User:" + s.subject()}
	return allow(n.op, n.kind, names[n.kind])
}

func (s *Scene) acls(needs []Need) []ACL {
	var acls []ACL
	for _, n := range needs {
		acls = append(acls, s.acl(n))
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
}

func init() {
	for key, row := range table {
		accessCases["table/"+key.Name()] = func(p *Probe) { playRow(p, key, row) }
	}
}

func playRow(p *Probe, key kmsg.Key, row Row) {
	s := &Scene{Probe: p, topic: p.topicWithRecord("t")}
	s.group = p.groupWithOffsets("g", s.topic)
	if row.prepare != nil {
		row.prepare(s)
	}
	withoutIdentity(s, row)
	if len(row.needs) == 0 {
		p.Codes(p.withCertificate(""), "anonymous", row.request(s))
		allowed(s, row, p.User("nobody"))
		return
	}
	refusals := denied(s, key, row)
	if row.unchanged != nil {
		p.settle()
		p.Ask("unchanged", row.unchanged(s))
	}
	codes := allowed(s, row, p.User("least", s.acls(row.needs)...))
	// ListGroups and DescribeDelegationToken leave out what is denied, without an error.
	if slices.Contains(refusals, codes) && codes != noErrors {
		p.stop("the least ACLs are answered like too few: %s", codes)
	}
	singleOperations(s, row)
}

func withoutIdentity(s *Scene, row Row) {
	s.Codes(s.beforeLogin(), "no login", row.request(s))
	wrong := s.beforeLogin()
	s.Note("wrong password", wrong.login(byPlain("admin", "wrong")).outcome)
	s.Codes(wrong, "after the wrong password", row.request(s))
}

// denied asks with too few ACLs in every way, and returns the error codes with one ACL missing.
func denied(s *Scene, key kmsg.Key, row Row) (refusals []string) {
	s.Codes(s.withCertificate(""), "anonymous", row.request(s))
	nobody, versions := s.User("nobody"), s.target.shared[key.Int16()]
	for v := versions[0]; v < versions[1]; v++ {
		req := row.request(s)
		req.SetVersion(v)
		resp, err := nobody.call(req, answerWithin)
		s.Note(fmt.Sprint("no ACL v", v), s.codes(resp, err))
		// Produce v0 to v2 are offered and end the connection.
		if err != nil {
			nobody = s.User("nobody")
		}
	}
	s.On(nobody, "no ACL", row.request(s))
	for i, need := range row.needs {
		if others := slices.Delete(slices.Clone(row.needs), i, i+1); len(others) > 0 {
			resp := s.On(s.User("without-"+need.String(), s.acls(others)...), "without "+need.String(), row.request(s))
			if resp != nil {
				refusals = append(refusals, s.codes(resp, nil))
			}
		}
		forbidden := s.acl(need)
		forbidden.PermissionType = kmsg.ACLPermissionTypeDeny
		codes := s.codesOn(s.User("denied-"+need.String(), append(s.acls(row.needs), forbidden)...), row.request(s))
		s.Note("allowed and denied "+need.String(), codes)
		refusals = append(refusals, codes)
	}
	return refusals
}

func allowed(s *Scene, row Row, c *Conn) (codes string) {
	if row.codesOnly {
		codes = s.codesOn(c, row.request(s))
		s.Note("least ACLs", codes)
	} else if resp := s.On(c, "least ACLs", row.request(s)); resp != nil {
		codes = s.codes(resp, nil)
	}
	return codes
}

// singleOperations asks as a user with one operation on one resource, for each of them. The request may have had its effect
// by now, so that an allowed one gets an error such as TOPIC_ALREADY_EXISTS.
func singleOperations(s *Scene, row Row) {
	var needs []Need
	var acls []ACL
	for _, resource := range operations {
		for _, op := range resource.ops {
			need := Need{op, resource.kind}
			needs, acls = append(needs, need), append(acls, s.acl(need).to(s.Name("only-"+need.String())))
		}
	}
	s.grant(acls...)
	answers := map[string]string{}
	for _, need := range needs {
		c := s.connect(usualSource, s.bearerOf(s.Name("only-"+need.String()), time.Hour))
		answers[need.String()] = s.codesOn(c, row.request(s))
		c.Close()
	}
	s.seen = append(s.seen, sight{name: "only", end: "answered", text: answers})
}
