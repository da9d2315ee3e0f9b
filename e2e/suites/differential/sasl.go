package main

import (
	"crypto/hmac"
	"crypto/pbkdf2"
	"crypto/rand"
	"crypto/sha256"
	"crypto/sha512"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"hash"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// An exchange sends one SASL message and returns the broker's.
type exchange func(message string) (string, error)

// A Mechanism is the client's side of one login. Its messages are written here, so that cases can send malformed ones.
type Mechanism struct {
	name string
	run  func(exchange) error
}

// A Login is the end of an attempt to log in.
type Login struct {
	// loggedIn, "error CODE", or how the connection ended.
	outcome    string
	message    string
	lifetimeMs int64
}

const loggedIn = "logged in"

func handshakeOf(version int16, mechanism string) *kmsg.SASLHandshakeRequest {
	return &kmsg.SASLHandshakeRequest{Version: version, Mechanism: mechanism}
}

func (c *Conn) login(m Mechanism) Login { return c.loginIn(1, 2, m) }

// loginIn logs in with these versions of SaslHandshake and SaslAuthenticate. After SaslHandshake v0 messages have no header.
func (c *Conn) loginIn(handshake, authenticate int16, m Mechanism) Login {
	resp, err := c.call(handshakeOf(handshake, m.name), answerWithin)
	if err != nil {
		return Login{outcome: "handshake " + end(err)}
	}
	if code := resp.(*kmsg.SASLHandshakeResponse).ErrorCode; code != 0 {
		return Login{outcome: fmt.Sprint("handshake error ", code)}
	}
	login := Login{outcome: loggedIn}
	send := func(message string) (string, error) {
		resp, err := c.call(&kmsg.SASLAuthenticateRequest{Version: authenticate, SASLAuthBytes: []byte(message)}, answerWithin)
		if err != nil {
			return "", err
		}
		answer := resp.(*kmsg.SASLAuthenticateResponse)
		login.lifetimeMs = answer.SessionLifetimeMillis
		if answer.ErrorMessage != nil {
			login.message = *answer.ErrorMessage
		}
		if answer.ErrorCode != 0 {
			return "", fmt.Errorf("error %d", answer.ErrorCode)
		}
		return string(answer.SASLAuthBytes), nil
	}
	if handshake == 0 {
		send = c.exchangeBare
	}
	if err := m.run(send); err != nil {
		login.outcome = err.Error()
	}
	return login
}

func (c *Conn) exchangeBare(message string) (string, error) {
	if _, err := c.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(message))), message...)); err != nil {
		return "", errClosed
	}
	answer, err := c.receive(answerWithin)
	return string(answer), err
}

// oneMessage sends a message as it is.
func oneMessage(mechanism, message string) Mechanism {
	return Mechanism{mechanism, func(send exchange) error {
		_, err := send(message)
		return err
	}}
}

func byPlain(user, password string) Mechanism {
	return oneMessage("PLAIN", "\x00"+user+"\x00"+password)
}

func bearer(token string) Mechanism { return bearerMessage("n,,\x01auth=Bearer " + token + "\x01\x01") }

// bearerMessage acknowledges a refusal, as RFC 7628 asks.
func bearerMessage(message string) Mechanism {
	return Mechanism{"OAUTHBEARER", func(send exchange) error {
		refusal, err := send(message)
		if err != nil || refusal == "" {
			return err
		}
		if _, err := send("\x01"); err != nil {
			return err
		}
		return errors.New("accepted after a refusal")
	}}
}

// A scramKind is a SCRAM mechanism with its number in the admin APIs.
type scramKind struct {
	name   string
	number int8
	hash   func() hash.Hash
}

var (
	scram256 = scramKind{"SCRAM-SHA-256", 1, sha256.New}
	scram512 = scramKind{"SCRAM-SHA-512", 2, sha512.New}
)

func (k scramKind) salted(password string, salt []byte, iterations int) []byte {
	return must(pbkdf2.Key(k.hash, password, salt, iterations, k.hash().Size()))
}

func (k scramKind) mac(key []byte, text string) []byte {
	m := hmac.New(k.hash, key)
	m.Write([]byte(text))
	return m.Sum(nil)
}

// A scramLogin follows RFC 5802. The fields after the password are optional.
type scramLogin struct {
	kind           scramKind
	user, password string
	authorizeAs    string
	extensions     string
	// Changes the nonce of the final message. The proof covers the changed one.
	nonce func(string) string
}

func scram(kind scramKind, user, password string) Mechanism {
	return scramLogin{kind: kind, user: user, password: password}.mechanism()
}

func (s scramLogin) mechanism() Mechanism { return Mechanism{s.kind.name, s.run} }

func (s scramLogin) run(send exchange) error {
	encode := base64.StdEncoding.EncodeToString
	header := "n,,"
	if s.authorizeAs != "" {
		header = "n,a=" + s.authorizeAs + ","
	}
	first := "n=" + strings.NewReplacer("=", "=3D", ",", "=2C").Replace(s.user) + ",r=" + rand.Text() + s.extensions
	challenge, err := send(header + first)
	if err != nil {
		return err
	}
	attributes := map[string]string{}
	for attribute := range strings.SplitSeq(challenge, ",") {
		name, value, _ := strings.Cut(attribute, "=")
		attributes[name] = value
	}
	salt, badSalt := base64.StdEncoding.DecodeString(attributes["s"])
	iterations, badCount := strconv.Atoi(attributes["i"])
	if badSalt != nil || badCount != nil {
		return fmt.Errorf("the challenge %q", challenge)
	}
	nonce := attributes["r"]
	if s.nonce != nil {
		nonce = s.nonce(nonce)
	}
	final := "c=" + encode([]byte(header)) + ",r=" + nonce
	signed := first + "," + challenge + "," + final
	salted := s.kind.salted(s.password, salt, iterations)
	proof := s.kind.mac(salted, "Client Key")
	stored := s.kind.hash()
	stored.Write(proof)
	for i, b := range s.kind.mac(stored.Sum(nil), signed) {
		proof[i] ^= b
	}
	verifier, err := send(final + ",p=" + encode(proof))
	if err == nil && verifier != "v="+encode(s.kind.mac(s.kind.mac(salted, "Server Key"), signed)) {
		return errors.New("a wrong signature of the broker")
	}
	return err
}
