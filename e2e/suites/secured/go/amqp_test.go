package secured

import (
	"errors"
	"os"
	"os/exec"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"
)

type amqpLogin struct {
	amqp.Authentication
	certificate string
}

func (l amqpLogin) dial(t *testing.T) (*amqp.Connection, error) {
	config := amqp.Config{SASL: []amqp.Authentication{l.Authentication}, TLSClientConfig: TLS(l.certificate)}
	connection, err := amqp.DialConfig("amqps://"+address(t, "AMQPS")+"/", config)
	if err == nil {
		t.Cleanup(func() { connection.Close() })
	}
	return connection, err
}

func byPassword(password string) amqpLogin {
	return amqpLogin{Authentication: &amqp.PlainAuth{Username: "app", Password: password}}
}

func amqpRoundTrip(t *testing.T, connection *amqp.Connection) {
	ctx, queue := within(t), ownName(t)
	channel, err := connection.Channel()
	check(t, err)
	_, err = channel.QueueDeclare(queue, true, false, false, false, nil)
	check(t, err)
	check(t, channel.Confirm(false))
	deliveries, err := channel.ConsumeWithContext(ctx, queue, "", false, false, false, false, nil)
	check(t, err)
	for i, body := range messages() {
		confirm, err := channel.PublishWithDeferredConfirmWithContext(ctx, "", queue, true, false, amqp.Publishing{Body: []byte(body)})
		check(t, err)
		delivery := <-deliveries
		if !confirm.Wait() || string(delivery.Body) != body {
			t.Fatal("not confirmed, or another message at", i)
		}
		check(t, delivery.Ack(false))
	}
	if _, err := channel.QueueDeclare("denied", true, false, false, false, nil); !hasCode(err, amqp.AccessRefused) {
		t.Error("a denied queue:", err)
	}
}

func hasCode(err error, code int) bool {
	closed, ok := errors.AsType[*amqp.Error](err)
	return ok && closed.Code == code
}

func TestAMQP(t *testing.T) {
	t.Parallel()
	table := func(password string) amqpLogin {
		return amqpLogin{Authentication: &amqp.AMQPlainAuth{Username: "app", Password: password}}
	}
	for name, logins := range map[string][2]amqpLogin{
		"PLAIN":    {byPassword("app-secret"), byPassword("wrong")},
		"AMQPLAIN": {table("app-secret"), table("wrong")},
		"EXTERNAL": {{&amqp.ExternalAuth{}, "client"}, {&amqp.ExternalAuth{}, ""}},
		"token":    {byPassword(File("right.jwt")), byPassword(File("wrong.jwt"))},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			connection, err := logins[0].dial(t)
			check(t, err)
			amqpRoundTrip(t, connection)
			if _, err := logins[1].dial(t); !hasCode(err, amqp.AccessRefused) {
				t.Error("wrong credentials:", err)
			}
		})
	}
	if _, err := (amqpLogin{&amqp.ExternalAuth{}, "expired"}).dial(t); err == nil {
		t.Error("an expired certificate was accepted")
	}
}

func TestAMQPUpdateSecret(t *testing.T) {
	t.Parallel()
	short, err := exec.Command(os.Getenv("TOKEN"), "5").Output()
	check(t, err)
	updated, err := byPassword(string(short)).dial(t)
	check(t, err)
	check(t, updated.UpdateSecret(File("right.jwt"), "renewal"))
	expiring, err := byPassword(string(short)).dial(t)
	check(t, err)
	select {
	case <-expiring.NotifyClose(make(chan *amqp.Error, 1)):
	case <-time.After(patience):
		t.Fatal("a connection outlived its token")
	}
	amqpRoundTrip(t, updated)
	if err := updated.UpdateSecret(File("wrong.jwt"), "forgery"); err == nil {
		t.Error("a forged token was accepted")
	}
}
