package main

import (
	"context"

	amqp "github.com/rabbitmq/amqp091-go"
)

// doBind binds the queue to amq.topic, which gets the messages of MQTT. A stream is Millrace's: its log is the topic of the same name.
func doBind(context.Context) {
	c, ch := chanOn(0)
	defer c.Close()
	arguments := amqp.Table{"x-queue-type": *qtype}
	if *qtype == "stream" {
		arguments["x-topic"] = *queue
	}
	_, err := ch.QueueDeclare(*queue, true, false, false, false, arguments)
	die(err)
	die(ch.QueueBind(*queue, *key, "amq.topic", false, nil))
	emit(map[string]any{"type": *qtype, "queue": *queue})
}
