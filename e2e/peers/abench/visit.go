package main

import (
	"context"
	"fmt"
	"os"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"
)

const (
	visitors   = 64
	visitPause = 50 * time.Millisecond
)

// doVisit takes the message -expect from every queue, and leaves the message -visit. It retries each step until -timeout,
// so it can start while the brokers recover.
func doVisit(ctx context.Context) {
	var done, retries atomic.Int64
	var lastError atomic.Value
	time.AfterFunc(*timeout, func() {
		die(fmt.Errorf("%d of %d queues were visited within %v; the last error: %v", done.Load(), *queues, *timeout, lastError.Load()))
	})
	start := now()
	var wait sync.WaitGroup
	for first := range min(visitors, *queues) {
		wait.Add(1)
		go func() {
			defer wait.Done()
			v := visitor{number: first}
			defer v.close()
			retry := func(step func(*amqp.Channel) error) {
				for err := v.try(step); err != nil; err = v.try(step) {
					lastError.Store(err.Error())
					if retries.Add(1) == 1 {
						fmt.Fprintln(os.Stderr, "abench: retrying after:", err)
					}
					time.Sleep(visitPause)
				}
			}
			for i := first; i < *queues; i += visitors {
				if *expect > 0 {
					retry(func(ch *amqp.Channel) error { return takeExpected(ch, qn(i)) })
				}
				retry(func(ch *amqp.Channel) error { return publishConfirmed(ctx, ch, "", qn(i), strconv.Itoa(*visit)) })
				done.Add(1)
			}
		}()
	}
	wait.Wait()
	emit(map[string]any{"queues": *queues, "retries": retries.Load(), "seconds": r3(float64(now()-start) / 1e9)})
}

// takeExpected skips the messages of earlier visits: a retry can repeat a message, and a crash can lose an acknowledgement.
func takeExpected(ch *amqp.Channel, name string) error {
	for {
		delivery, found, err := ch.Get(name, false)
		if err != nil {
			return err
		}
		if !found {
			return fmt.Errorf("%s does not hold the message of visit %d", name, *expect)
		}
		number, err := strconv.Atoi(string(delivery.Body))
		if err != nil || number > *expect {
			die(fmt.Errorf("%s: got visit %q, expected %d", name, delivery.Body, *expect))
		}
		// The message has been seen. If the acknowledgement is lost, the next visit skips it.
		err = delivery.Ack(false)
		if number == *expect {
			return nil
		}
		if err != nil {
			return err
		}
	}
}

// visitor is a connection that is opened again after an error.
type visitor struct {
	number     int
	connection *amqp.Connection
	channel    *amqp.Channel
}

func (v *visitor) try(step func(*amqp.Channel) error) (err error) {
	if v.connection == nil {
		err = v.open()
	}
	if err == nil {
		err = step(v.channel)
	}
	if err != nil {
		v.close()
	}
	return err
}

func (v *visitor) open() (err error) {
	if v.connection, err = dial(v.number); err != nil {
		return err
	}
	if v.channel, err = v.connection.Channel(); err != nil {
		return err
	}
	return v.channel.Confirm(false)
}

func (v *visitor) close() {
	if v.connection != nil {
		_ = v.connection.Close()
		v.connection = nil
	}
}
