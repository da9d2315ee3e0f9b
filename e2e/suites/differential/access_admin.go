package main

import (
	"encoding/base64"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Cases about the APIs that keep ACLs, SCRAM credentials and delegation tokens.

func init() {
	accessCases["acls/create"] = createACLs
	accessCases["acls/filters"] = aclFilters
	accessCases["scram/credentials"] = scramCredentials
	accessCases["scram/errors"] = scramErrors
	accessCases["tokens/create"] = createTokens
	accessCases["tokens/describe"] = describeTokens
	accessCases["tokens/life"] = tokenLife
}

func aclText(kind kmsg.ACLResourceType, pattern kmsg.ACLResourcePatternType, name, principal, host string, op kmsg.ACLOperation, permission kmsg.ACLPermissionType) string {
	return fmt.Sprintf("%s/%s/%s/%s/%s/%s/%s", kind, pattern, name, principal, host, op, permission)
}

// ACLs writes down the ACLs of this case that a filter finds.
func (p *Probe) ACLs(step string, filter *kmsg.DescribeACLsRequest) {
	resp, err := p.call(0, p.latest(filter), answerWithin)
	if err != nil {
		p.Note(step, end(err))
		return
	}
	var found []string
	for _, r := range resp.(*kmsg.DescribeACLsResponse).Resources {
		for _, a := range r.ACLs {
			found = append(found, aclText(r.ResourceType, r.ResourcePatternType, r.ResourceName, a.Principal, a.Host, a.Operation, a.PermissionType))
		}
	}
	p.Own(step, resp.(*kmsg.DescribeACLsResponse).ErrorCode, found)
}

// anyACL is a filter that matches every ACL, but for what a case changes.
func anyACL(change func(*kmsg.DescribeACLsRequest)) *kmsg.DescribeACLsRequest {
	filter := &kmsg.DescribeACLsRequest{ResourceType: 1, ResourcePatternType: 1, Operation: 1, PermissionType: 1}
	change(filter)
	return filter
}

func createACLs(p *Probe) {
	good := allow(opRead, onTopic, p.Name("t")).to(p.Name("user"))
	p.Every("good", func(int16) kmsg.Request { return creationOf(good) })
	p.Ask("twice", creationOf(good, good))
	p.Ask("none", creationOf())
	for _, c := range []struct {
		step   string
		change func(*ACL)
	}{
		{"any type", func(a *ACL) { a.ResourceType = 1 }},
		{"unknown type", func(a *ACL) { a.ResourceType = 99 }},
		{"any pattern", func(a *ACL) { a.ResourcePatternType = 1 }},
		{"matching pattern", func(a *ACL) { a.ResourcePatternType = 2 }},
		{"any operation", func(a *ACL) { a.Operation = 1 }},
		{"unknown operation", func(a *ACL) { a.Operation = 99 }},
		{"any permission", func(a *ACL) { a.PermissionType = 1 }},
		{"no name", func(a *ACL) { a.ResourceName = "" }},
		{"another cluster", func(a *ACL) { a.ResourceType = onCluster }},
		{"principal without a type", func(a *ACL) { a.Principal = p.Name("user") }},
		{"no principal", func(a *ACL) { a.Principal = "" }},
		{"no host", func(a *ACL) { a.Host = "" }},
		{"bad range of hosts", func(a *ACL) { a.Host = "127.0.0.0/99" }},
		{"operation of another type", func(a *ACL) { a.Operation = opClusterAction }},
		{"transactional id", func(a *ACL) { a.ResourceType = onTransaction }},
	} {
		acl := good
		c.change(&acl)
		p.Note(c.step, p.codes(p.call(0, p.latest(creationOf(acl)), answerWithin)))
	}
	nameless := good
	nameless.ResourceName = ""
	p.Ask("a bad one and a good one", creationOf(nameless, deny(opWrite, onTopic, p.Name("t")).to(p.Name("user"))))
	p.applied()
	p.ACLs("stored", anyACL(func(*kmsg.DescribeACLsRequest) {}))
}

func aclFilters(p *Probe) {
	type filter = kmsg.DescribeACLsRequest
	a, b, topic := p.Name("a"), p.Name("b"), p.Name("topic")
	p.grant(
		allow(opRead, onTopic, topic).to(a), allow(opAll, onTopic, p.Name("to")).prefixed().to(a), allow(opWrite, onTopic, "*").to(a),
		deny(opRead, onTopic, topic).from("127.0.0.9").to(b), allow(opRead, onGroup, topic).to(b),
	)
	for _, c := range []struct {
		step   string
		change func(*filter)
	}{
		{"all", func(*filter) {}},
		{"type", func(f *filter) { f.ResourceType = onGroup }},
		{"name", func(f *filter) { f.ResourceName = &topic }},
		{"empty name", func(f *filter) { f.ResourceName = kmsg.StringPtr("") }},
		{"literal", func(f *filter) { f.ResourcePatternType = 3 }},
		{"prefixed", func(f *filter) { f.ResourcePatternType = 4 }},
		{"match", func(f *filter) { f.ResourceType, f.ResourceName, f.ResourcePatternType = onTopic, &topic, 2 }},
		{"match without a name", func(f *filter) { f.ResourcePatternType = 2 }},
		{"wildcard name", func(f *filter) { f.ResourceName = kmsg.StringPtr("*") }},
		{"principal", func(f *filter) { f.Principal = kmsg.StringPtr("User:" + b) }},
		{"wildcard principal", func(f *filter) { f.Principal = kmsg.StringPtr("User:*") }},
		{"host", func(f *filter) { f.Host = kmsg.StringPtr("127.0.0.9") }},
		{"operation", func(f *filter) { f.Operation = opRead }},
		{"operation all", func(f *filter) { f.Operation = opAll }},
		{"permission", func(f *filter) { f.PermissionType = 2 }},
		{"unknown type", func(f *filter) { f.ResourceType = 0 }},
		{"unknown operation", func(f *filter) { f.Operation = 99 }},
	} {
		p.ACLs("describe "+c.step, anyACL(c.change))
	}
	ofUser := func(user string, change func(*filter)) *filter {
		f := anyACL(change)
		f.Principal = kmsg.StringPtr("User:" + user)
		return f
	}
	remove := func(step string, filters ...*filter) {
		for i, result := range p.quietly(deletionOf(filters...)).(*kmsg.DeleteACLsResponse).Results {
			var removed []string
			for _, m := range result.MatchingACLs {
				removed = append(removed, aclText(m.ResourceType, m.ResourcePatternType, m.ResourceName, m.Principal, m.Host, m.Operation, m.PermissionType))
			}
			p.Own(fmt.Sprint("delete ", step, " ", i), result.ErrorCode, removed)
		}
	}
	remove("nothing", ofUser(p.Name("nobody"), func(*filter) {}))
	remove("overlapping", ofUser(b, func(f *filter) { f.ResourceType = onGroup }), ofUser(b, func(f *filter) { f.PermissionType = 3 }))
	remove("match", ofUser(a, func(f *filter) { f.ResourceName, f.ResourcePatternType = kmsg.StringPtr(p.Name("toad")), 2 }))
	p.Note("delete unknown operation", p.codes(p.call(0, p.latest(deletionOf(ofUser(a, func(f *filter) { f.Operation = 0 }))), answerWithin)))
	p.applied()
	p.ACLs("left", anyACL(func(*filter) {}))
}

func scramRemovalOf(user string, mechanism int8) *kmsg.AlterUserSCRAMCredentialsRequest {
	return &kmsg.AlterUserSCRAMCredentialsRequest{Deletions: []kmsg.AlterUserSCRAMCredentialsRequestDeletion{{Name: user, Mechanism: mechanism}}}
}

func scramCredentials(p *Probe) {
	user := p.Name("user")
	identity := p.identityCheckFor(user)
	change := func(step string, req kmsg.Request) {
		p.Ask(step, req)
		p.applied()
		p.Ask("described after "+step, scramOf(user))
	}
	change("create", upsertionOf(user, "first", scram256))
	change("second mechanism", upsertionOf(user, "other", scram512))
	identity.Login("each mechanism has its password", scram(scram512, user, "other"))
	identity.Login("password of the other mechanism", scram(scram512, user, "first"))
	change("replace", upsertionOf(user, "second", scram256))
	identity.Login("old password", scram(scram256, user, "first"))
	identity.Login("new password", scram(scram256, user, "second"))
	all := p.quietly(scramOf()).(*kmsg.DescribeUserSCRAMCredentialsResponse)
	var users []string
	for _, result := range all.Results {
		users = append(users, result.User)
	}
	p.Own("all users", all.ErrorCode, users)
	p.Ask("known, unknown and twice", scramOf(user, p.Name("nobody"), p.Name("twice"), p.Name("twice")))
	change("delete one", scramRemovalOf(user, scram256.number))
	identity.Login("deleted mechanism", scram(scram256, user, "second"))
	identity.Login("remaining mechanism", scram(scram512, user, "other"))
	change("delete again", scramRemovalOf(user, scram256.number))
	change("delete the last", scramRemovalOf(user, scram512.number))
	identity.Login("deleted user", scram(scram512, user, "other"))
}

func scramErrors(p *Probe) {
	type request = kmsg.AlterUserSCRAMCredentialsRequest
	for i, c := range []struct {
		step   string
		change func(r *request, user string)
	}{
		{"4095 iterations", func(r *request, _ string) { r.Upsertions[0].Iterations = 4095 }},
		{"16384 iterations", func(r *request, _ string) { r.Upsertions[0].Iterations = 16384 }},
		{"16385 iterations", func(r *request, _ string) { r.Upsertions[0].Iterations = 16385 }},
		{"-1 iterations", func(r *request, _ string) { r.Upsertions[0].Iterations = -1 }},
		{"mechanism 0", func(r *request, _ string) { r.Upsertions[0].Mechanism = 0 }},
		{"mechanism 9", func(r *request, _ string) { r.Upsertions[0].Mechanism = 9 }},
		{"no name", func(r *request, _ string) { r.Upsertions[0].Name = "" }},
		{"twice", func(r *request, _ string) { r.Upsertions = append(r.Upsertions, r.Upsertions[0]) }},
		{"both mechanisms", func(r *request, user string) {
			r.Upsertions = append(r.Upsertions, upsertionOf(user, "secret", scram512).Upsertions...)
		}},
		{"beside a bad user", func(r *request, user string) {
			r.Upsertions = append(r.Upsertions, upsertionOf(user+"-bad", "secret", scram512).Upsertions...)
			r.Upsertions[1].Iterations = 1
		}},
		{"delete with mechanism 9", func(r *request, user string) { *r = *scramRemovalOf(user, 9) }},
		{"delete without a name", func(r *request, _ string) { *r = *scramRemovalOf("", 1) }},
		{"nothing", func(r *request, _ string) { r.Upsertions = nil }},
	} {
		user := p.Name(fmt.Sprint("user", i))
		req := upsertionOf(user, "secret", scram256)
		c.change(req, user)
		p.Ask(c.step, req)
	}
	user := p.Name("stored")
	p.scramUser(user, "secret", scram256)
	both := upsertionOf(user, "secret", scram256)
	both.Deletions = scramRemovalOf(user, scram256.number).Deletions
	p.Ask("deleted and set", both)
}

// NewToken asks for a delegation token and writes down what does not depend on the clock or on chance.
func (p *Probe) NewToken(c *Conn, step string, req *kmsg.CreateDelegationTokenRequest) *kmsg.CreateDelegationTokenResponse {
	t := p.answerOn(c, req).(*kmsg.CreateDelegationTokenResponse)
	if t.ErrorCode != 0 {
		p.Note(step, fmt.Sprintf("error %d, HMAC of %d bytes", t.ErrorCode, len(t.HMAC)))
		return t
	}
	p.Note(step, fmt.Sprintf("of %s:%s for %s:%s, issued %s, expires in %s, at most %s, HMAC of %d bytes",
		t.PrincipalType, t.PrincipalName, t.TokenRequesterPrincipalType, t.TokenRequesterPrincipalName, clock(uint64(t.IssueTimestamp)),
		roughly(t.ExpiryTimestamp-t.IssueTimestamp), roughly(t.MaxTimestamp-t.IssueTimestamp), len(t.HMAC)))
	return t
}

func byToken(kind scramKind, t *kmsg.CreateDelegationTokenResponse) Mechanism {
	return scramLogin{kind: kind, user: t.TokenID, password: base64.StdEncoding.EncodeToString(t.HMAC), extensions: ",tokenauth=true"}.mechanism()
}

func createTokens(p *Probe) {
	owner := p.User("owner")
	p.Every("versions of a bad renewer", func(int16) kmsg.Request {
		req := tokenFor("", "renewer")
		req.Renewers[0].PrincipalType = "Group"
		return req
	})
	p.NewToken(owner, "own", tokenFor(""))
	p.NewToken(owner, "own by name", tokenFor(p.Name("owner")))
	for _, life := range []time.Duration{0, time.Hour, 48 * time.Hour, 1000 * time.Hour} {
		req := tokenFor("")
		req.MaxLifetimeMillis = life.Milliseconds()
		p.NewToken(owner, fmt.Sprint("life of ", life), req)
	}
	p.NewToken(owner, "for another user", tokenFor(p.Name("other")))
	p.NewToken(p.User("agent", allow(opCreateTokens, onUser, "User:"+p.Name("other"))), "for another user with the ACL", tokenFor(p.Name("other")))
	p.NewToken(p.withCertificate(""), "anonymous", tokenFor(""))
}

func describeTokens(p *Probe) {
	owner, agent := p.User("owner"), p.User("agent", allow(opCreateTokens, onUser, "User:"+p.Name("owner")))
	own := p.NewToken(owner, "own", tokenFor("", p.Name("renewer")))
	given := p.NewToken(agent, "given", tokenFor(p.Name("owner")))
	names := map[string]string{own.TokenID: "own", given.TokenID: "given"}
	p.applied()
	describe := func(c *Conn, step string, req *kmsg.DescribeDelegationTokenRequest) {
		resp := p.answerOn(c, req).(*kmsg.DescribeDelegationTokenResponse)
		var found []string
		for _, t := range resp.TokenDetails {
			found = append(found, fmt.Sprintf("%s/%s/%s/%d-renewers/%d-bytes", names[t.TokenID], t.PrincipalName, t.TokenRequesterPrincipalName, len(t.Renewers), len(t.HMAC)))
		}
		p.Own(step, resp.ErrorCode, found)
	}
	describe(owner, "owner", tokensOf())
	describe(agent, "requester", tokensOf())
	describe(p.User("renewer"), "renewer", tokensOf())
	describe(p.User("stranger"), "stranger", tokensOf(p.Name("owner")))
	describe(p.User("by-token", allow(opDescribe, onToken, own.TokenID)), "ACL on the token", tokensOf())
	describe(p.User("by-user", allow(opDescribeTokens, onUser, "User:"+p.Name("owner"))), "ACL on the owner", tokensOf())
	describe(p.User("by-cluster", allow(opAll, onCluster, clusterName)), "ACL on the cluster", tokensOf())
	describe(owner, "filter of the renewer", tokensOf(p.Name("renewer")))
	describe(owner, "filter of a stranger", tokensOf(p.Name("stranger")))
	describe(owner, "empty filter", &kmsg.DescribeDelegationTokenRequest{Owners: []kmsg.DescribeDelegationTokenRequestOwner{}})
}

func tokenLife(p *Probe) {
	identity, owner, renewer := p.identityCheckFor(p.Name("owner")), p.User("owner"), p.User("renewer")
	admin := p.connect(usualSource, byPlain("admin", "admin-secret"))
	token := p.NewToken(owner, "create", tokenFor("", p.Name("renewer")))
	p.applied()
	identity.Login("SCRAM-SHA-256", byToken(scram256, token))
	identity.Login("SCRAM-SHA-512", byToken(scram512, token))
	identity.Login("without the extension", scram(scram256, token.TokenID, base64.StdEncoding.EncodeToString(token.HMAC)))
	identity.Login("wrong HMAC", byToken(scram256, &kmsg.CreateDelegationTokenResponse{TokenID: token.TokenID, HMAC: []byte("wrong")}))
	left := func(step string, code int16, expiry int64) {
		if code != 0 {
			p.Note(step, fmt.Sprint("error ", code))
		} else {
			p.Note(step, fmt.Sprint("expires in ", roughly(expiry-time.Now().UnixMilli())))
		}
		p.applied()
	}
	renew := func(c *Conn, step string, hmac []byte, period time.Duration) {
		r := p.answerOn(c, &kmsg.RenewDelegationTokenRequest{HMAC: hmac, RenewTimeMillis: period.Milliseconds()}).(*kmsg.RenewDelegationTokenResponse)
		left("renew "+step, r.ErrorCode, r.ExpiryTimestamp)
	}
	expire := func(c *Conn, step string, hmac []byte, period time.Duration) {
		r := p.answerOn(c, &kmsg.ExpireDelegationTokenRequest{HMAC: hmac, ExpiryPeriodMillis: period.Milliseconds()}).(*kmsg.ExpireDelegationTokenResponse)
		left("expire "+step, r.ErrorCode, r.ExpiryTimestamp)
	}
	holder := p.connect(usualSource, byToken(scram256, token))
	p.NewToken(holder, "create with a token", tokenFor(""))
	p.Codes(holder, "describe with a token", tokensOf())
	renew(holder, "with a token", token.HMAC, time.Hour)
	expire(holder, "with a token", token.HMAC, time.Hour)
	renew(owner, "by the owner", token.HMAC, time.Hour)
	renew(renewer, "by the renewer", token.HMAC, 2*time.Hour)
	renew(admin, "by a super user", token.HMAC, time.Hour)
	renew(owner, "by the default", token.HMAC, -time.Millisecond)
	renew(owner, "beyond the limit", token.HMAC, 1000*time.Hour)
	renew(owner, "an unknown token", []byte("unknown"), time.Hour)
	expire(owner, "an unknown token", []byte("unknown"), time.Hour)
	expire(admin, "by a super user", token.HMAC, time.Hour)
	expire(owner, "beyond the limit", token.HMAC, 1000*time.Hour)
	expire(renewer, "in ten minutes", token.HMAC, 10*time.Minute)
	p.Note("the session ends with the token", roughly(p.beforeLogin().login(byToken(scram256, token)).lifetimeMs))
	expire(owner, "at once", token.HMAC, -time.Millisecond)
	identity.Login("expired", byToken(scram256, token))
	renew(owner, "after the expiry", token.HMAC, time.Hour)
}
