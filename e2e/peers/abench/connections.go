package main

import (
	"context"
	"errors"
	"io"
	"os"

	amqp "github.com/rabbitmq/amqp091-go"
)

// doConnect: so many connections, each with a channel that has published a message and got it back. They stay open, and
// idle, until standard input ends.
func doConnect(ctx context.Context) {
	setup(true)
	var open []*amqp.Connection
	for i := range *clients {
		c, ch := chanOn(i)
		die(ch.PublishWithContext(ctx, "", qn(0), false, false, msg(make([]byte, *size))))
		_, got, err := ch.Get(qn(0), true)
		die(err)
		if !got {
			die(errors.New("a message did not come back"))
		}
		open = append(open, c)
	}
	emit(map[string]any{"connections": len(open)})
	_, err := io.Copy(io.Discard, os.Stdin)
	die(err)
	for _, c := range open {
		die(c.Close())
	}
}
