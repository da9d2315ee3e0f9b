package main

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"
)

// repeat runs the step of each of -clients in a loop for -duration. A step returns the time that it measures.
// The figures leave out -warmup.
func repeat(stepOf func(client int) func() int64) (perSecond float64, latency map[string]any) {
	steps, times := make([]func() int64, *clients), make([][]int64, *clients)
	for i := range steps {
		steps[i] = stepOf(i)
		// The first one finds the coordinator.
		steps[i]()
	}
	from := now() + int64(*warmup)
	until := from + int64(*duration)
	var wait sync.WaitGroup
	for i, step := range steps {
		wait.Go(func() {
			for now() < until {
				if took, ended := step(), now(); ended >= from && ended < until {
					times[i] = append(times[i], took)
				}
			}
		})
	}
	wait.Wait()
	all := slices.Concat(times...)
	return r3(float64(len(all)) / duration.Seconds()), pct(all)
}

func ensureTopic(ctx context.Context) {
	cl := client(base()...)
	defer cl.Close()
	ensure(ctx, cl)
}

// doTransactions measures a commit from the last acknowledgement of its records to the answer to EndTxn.
func doTransactions(ctx context.Context) {
	ensureTopic(ctx)
	values := payloads(*size)
	perSecond, commit := repeat(func(i int) func() int64 {
		cl := client(append(prodOpts(), kgo.TransactionalID(fmt.Sprint(*topic, "-", i)))...)
		return func() int64 {
			batch := make([]*kgo.Record, *records)
			for n := range batch {
				batch[n] = &kgo.Record{Value: values[n%len(values)]}
			}
			die(cl.BeginTransaction())
			die(cl.ProduceSync(ctx, batch...).FirstErr())
			began := now()
			die(cl.EndTransaction(ctx, kgo.TryCommit))
			return now() - began
		}
	})
	emit(map[string]any{"transactions_s": perSecond, "commit": commit})
}
