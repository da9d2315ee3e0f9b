package main

import (
	"context"
	"fmt"
	"math"
	"strings"
	"sync"

	amqp "github.com/rabbitmq/amqp091-go"
)

const exchange = "abench-x"

// declareExchange makes the exchange anew.
func declareExchange(ch *amqp.Channel, kind string) {
	die(ch.ExchangeDelete(exchange, false, false))
	die(ch.ExchangeDeclare(exchange, kind, true, false, false, false, nil))
}

// doFanout: every message goes to all queues, whose consumers share eight connections.
func doFanout(ctx context.Context) {
	setup(true)
	c, ch := chanOn(0)
	defer c.Close()
	declareExchange(ch, "fanout")
	var wg sync.WaitGroup
	for part := 0; part < 8; part++ {
		var names []string
		for i := part; i < *queues; i += 8 {
			die(ch.QueueBind(qn(i), "", exchange, false, nil))
			names = append(names, qn(i))
		}
		consumer := dialWire(part).subscribe(names...)
		wg.Add(1)
		go func() { defer wg.Done(); consumer.settleAll(*records*int64(len(names)), basicAck) }()
	}
	start := now()
	dialWire(0).publishAll(exchange, *records, func(int64) string { return "" })
	wg.Wait()
	seconds := float64(now()-start) / 1e9
	emit(map[string]any{"queues": *queues, "records": *records, "seconds": r3(seconds), "deliveries_s": int64(float64(*records*int64(*queues)) / seconds)})
	teardown()
}

// doRoutes: a topic exchange with -bindings patterns over the queues; each message matches one.
func doRoutes(ctx context.Context) {
	setup(true)
	c, ch := chanOn(0)
	defer c.Close()
	declareExchange(ch, "topic")
	for b := 0; b < *bindings; b++ {
		die(ch.QueueBind(qn(b%*queues), fmt.Sprintf("region-%d.*.orders.#", b), exchange, true, nil))
	}
	// Answered behind all of them.
	_, err := ch.QueueDeclarePassive(qn(0), true, false, false, false, nil)
	die(err)
	start := now()
	dialWire(0).publishAll(exchange, *records, func(k int64) string {
		return fmt.Sprintf("region-%d.shop-%d.orders.new", k*7919%int64(*bindings), k)
	})
	seconds := float64(now()-start) / 1e9
	var there int64
	for i := 0; i < *queues; i++ {
		there += depth(i)
	}
	emit(map[string]any{"bindings": *bindings, "records": *records, "missing": *records - there, "seconds": r3(seconds), "routes_s": int64(float64(*records) / seconds)})
	teardown()
}

// doReject: what is in the queue is rejected, and read from where it is dead-lettered to.
func doReject(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, *timeout)
	defer cancel()
	c, ch := chanOn(0)
	defer c.Close()
	dead := *queue + "-dead"
	for _, name := range []string{*queue, dead} {
		_, err := ch.QueueDelete(name, false, false, false)
		die(err)
	}
	die(declare(ch, dead))
	arguments := amqp.Table{"x-queue-type": *qtype, "x-dead-letter-exchange": "", "x-dead-letter-routing-key": dead}
	_, err := ch.QueueDeclare(*queue, true, false, false, false, arguments)
	die(err)
	_, _ = publish(ctx, 0, *records)
	start := now()
	// Until all have arrived, however often one comes.
	go func() { dialWire(0).subscribe(*queue).settleAll(math.MaxInt64, basicReject) }()
	dialWire(0).subscribe(dead).settleAll(*records, basicAck)
	seconds := float64(now()-start) / 1e9
	emit(map[string]any{"type": *qtype, "records": *records, "seconds": r3(seconds), "msgs_s": int64(float64(*records) / seconds)})
}

// doDeclare: so many queues, each by itself, over eight connections.
func doDeclare(context.Context) {
	start := now()
	var wg sync.WaitGroup
	for part := 0; part < 8; part++ {
		wg.Add(1)
		go func() {
			defer wg.Done()
			w := dialWire(part)
			defer w.close()
			for i := part; i < *queues; i += 8 {
				w.declare(qn(i))
			}
		}()
	}
	wg.Wait()
	seconds := float64(now()-start) / 1e9
	emit(map[string]any{"type": *qtype, "queues": *queues, "seconds": r3(seconds), "declared_s": int64(float64(*queues) / seconds), "urls": len(strings.Split(*urls, ","))})
}
