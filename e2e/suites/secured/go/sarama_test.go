package secured

import (
	"errors"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/xdg-go/scram"
)

// sarama leaves the SCRAM exchange to the application, and its examples use this library. It has no delegation tokens.
type scramClient struct {
	hash scram.HashGeneratorFcn
	*scram.ClientConversation
}

func (c *scramClient) Begin(user, password, authorizeAs string) error {
	client, err := c.hash.NewClient(user, password, authorizeAs)
	if err == nil {
		c.ClientConversation = client.NewConversation()
	}
	return err
}

type tokenProvider func() string

func (p tokenProvider) Token() (*sarama.AccessToken, error) {
	return &sarama.AccessToken{Token: p()}, nil
}

func saramaConfig(certificate string) *sarama.Config {
	config := sarama.NewConfig()
	config.Net.TLS.Enable, config.Net.TLS.Config = true, TLS(certificate)
	config.Producer.Return.Successes, config.Producer.RequiredAcks = true, sarama.WaitForAll
	config.Consumer.MaxWaitTime = 100 * time.Millisecond
	return config
}

func saramaBySASL(mechanism sarama.SASLMechanism, user, secret string) *sarama.Config {
	config := saramaConfig("")
	sasl := &config.Net.SASL
	sasl.Enable, sasl.Mechanism, sasl.User, sasl.Password = true, mechanism, user, secret
	switch mechanism {
	case sarama.SASLTypeSCRAMSHA256:
		sasl.SCRAMClientGeneratorFunc = func() sarama.SCRAMClient { return &scramClient{hash: scram.SHA256} }
	case sarama.SASLTypeSCRAMSHA512:
		sasl.SCRAMClientGeneratorFunc = func() sarama.SCRAMClient { return &scramClient{hash: scram.SHA512} }
	case sarama.SASLTypeOAuth:
		sasl.TokenProvider = tokenProvider(func() string { return secret })
	}
	return config
}

func saramaProducer(t *testing.T, broker string, config *sarama.Config) (sarama.Client, sarama.SyncProducer) {
	// The topic is made by asking for it.
	config.Metadata.Retry.Max, config.Producer.Retry.Max = 100, 100
	client, err := sarama.NewClient([]string{broker}, config)
	check(t, err)
	producer, err := sarama.NewSyncProducerFromClient(client)
	check(t, err)
	t.Cleanup(func() { check(t, errors.Join(producer.Close(), client.Close())) })
	return client, producer
}

func saramaRoundTrip(t *testing.T, broker string, config *sarama.Config) {
	client, producer := saramaProducer(t, broker, config)
	for _, value := range messages() {
		_, _, err := producer.SendMessage(&sarama.ProducerMessage{Topic: ownName(t), Value: sarama.StringEncoder(value)})
		check(t, err)
	}
	consumer, err := sarama.NewConsumerFromClient(client)
	check(t, err)
	partition, err := consumer.ConsumePartition(ownName(t), 0, sarama.OffsetOldest)
	check(t, err)
	defer partition.Close()
	for i, value := range messages() {
		select {
		case message := <-partition.Messages():
			if string(message.Value) != value {
				t.Fatal("another record at", i)
			}
		case <-time.After(patience):
			t.Fatal("no record at", i)
		}
	}
	if _, _, err := producer.SendMessage(&sarama.ProducerMessage{Topic: "denied"}); !errors.Is(err, sarama.ErrTopicAuthorizationFailed) {
		t.Error("a denied topic:", err)
	}
}

func saramaRefusal(t *testing.T, broker string, config *sarama.Config) error {
	config.Metadata.Retry.Max = 0
	client, err := sarama.NewClient([]string{broker}, config)
	if err == nil {
		client.Close()
		t.Fatal("wrong credentials were accepted")
	}
	return err
}

func TestSaramaSASL(t *testing.T) {
	t.Parallel()
	for mechanism, login := range map[sarama.SASLMechanism]struct{ user, right, wrong string }{
		sarama.SASLTypePlaintext:   {"plain", "plain-secret", "wrong"},
		sarama.SASLTypeSCRAMSHA256: {"app", "app-secret", "wrong"},
		sarama.SASLTypeSCRAMSHA512: {"app", "app-secret", "wrong"},
		sarama.SASLTypeOAuth:       {"", File("right.jwt"), File("wrong.jwt")},
	} {
		t.Run(string(mechanism), func(t *testing.T) {
			t.Parallel()
			broker := address(t, "SASL_SSL")
			saramaRoundTrip(t, broker, saramaBySASL(mechanism, login.user, login.right))
			if err := saramaRefusal(t, broker, saramaBySASL(mechanism, login.user, login.wrong)); !errors.Is(err, sarama.ErrSASLAuthenticationFailed) {
				t.Error("wrong credentials:", err)
			}
		})
	}
}

func TestSaramaHandshakeV0(t *testing.T) {
	t.Parallel()
	old := func(password string) *sarama.Config {
		config := saramaBySASL(sarama.SASLTypePlaintext, "plain", password)
		config.Net.SASL.Version, config.ApiVersionsRequest = sarama.SASLHandshakeV0, false
		return config
	}
	saramaRoundTrip(t, address(t, "SASL_SSL"), old("plain-secret"))
	if err := saramaRefusal(t, address(t, "SASL_SSL"), old("wrong")); !strings.Contains(err.Error(), "EOF") {
		t.Error("a wrong password:", err)
	}
}

func TestSaramaCertificate(t *testing.T) {
	t.Parallel()
	saramaRoundTrip(t, address(t, "SSL"), saramaConfig("client"))
	t.Log(saramaRefusal(t, address(t, "SSL"), saramaConfig("expired")))
}

type countingDialer struct{ *Renewals }

func (d countingDialer) Dial(network, address string) (net.Conn, error) {
	d.dialled()
	return net.Dial(network, address)
}

func TestSaramaReauthentication(t *testing.T) {
	t.Parallel()
	var renewals Renewals
	config := saramaBySASL(sarama.SASLTypeOAuth, "", "")
	config.Net.Proxy.Enable, config.Net.Proxy.Dialer = true, countingDialer{&renewals}
	config.Net.SASL.TokenProvider = tokenProvider(func() string {
		renewals.loggedIn()
		return File("right.jwt")
	})
	_, producer := saramaProducer(t, address(t, "SHORT_SESSIONS"), config)
	renewals.await(t, func() error {
		_, _, err := producer.SendMessage(&sarama.ProducerMessage{Topic: ownName(t)})
		return err
	})
}
