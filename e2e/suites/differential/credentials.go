package main

import (
	"crypto"
	"crypto/rsa"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"
)

// Credentials are the files that ../credentials makes.
type Credentials struct {
	authority    *x509.CertPool
	certificates map[string]*tls.Certificate
	signers      map[string]*rsa.PrivateKey
}

func loadCredentials(folder string) (*Credentials, error) {
	c := &Credentials{x509.NewCertPool(), map[string]*tls.Certificate{"": {}}, map[string]*rsa.PrivateKey{}}
	authority, err := os.ReadFile(filepath.Join(folder, "ca.crt"))
	if err != nil {
		return nil, err
	}
	c.authority.AppendCertsFromPEM(authority)
	for _, name := range []string{"client", "stranger", "expired"} {
		both := filepath.Join(folder, name+".pem")
		certificate, err := tls.LoadX509KeyPair(both, both)
		if err != nil {
			return nil, err
		}
		c.certificates[name] = &certificate
	}
	for _, name := range []string{"issuer", "forger"} {
		text, err := os.ReadFile(filepath.Join(folder, name+".key"))
		if err != nil {
			return nil, err
		}
		block, _ := pem.Decode(text)
		key, err := x509.ParsePKCS8PrivateKey(block.Bytes)
		if err != nil {
			return nil, err
		}
		c.signers[name] = key.(*rsa.PrivateKey)
	}
	return c, nil
}

// usualSource is the address from which clients connect unless a case needs another.
const usualSource = "127.0.0.1"

var sources atomic.Uint32

// unusedSource is a loopback address that no login has failed from. Millrace delays failed logins by address.
func unusedSource() string {
	n := sources.Add(1)
	return fmt.Sprintf("127.1.%d.%d", n/250, 1+n%250)
}

// dial opens a TLS connection. It presents the named certificate even if the broker does not list its issuer.
func (c *Credentials) dial(address, source, certificate string) (*Conn, error) {
	dialer := &net.Dialer{Timeout: answerWithin, LocalAddr: &net.TCPAddr{IP: net.ParseIP(source)}}
	conn, err := tls.DialWithDialer(dialer, "tcp", address, &tls.Config{
		RootCAs:              c.authority,
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return c.certificates[certificate], nil },
	})
	if err != nil {
		return nil, err
	}
	return &Conn{Conn: conn}, nil
}

func (c *Credentials) dialAsAdmin(address string) (*Conn, error) {
	conn, err := c.dial(address, usualSource, "")
	if err != nil {
		return nil, err
	}
	if login := conn.login(byPlain("admin", "admin-secret")); login.outcome != loggedIn {
		conn.Close()
		return nil, fmt.Errorf("the login of admin: %s", login.outcome)
	}
	return conn, nil
}

// A JWT is a token before it is signed.
type JWT struct {
	header, claims map[string]any
	// The name of the key, or nothing for a token without a signature.
	signer string
}

// tokenOf is a token that the brokers accept.
func tokenOf(subject string, life time.Duration) JWT {
	now := time.Now()
	return JWT{
		header: map[string]any{"alg": "RS256", "kid": "first", "typ": "JWT"},
		claims: map[string]any{"sub": subject, "iss": "suite", "aud": "brokers", "iat": now.Unix(), "exp": now.Add(life).Unix()},
		signer: "issuer",
	}
}

func (c *Credentials) sign(token JWT) string {
	encode := base64.RawURLEncoding.EncodeToString
	text := encode(must(json.Marshal(token.header))) + "." + encode(must(json.Marshal(token.claims)))
	if token.signer == "" {
		return text + "."
	}
	digest := sha256.Sum256([]byte(text))
	return text + "." + encode(must(rsa.SignPKCS1v15(nil, c.signers[token.signer], crypto.SHA256, digest[:])))
}

// must is for calls that only a mistake in this program can make fail.
func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}
