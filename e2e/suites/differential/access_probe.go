package main

import (
	"fmt"
	"maps"
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Users, their ACLs and their connections, as the cases about access need them. A probe's own requests are the super user's.

const (
	onTopic       = kmsg.ACLResourceTypeTopic
	onGroup       = kmsg.ACLResourceTypeGroup
	onCluster     = kmsg.ACLResourceTypeCluster
	onTransaction = kmsg.ACLResourceTypeTransactionalId
	onToken       = kmsg.ACLResourceTypeDelegationToken
	onUser        = kmsg.ACLResourceTypeUser

	opAll             = kmsg.ACLOperationAll
	opRead            = kmsg.ACLOperationRead
	opWrite           = kmsg.ACLOperationWrite
	opCreate          = kmsg.ACLOperationCreate
	opDelete          = kmsg.ACLOperationDelete
	opAlter           = kmsg.ACLOperationAlter
	opDescribe        = kmsg.ACLOperationDescribe
	opClusterAction   = kmsg.ACLOperationClusterAction
	opDescribeConfigs = kmsg.ACLOperationDescribeConfigs
	opAlterConfigs    = kmsg.ACLOperationAlterConfigs
	opIdempotentWrite = kmsg.ACLOperationIdempotentWrite
	opCreateTokens    = kmsg.ACLOperationCreateTokens
	opDescribeTokens  = kmsg.ACLOperationDescribeTokens

	clusterName = "kafka-cluster"
)

// An ACL has no principal until a user is made with it.
type ACL kmsg.CreateACLsRequestCreation

func allow(op kmsg.ACLOperation, kind kmsg.ACLResourceType, name string) ACL {
	return ACL{
		ResourceType: kind, ResourceName: name, ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral,
		Host: "*", Operation: op, PermissionType: kmsg.ACLPermissionTypeAllow,
	}
}

func deny(op kmsg.ACLOperation, kind kmsg.ACLResourceType, name string) ACL {
	acl := allow(op, kind, name)
	acl.PermissionType = kmsg.ACLPermissionTypeDeny
	return acl
}

func (a ACL) prefixed() ACL {
	a.ResourcePatternType = kmsg.ACLResourcePatternTypePrefixed
	return a
}

func (a ACL) from(host string) ACL {
	a.Host = host
	return a
}

func (a ACL) to(user string) ACL {
	a.Principal = "User:" + user
	return a
}

func (a ACL) filter() *kmsg.DescribeACLsRequest {
	return &kmsg.DescribeACLsRequest{
		ResourceType: a.ResourceType, ResourceName: &a.ResourceName, ResourcePatternType: a.ResourcePatternType,
		Principal: &a.Principal, Host: &a.Host, Operation: a.Operation, PermissionType: a.PermissionType,
	}
}

func creationOf(acls ...ACL) *kmsg.CreateACLsRequest {
	req := kmsg.NewPtrCreateACLsRequest()
	for _, acl := range acls {
		req.Creations = append(req.Creations, kmsg.CreateACLsRequestCreation(acl))
	}
	return req
}

func deletionOf(filters ...*kmsg.DescribeACLsRequest) *kmsg.DeleteACLsRequest {
	req := kmsg.NewPtrDeleteACLsRequest()
	for _, f := range filters {
		req.Filters = append(req.Filters, kmsg.DeleteACLsRequestFilter{
			ResourceType: f.ResourceType, ResourceName: f.ResourceName, ResourcePatternType: f.ResourcePatternType,
			Principal: f.Principal, Host: f.Host, Operation: f.Operation, PermissionType: f.PermissionType,
		})
	}
	return req
}

// await polls until something holds: Kafka answers a change before its broker has applied it.
func (p *Probe) await(what string, holds func() bool) {
	for end := time.Now().Add(time.Minute); !holds(); time.Sleep(5 * time.Millisecond) {
		if time.Now().After(end) {
			p.stop("waited in vain for %s", what)
		}
	}
}

// prepare sends a request that must succeed, without writing it down.
func (p *Probe) prepare(req kmsg.Request) kmsg.Response {
	resp := p.quietly(req)
	if codes := p.codes(resp, nil); codes != noErrors {
		p.stop("%s to prepare the case: %s", kmsg.NameForKey(req.Key()), codes)
	}
	return resp
}

// applied waits until the broker has applied all earlier changes. Kafka shows a topic before it applies the credentials and
// tokens that came in the same batch of metadata, so it takes two topics.
func (p *Probe) applied() {
	p.settle()
	p.settle()
}

func (p *Probe) grant(acls ...ACL) {
	if len(acls) == 0 {
		return
	}
	p.prepare(creationOf(acls...))
	for _, acl := range acls {
		p.await("an ACL", func() bool { return len(p.quietly(acl.filter()).(*kmsg.DescribeACLsResponse).Resources) > 0 })
	}
}

func (p *Probe) open(address, source, certificate string) *Conn {
	c, err := p.target.credentials.dial(address, source, certificate)
	if err != nil {
		p.stop("cannot connect: %v", err)
	}
	p.opened = append(p.opened, c)
	return c
}

// beforeLogin opens a connection to the SASL listener from an address of its own.
func (p *Probe) beforeLogin() *Conn { return p.open(p.target.addresses[0], unusedSource(), "") }

// withCertificate opens a connection to the SSL listener. Without a name it presents no certificate.
func (p *Probe) withCertificate(name string) *Conn {
	sasl := netip.MustParseAddrPort(p.target.addresses[0])
	return p.open(netip.AddrPortFrom(sasl.Addr(), sasl.Port()+1).String(), unusedSource(), name)
}

// bearerOf logs in any name without a stored user.
func (p *Probe) bearerOf(user string, life time.Duration) Mechanism {
	return bearer(p.target.credentials.sign(tokenOf(user, life)))
}

func (p *Probe) connect(source string, m Mechanism) *Conn {
	c := p.open(p.target.addresses[0], source, "")
	if login := c.login(m); login.outcome != loggedIn {
		p.stop("a login with %s: %s", m.name, login.outcome)
	}
	return c
}

// User gives a user of this case the ACLs and logs it in.
func (p *Probe) User(base string, acls ...ACL) *Conn {
	var own []ACL
	for _, acl := range acls {
		own = append(own, acl.to(p.Name(base)))
	}
	p.grant(own...)
	return p.connect(usualSource, p.bearerOf(p.Name(base), time.Hour))
}

// On sends req in its latest version on a connection and writes the answer down.
func (p *Probe) On(c *Conn, step string, req kmsg.Request) kmsg.Response {
	return p.OnAs(c, step, p.latest(req))
}

// OnAs does so in the version that req has.
func (p *Probe) OnAs(c *Conn, step string, req kmsg.Request) kmsg.Response {
	resp, err := c.call(req, answerWithin)
	if found, ok := resp.(*kmsg.FindCoordinatorResponse); ok && found.Version >= 4 {
		found.NodeID, found.Port = -1, -1
	}
	p.seen = append(p.seen, sight{name: step, end: end(err), resp: resp})
	return resp
}

// Codes writes down only the error codes, for answers whose other fields depend on the cluster.
func (p *Probe) Codes(c *Conn, step string, req kmsg.Request) { p.Note(step, p.codesOn(c, req)) }

func (p *Probe) codesOn(c *Conn, req kmsg.Request) string {
	return p.codes(c.call(p.latest(req), answerWithin))
}

// answerOn returns the answer without writing it down.
func (p *Probe) answerOn(c *Conn, req kmsg.Request) kmsg.Response {
	resp, err := c.call(p.latest(req), answerWithin)
	if err != nil {
		p.stop("%s was not answered: %v", kmsg.NameForKey(req.Key()), err)
	}
	return resp
}

const noErrors = "ok"

// codes lists the distinct error codes of an answer.
func (p *Probe) codes(resp kmsg.Response, err error) string {
	if err != nil {
		return end(err)
	}
	fields, codes := map[string]string{}, map[string]bool{}
	p.render(reflect.ValueOf(resp).Elem(), "", fields)
	for path, value := range fields {
		if (path == "ErrorCode" || strings.HasSuffix(path, ".ErrorCode")) && value != "0" {
			codes[value] = true
		}
	}
	if len(codes) == 0 {
		return noErrors
	}
	return "error " + strings.Join(slices.Sorted(maps.Keys(codes)), " ")
}

// Own writes down those of the names that belong to this case, in order. Other cases run at the same time.
func (p *Probe) Own(step string, code int16, names []string) {
	names = slices.DeleteFunc(names, func(name string) bool { return !strings.Contains(name, p.prefix) })
	slices.Sort(names)
	p.Note(step, fmt.Sprint(code, " ", names))
}

// recordTime is fixed, so that a recorded batch has the same bytes in every run.
const recordTime = 1_700_000_000_000

func oneRecord() []byte {
	batch := of("a")
	batch.At = recordTime
	return batch.Bytes()
}

// topicWithRecord makes a topic with one partition and one record.
func (p *Probe) topicWithRecord(base string) string {
	topic := p.Topic(base, 1, "retention.ms", "-1")
	p.prepare(p.writeTo(topic))
	return topic
}

// groupWithOffsets makes a group without members.
func (p *Probe) groupWithOffsets(base string, topics ...string) string {
	for _, topic := range topics {
		p.prepare(p.commitOf(p.Name(base), "", -1, topic, 0, 1, nil))
	}
	return p.Name(base)
}

func (p *Probe) writeTo(topics ...string) *kmsg.ProduceRequest {
	req := produceOf(topics[0], p.topics[topics[0]], 0, -1, oneRecord())
	if len(topics) > 1 {
		req.Topics = append(req.Topics, p.writeTo(topics[1:]...).Topics...)
	}
	return req
}

func metadataOf(topics ...string) *kmsg.MetadataRequest {
	req := kmsg.NewPtrMetadataRequest()
	for _, topic := range topics {
		req.Topics = append(req.Topics, kmsg.MetadataRequestTopic{Topic: &topic})
	}
	return req
}

// InAnyOrder writes an answer down without the order of its lists: Kafka moves what it denies to the front or to the end.
func (p *Probe) InAnyOrder(c *Conn, req kmsg.Request) {
	resp, err := c.call(req, answerWithin)
	fields := map[string]string{}
	if err == nil {
		p.render(reflect.ValueOf(resp).Elem(), "", fields)
	}
	for path, value := range fields {
		if list, isList := strings.CutPrefix(value, "["); isList {
			fields[path] = fmt.Sprint(slices.Sorted(strings.FieldsSeq(strings.TrimSuffix(list, "]"))))
		}
	}
	if _, found := resp.(*kmsg.FindCoordinatorResponse); found {
		delete(fields, "NodeID")
	}
	step := fmt.Sprint(kmsg.NameForKey(req.Key()), " v", req.GetVersion())
	p.seen = append(p.seen, sight{name: step, end: end(err), text: fields})
}
