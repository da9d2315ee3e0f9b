// Declarations, confirmed publishes and a consumer with amqp091-go, and many closes of a connection.
package main

import (
	"fmt"
	"log"
	"os"

	amqp "github.com/rabbitmq/amqp091-go"
)

const (
	messages = 50
	// A broker that shuts its side of the socket first loses a race with the client only now and then.
	closes = 300
)

func main() {
	for _, kind := range []string{"classic", "quorum"} {
		connection := dial()
		roundTrip(connection, os.Args[1]+"-"+kind, kind)
		must("close", closeCleanly(connection))
	}
	var unclean []error
	for range closes {
		connection := dial()
		_, err := connection.Channel()
		must("open a channel", err)
		if err := closeCleanly(connection); err != nil {
			unclean = append(unclean, err)
		}
	}
	if len(unclean) > 0 {
		log.Fatalf("%d of %d closes looked like a broken connection, the first: %v", len(unclean), closes, unclean[0])
	}
}

func dial() *amqp.Connection {
	connection, err := amqp.Dial(os.Getenv("AMQP"))
	must("connect", err)
	return connection
}

// closeCleanly fails if Close does, or if a listener is told of an error. Libraries reconnect on such an error.
func closeCleanly(connection *amqp.Connection) error {
	closed := connection.NotifyClose(make(chan *amqp.Error, 1))
	if err := connection.Close(); err != nil {
		return err
	}
	if err := <-closed; err != nil {
		return err
	}
	return nil
}

func roundTrip(connection *amqp.Connection, name, kind string) {
	channel, err := connection.Channel()
	must("open a channel", err)
	must("declare the exchange", channel.ExchangeDeclare(name, "topic", false, false, false, false, nil))
	_, err = channel.QueueDeclare(name, true, false, false, false, amqp.Table{"x-queue-type": kind})
	must("declare the queue", err)
	must("bind", channel.QueueBind(name, "orders.#", name, false, nil))

	must("select confirms", channel.Confirm(false))
	confirms := channel.NotifyPublish(make(chan amqp.Confirmation, messages))
	for i := range messages {
		message := amqp.Publishing{DeliveryMode: amqp.Persistent, Body: fmt.Append(nil, "body-", i)}
		must("publish", channel.Publish(name, "orders.new", true, false, message))
	}
	for i := range messages {
		if confirm := <-confirms; !confirm.Ack {
			log.Fatalf("message %d was not confirmed", i)
		}
	}

	must("set the prefetch", channel.Qos(10, 0, false))
	deliveries, err := channel.Consume(name, name, false, false, false, false, nil)
	must("consume", err)
	for i := range messages {
		delivery := <-deliveries
		if string(delivery.Body) != fmt.Sprint("body-", i) {
			log.Fatalf("delivery %d is %q", i, delivery.Body)
		}
		must("acknowledge", delivery.Ack(false))
	}
	must("cancel", channel.Cancel(name, false))
	left, err := channel.QueueDelete(name, false, false, false)
	must("delete the queue", err)
	if left != 0 {
		log.Fatalf("%d messages were left in the queue", left)
	}
	must("delete the exchange", channel.ExchangeDelete(name, false, false))
	must("close the channel", channel.Close())
}

func must(step string, err error) {
	if err != nil {
		log.Fatalf("%s: %v", step, err)
	}
}
