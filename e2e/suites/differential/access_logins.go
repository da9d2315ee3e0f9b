package main

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Cases about SASL and client certificates.

func init() {
	accessCases["logins/handshake"] = handshakes
	accessCases["logins/plain"] = plainLogins
	accessCases["logins/scram"] = scramLogins
	accessCases["logins/oauthbearer"] = bearerLogins
	accessCases["logins/versions"] = loginVersions
	accessCases["logins/again"] = reauthentication
	accessCases["logins/expiry"] = sessionExpiry
	accessCases["logins/certificates"] = certificateLogins
}

// An IdentityCheck is a topic that only some users may describe. It shows as whom a connection is served.
type IdentityCheck struct {
	*Probe
	topic string
}

func (p *Probe) identityCheckFor(users ...string) IdentityCheck {
	identity := IdentityCheck{p, p.Topic("identity", 1)}
	for _, user := range users {
		p.grant(allow(opDescribe, onTopic, identity.topic).to(user))
	}
	return identity
}

func (i IdentityCheck) try(c *Conn) string { return i.codesOn(c, metadataOf(i.topic)) }

// Login logs in on a new connection, and writes down the outcome and the answer to a request after it.
func (i IdentityCheck) Login(step string, m Mechanism) Login {
	return i.LoginOn(i.beforeLogin(), step, m)
}

func (i IdentityCheck) LoginOn(c *Conn, step string, m Mechanism) Login {
	login := c.login(m)
	i.Note(step, login.outcome+", then "+i.try(c))
	return login
}

func handshakes(p *Probe) {
	identity := p.identityCheckFor("plain")
	shake := func(c *Conn, step, mechanism string) {
		resp, err := c.call(handshakeOf(1, mechanism), answerWithin)
		outcome := p.codes(resp, err)
		if err == nil {
			outcome += fmt.Sprint(" ", slices.Sorted(slices.Values(resp.(*kmsg.SASLHandshakeResponse).SupportedMechanisms)))
		}
		p.Note(step, outcome)
	}
	for _, mechanism := range []string{"GSSAPI", "plain", ""} {
		c := p.beforeLogin()
		shake(c, fmt.Sprintf("mechanism %q", mechanism), mechanism)
		p.Note(fmt.Sprintf("after mechanism %q", mechanism), identity.try(c))
	}
	c := p.beforeLogin()
	shake(c, "PLAIN", "PLAIN")
	p.Note("a request in place of the password", identity.try(c))
	p.Note("a second request", identity.try(c))
	c = p.beforeLogin()
	shake(c, "first of two", "PLAIN")
	shake(c, "second of two", "PLAIN")
	shake(p.withCertificate("client"), "on a listener without SASL", "PLAIN")
	c = p.beforeLogin()
	p.Codes(c, "versions first", table[kmsg.ApiVersions].request(nil))
	identity.LoginOn(c, "after the versions", byPlain("plain", "plain-secret"))
	p.Raw("without TLS", 10, []byte{0, 18, 0, 0, 0, 0, 0, 1, 0xff, 0xff}, answerWithin)
	// A TLS alert may come back, but no answer of the Kafka protocol.
	if last := &p.seen[len(p.seen)-1]; last.end != "answered" {
		last.end = "not answered"
	}
}

func plainLogins(p *Probe) {
	identity := p.identityCheckFor("plain")
	identity.Login("right", byPlain("plain", "plain-secret"))
	wrong := identity.Login("wrong password", byPlain("plain", "admin-secret"))
	unknown := identity.Login("unknown user", byPlain("nobody", "plain-secret"))
	p.Note("one message for both", wrong.message == unknown.message)
	for _, c := range [][2]string{
		{"as itself", "plain\x00plain\x00plain-secret"},
		{"as another user", "admin\x00plain\x00plain-secret"},
		{"name in capitals", "\x00PLAIN\x00plain-secret"},
		{"beginning of the password", "\x00plain\x00plain"},
		{"no password", "\x00plain\x00"},
		{"no name", "\x00\x00plain-secret"},
		{"two fields", "plain\x00plain-secret"},
		{"four fields", "\x00plain\x00plain-secret\x00"},
		{"empty", ""},
		{"no UTF-8", "\x00\xff\x00\xff"},
	} {
		identity.Login(c[0], oneMessage("PLAIN", c[1]))
	}
}

func scramLogins(p *Probe) {
	user, odd, single := p.Name("user"), p.Name("a=b,c"), p.Name("single")
	identity := p.identityCheckFor(user, odd, single)
	p.scramUser(user, "secret", scram256, scram512)
	p.scramUser(odd, "pässword", scram256)
	p.scramUser(single, "secret", scram256)
	for _, kind := range []scramKind{scram256, scram512} {
		identity.Login(kind.name, scram(kind, user, "secret"))
		wrong := identity.Login(kind.name+" wrong password", scram(kind, user, "wrong"))
		unknown := identity.Login(kind.name+" unknown user", scram(kind, p.Name("nobody"), "secret"))
		p.Note(kind.name+" one message for both", wrong.message == unknown.message)
	}
	identity.Login("escaped name", scram(scram256, odd, "pässword"))
	identity.Login("no credential for the mechanism", scram(scram512, single, "secret"))
	changed := func(step string, change func(*scramLogin)) {
		login := scramLogin{kind: scram256, user: user, password: "secret"}
		change(&login)
		identity.Login(step, login.mechanism())
	}
	changed("as itself", func(l *scramLogin) { l.authorizeAs = user })
	changed("as another user", func(l *scramLogin) { l.authorizeAs = "admin" })
	changed("unknown extension", func(l *scramLogin) { l.extensions = ",colour=red" })
	changed("password as a token", func(l *scramLogin) { l.extensions = ",tokenauth=true" })
	changed("another nonce", func(l *scramLogin) { l.nonce = func(string) string { return "another" } })
	changed("longer nonce", func(l *scramLogin) { l.nonce = func(nonce string) string { return nonce + "x" } })
	for _, c := range [][2]string{
		{"empty", ""}, {"no nonce", "n,,n=" + user}, {"channel binding", "p=tls-unique,,n=" + user + ",r=abc"}, {"bad escape", "n,,n=a=b,r=abc"},
	} {
		identity.Login(c[0], oneMessage(scram256.name, c[1]))
	}
}

func bearerLogins(p *Probe) {
	user := p.Name("user")
	identity, sign, hour := p.identityCheckFor(user), p.target.credentials.sign, time.Hour
	for _, c := range []struct {
		step   string
		change func(*JWT)
	}{
		{"right", func(*JWT) {}},
		{"another subject", func(t *JWT) { t.claims["sub"] = "other" }},
		{"several audiences", func(t *JWT) { t.claims["aud"] = []string{"other", "brokers"} }},
		{"expired", func(t *JWT) {
			t.claims["iat"], t.claims["exp"] = time.Now().Add(-2*hour).Unix(), time.Now().Add(-hour).Unix()
		}},
		{"not yet valid", func(t *JWT) { t.claims["nbf"] = time.Now().Add(hour / 2).Unix() }},
		{"no expiry", func(t *JWT) { delete(t.claims, "exp") }},
		{"no subject", func(t *JWT) { delete(t.claims, "sub") }},
		{"empty subject", func(t *JWT) { t.claims["sub"] = "" }},
		{"another audience", func(t *JWT) { t.claims["aud"] = "other" }},
		{"no audience", func(t *JWT) { delete(t.claims, "aud") }},
		{"another issuer", func(t *JWT) { t.claims["iss"] = "other" }},
		{"no issuer", func(t *JWT) { delete(t.claims, "iss") }},
		{"another key", func(t *JWT) { t.signer = "forger" }},
		{"unknown key id", func(t *JWT) { t.header["kid"] = "second" }},
		{"no key id", func(t *JWT) { delete(t.header, "kid") }},
		{"no signature", func(t *JWT) { t.header["alg"], t.signer = "none", "" }},
		{"another algorithm", func(t *JWT) { t.header["alg"] = "HS256" }},
	} {
		token := tokenOf(user, hour)
		c.change(&token)
		identity.Login(c.step, bearer(sign(token)))
	}
	for _, c := range [][2]string{
		{"as itself", "n,a=" + user + ",\x01auth=Bearer TOKEN\x01\x01"},
		{"as another user", "n,a=admin,\x01auth=Bearer TOKEN\x01\x01"},
		{"extension", "n,,\x01auth=Bearer TOKEN\x01colour=red\x01\x01"},
		{"scheme in small letters", "n,,\x01auth=bearer TOKEN\x01\x01"},
		{"another scheme", "n,,\x01auth=Basic TOKEN\x01\x01"},
		{"token alone", "TOKEN"},
		{"no token", "n,,\x01auth=Bearer abc\x01\x01"},
	} {
		identity.Login(c[0], bearerMessage(strings.Replace(c[1], "TOKEN", sign(tokenOf(user, hour)), 1)))
	}
}

func loginVersions(p *Probe) {
	user := p.Name("user")
	identity := p.identityCheckFor("plain", user)
	p.scramUser(user, "secret", scram512)
	for _, v := range [][2]int16{{0, 0}, {1, 0}, {1, 1}, {1, 2}} {
		for _, c := range []struct {
			name string
			m    Mechanism
		}{
			{"PLAIN", byPlain("plain", "plain-secret")}, {"PLAIN wrong", byPlain("plain", "wrong")},
			{"SCRAM", scram(scram512, user, "secret")}, {"SCRAM wrong", scram(scram512, user, "wrong")},
			{"token of 10 minutes", p.bearerOf(user, 10*time.Minute)}, {"token of 2 hours", p.bearerOf(user, 2*time.Hour)},
			{"token wrong", bearer("a.b.c")},
		} {
			conn := p.beforeLogin()
			login := conn.loginIn(v[0], v[1], c.m)
			p.Note(fmt.Sprintf("handshake v%d authenticate v%d %s", v[0], v[1], c.name),
				fmt.Sprintf("%s for %s, then %s", login.outcome, roughly(login.lifetimeMs), identity.try(conn)))
		}
	}
}

// roughly rounds a span that depends on the time of the request.
func roughly(ms int64) time.Duration {
	return (time.Duration(ms) * time.Millisecond).Round(5 * time.Minute)
}

func reauthentication(p *Probe) {
	user := p.Name("user")
	identity := p.identityCheckFor("plain", user)
	p.scramUser(user, "secret", scram256)
	byPassword, byScram := byPlain("plain", "plain-secret"), scram(scram256, user, "secret")
	for _, c := range []struct {
		step          string
		first, second Mechanism
	}{
		{"PLAIN", byPassword, byPassword},
		{"SCRAM", byScram, byScram},
		{"OAUTHBEARER", p.bearerOf(user, time.Hour), p.bearerOf(user, 2*time.Hour)},
		{"wrong password", byPassword, byPlain("plain", "wrong")},
		{"another user", byPassword, byPlain("admin", "admin-secret")},
		{"another mechanism", byScram, p.bearerOf(user, time.Hour)},
	} {
		identity.LoginOn(p.connect(unusedSource(), c.first), c.step, c.second)
	}
	c := p.connect(unusedSource(), byPassword)
	p.Codes(c, "handshake", handshakeOf(1, "PLAIN"))
	p.Note("a request in place of the password", identity.try(c))
}

func sessionExpiry(p *Probe) {
	user := p.Name("user")
	identity := p.identityCheckFor(user)
	renewed := p.connect(usualSource, p.bearerOf(user, 5*time.Second))
	identity.LoginOn(renewed, "renewed", p.bearerOf(user, time.Hour))
	expiring := p.connect(usualSource, p.bearerOf(user, 5*time.Second))
	last := identity.try(expiring)
	p.Note("before the expiry", last)
	p.await("the end of a session", func() bool {
		last = identity.try(expiring)
		return last != noErrors
	})
	p.Note("after the expiry", last)
	p.Note("the renewed session", identity.try(renewed))
}

func certificateLogins(p *Probe) {
	identity := p.identityCheckFor("certified")
	for _, name := range []string{"client", "", "stranger", "expired"} {
		p.Note(fmt.Sprintf("certificate %q", name), identity.try(p.withCertificate(name)))
	}
	p.Note("a certificate in place of SASL", identity.try(p.open(p.target.addresses[0], unusedSource(), "client")))
	p.NewToken(p.withCertificate("client"), "delegation token by certificate", tokenFor(""))
}
