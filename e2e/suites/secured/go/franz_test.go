package secured

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

func franz(t *testing.T, options ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(options...)
	check(t, err)
	t.Cleanup(client.Close)
	return client
}

func franzBySASL(t *testing.T, mechanism sasl.Mechanism) []kgo.Opt {
	return []kgo.Opt{kgo.SeedBrokers(address(t, "SASL_SSL")), kgo.DialTLSConfig(TLS("")), kgo.SASL(mechanism)}
}

// franzRoundTrip writes to each of three partitions, reads them in a group, and returns the client that wrote.
func franzRoundTrip(t *testing.T, replicas int16, options ...kgo.Opt) *kgo.Client {
	ctx, name, sent := within(t), ownName(t), messages()
	producer := franz(t, append(options, kgo.RecordPartitioner(kgo.ManualPartitioner()))...)
	_, err := kadm.NewClient(producer).CreateTopic(ctx, 3, replicas, nil, name)
	check(t, err)
	var records []*kgo.Record
	for i, value := range sent {
		records = append(records, &kgo.Record{Topic: name, Partition: int32(i % 3), Value: []byte(value)})
	}
	check(t, producer.ProduceSync(ctx, records...).FirstErr())
	consumer := franz(t, append(options, kgo.ConsumeTopics(name), kgo.ConsumerGroup(name), kgo.FetchMaxWait(100*time.Millisecond))...)
	var received []string
	for len(received) < len(sent) {
		fetches := consumer.PollFetches(ctx)
		check(t, fetches.Err())
		fetches.EachRecord(func(r *kgo.Record) { received = append(received, string(r.Value)) })
	}
	check(t, consumer.CommitUncommittedOffsets(ctx))
	slices.Sort(sent)
	slices.Sort(received)
	if !slices.Equal(sent, received) {
		t.Fatal("other records came back")
	}
	return producer
}

func franzIsDenied(t *testing.T, client *kgo.Client) {
	if err := client.ProduceSync(within(t), &kgo.Record{Topic: "denied"}).FirstErr(); !errors.Is(err, kerr.TopicAuthorizationFailed) {
		t.Error("a denied topic:", err)
	}
}

func TestFranzSASL(t *testing.T) {
	t.Parallel()
	token := func(hmac string) sasl.Mechanism {
		return scram.Auth{User: File("token-id"), Pass: hmac, IsToken: true}.AsSha256Mechanism()
	}
	right, wrong := scram.Auth{User: "app", Pass: "app-secret"}, scram.Auth{User: "app", Pass: "wrong"}
	for name, logins := range map[string][2]sasl.Mechanism{
		"PLAIN":            {plain.Auth{User: "plain", Pass: "plain-secret"}.AsMechanism(), plain.Auth{User: "plain", Pass: "wrong"}.AsMechanism()},
		"SCRAM-SHA-256":    {right.AsSha256Mechanism(), wrong.AsSha256Mechanism()},
		"SCRAM-SHA-512":    {right.AsSha512Mechanism(), wrong.AsSha512Mechanism()},
		"OAUTHBEARER":      {oauth.Auth{Token: File("right.jwt")}.AsMechanism(), oauth.Auth{Token: File("wrong.jwt")}.AsMechanism()},
		"delegation-token": {token(File("token-hmac")), token("d3Jvbmc=")},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			franzIsDenied(t, franzRoundTrip(t, 1, franzBySASL(t, logins[0])...))
			// franz-go reports the refusal of a token in its own words.
			err := franz(t, franzBySASL(t, logins[1])...).Ping(within(t))
			if err == nil || !errors.Is(err, kerr.SaslAuthenticationFailed) && !strings.Contains(err.Error(), "oauth") {
				t.Error("wrong credentials:", err)
			}
		})
	}
}

func TestFranzCertificate(t *testing.T) {
	t.Parallel()
	seed := kgo.SeedBrokers(address(t, "SSL"))
	franzIsDenied(t, franzRoundTrip(t, 1, seed, kgo.DialTLSConfig(TLS("client"))))
	if err := franz(t, seed, kgo.DialTLSConfig(TLS("expired"))).Ping(within(t)); err == nil {
		t.Error("an expired certificate was accepted")
	}
}

func TestFranzReauthentication(t *testing.T) {
	t.Parallel()
	var renewals Renewals
	dialer := tls.Dialer{Config: TLS("")}
	client := franz(t, kgo.SeedBrokers(address(t, "SHORT_SESSIONS")), kgo.AllowAutoTopicCreation(),
		kgo.Dialer(func(ctx context.Context, network, host string) (net.Conn, error) {
			renewals.dialled()
			return dialer.DialContext(ctx, network, host)
		}),
		kgo.SASL(scram.Sha512(func(context.Context) (scram.Auth, error) {
			renewals.loggedIn()
			return scram.Auth{User: "app", Pass: "app-secret"}, nil
		})))
	ctx := within(t)
	renewals.await(t, func() error { return client.ProduceSync(ctx, &kgo.Record{Topic: ownName(t)}).FirstErr() })
}

// The dialer stands for DNS: the name of every broker resolves to the one address.
func TestFranzThroughOneAddress(t *testing.T) {
	t.Parallel()
	one := address(t, "ONE_ADDRESS")
	client := franzRoundTrip(t, 3, kgo.SeedBrokers(one), kgo.SASL(plain.Auth{User: "admin", Pass: "admin-secret"}.AsMechanism()),
		kgo.Dialer(func(ctx context.Context, network, host string) (net.Conn, error) {
			dialer := tls.Dialer{Config: TLS("")}
			dialer.Config.ServerName, _, _ = net.SplitHostPort(host)
			return dialer.DialContext(ctx, network, one)
		}))
	topics, err := kadm.NewClient(client).ListTopics(within(t), ownName(t))
	check(t, err)
	leaders := map[int32]bool{}
	topics.EachPartition(func(p kadm.PartitionDetail) { leaders[p.Leader] = true })
	if len(leaders) != 3 {
		t.Fatal("the records did not go to three brokers:", leaders)
	}
}
