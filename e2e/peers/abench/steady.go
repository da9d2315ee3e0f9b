package main

import (
	"context"
	"errors"
	"fmt"
	"slices"

	amqp "github.com/rabbitmq/amqp091-go"
)

// doSteady publishes numbered messages to a new queue, and consumes them. A gap, a repeat or a nack ends the program.
func doSteady(ctx context.Context) {
	setup(true)
	var p pace
	_, consumer := chanOn(1)
	die(consumer.Qos(*prefetch, 0, false))
	deliveries, err := consumer.Consume(*queue, "", false, false, false, false, nil)
	die(err)
	go func() {
		for delivery := range deliveries {
			number := int64(be.Uint64(delivery.Body))
			if expected := p.received.Load(); number != expected {
				die(fmt.Errorf("got message %d, expected %d", number, expected))
			}
			die(delivery.Ack(false))
			p.onReceive(number)
		}
		die(errors.New("the consumer's channel was closed"))
	}()
	_, publisher := chanOn(0)
	die(publisher.Confirm(false))
	confirms := publisher.NotifyPublish(make(chan amqp.Confirmation, *window))
	go func() {
		for confirm := range confirms {
			if !confirm.Ack {
				die(fmt.Errorf("message %d was nacked", confirm.DeliveryTag-1))
			}
			p.onAck(int64(confirm.DeliveryTag - 1))
		}
		die(errors.New("the publisher's channel was closed"))
	}()
	bodies := payloads(max(*size, 8))
	p.run(func(number int64) {
		body := slices.Clone(bodies[int(number)%len(bodies)])
		be.PutUint64(body, uint64(number))
		die(publisher.PublishWithContext(ctx, "", *queue, false, false, msg(body)))
	})
	emit(map[string]any{"event": "end", "records": p.sent.Load()})
}
