package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"
)

// So many of the queues are checked with a message, outside the measured time.
const objectsChecked = 20

// doObjects declares and binds queues on one channel, waiting for each answer. Then it deletes them in the same way.
func doObjects(ctx context.Context) {
	time.AfterFunc(*timeout, func() { die(fmt.Errorf("not finished within %v", *timeout)) })
	c, ch := chanOn(0)
	defer c.Close()
	declareExchange(ch, "direct")
	start := now()
	for i := range *queues {
		die(declare(ch, qn(i)))
		die(ch.QueueBind(qn(i), qn(i), exchange, false, nil))
	}
	declareNs := now() - start
	die(ch.Confirm(false))
	for i := *queues - 1; i >= 0; i -= max(1, *queues/objectsChecked) {
		checkBound(ctx, ch, qn(i))
	}
	start = now()
	for i := range *queues {
		_, err := ch.QueueDelete(qn(i), false, false, false)
		die(err)
	}
	deleteNs := now() - start
	var refusal *amqp.Error
	if _, err := ch.QueueDeclarePassive(qn(*queues-1), true, false, false, false, nil); !errors.As(err, &refusal) || refusal.Code != amqp.NotFound {
		die(fmt.Errorf("the last queue was not deleted: %v", err))
	}
	emit(map[string]any{"type": *qtype, "queues": *queues, "declare_s": float64(declareNs) / 1e9, "delete_s": float64(deleteNs) / 1e9})
}

func checkBound(ctx context.Context, ch *amqp.Channel, name string) {
	die(publishConfirmed(ctx, ch, exchange, name, name))
	delivery, found, err := ch.Get(name, true)
	die(err)
	if !found || string(delivery.Body) != name {
		die(fmt.Errorf("%s did not get the message for its binding", name))
	}
}

func publishConfirmed(ctx context.Context, ch *amqp.Channel, exchange, key, body string) error {
	confirm, err := ch.PublishWithDeferredConfirmWithContext(ctx, exchange, key, false, false, msg([]byte(body)))
	if err != nil {
		return err
	}
	if acked, err := confirm.WaitContext(ctx); err != nil || acked {
		return err
	}
	return fmt.Errorf("the message for %s was not confirmed", key)
}
