// Command copier has the clients, the proxy and the checker of ../exactly-once. history.go describes what they write down.
//
//	copier prepare           creates the topics
//	copier feed              writes numbered records to the input, until its standard input ends
//	copier copy              copies the input to the output of -protocol in transactions
//	copier read              follows both outputs with read_committed
//	copier proxy             stands between these clients and the brokers, and delivers requests late or twice
//	copier coordinator       prints the broker that coordinates the transactional id -name, or the group of -protocol
//	copier lag               prints how many input records the two groups have not committed
//	copier unexercised       prints the kinds of request that the proxy has not yet delivered late
//	copier survey            waits until no transaction is open, and writes down what the cluster holds
//	copier check             judges the history
package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	inputTopic     = "input"
	partitions     = 4
	sessionTimeout = 4 * time.Second
	// Ends the transaction of a dead or paused copier.
	transactionTimeout = 6 * time.Second
)

// The versions of the transaction protocol (KIP-890). Each has a group and an output topic of the same name.
var protocols = []string{"v1", "v2"}

var (
	flags       = flag.NewFlagSet("copier", flag.ExitOnError)
	brokers     = flags.String("brokers", "", "bootstrap list; for the proxy, the brokers' own addresses")
	historyPath = flags.String("history", "", "file that all processes append to")
	name        = flags.String("name", "", "client id, and transactional id of a copier")
	protocol    = flags.String("protocol", "", "v1 or v2")
	rate        = flags.Int("rate", 200, "feed: records each second")
	seed        = flags.Uint64("seed", 0, "seeds the choices of a copier or of the proxy")
	patience    = flags.Duration("patience", time.Minute, "limit for prepare, coordinator, lag and survey")
)

func main() {
	modes := map[string]func(context.Context) error{
		"prepare": bounded(prepare), "coordinator": bounded(printCoordinator), "lag": bounded(printLag), "survey": survey,
		"feed": feed, "copy": copyInput, "read": follow, "proxy": runProxy, "unexercised": printUnexercised, "check": checkFile,
	}
	if len(os.Args) < 2 || modes[os.Args[1]] == nil {
		fmt.Fprintln(os.Stderr, "usage: copier prepare|feed|copy|read|proxy|coordinator|lag|unexercised|survey|check [flags]")
		os.Exit(2)
	}
	flags.Parse(os.Args[2:])
	if err := modes[os.Args[1]](context.Background()); err != nil {
		fmt.Fprintln(os.Stderr, time.Now().Format("15:04:05.000"), "copier", os.Args[1]+":", err)
		os.Exit(1)
	}
}

func bounded(mode func(context.Context) error) func(context.Context) error {
	return func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, *patience)
		defer cancel()
		return mode(ctx)
	}
}

// clientOptions make a client leave a broker that hangs after seconds, and retry soon.
func clientOptions(more ...kgo.Opt) []kgo.Opt {
	stamp := func() string { return time.Now().Format("15:04:05.000 ") }
	return append([]kgo.Opt{
		kgo.SeedBrokers(strings.Split(*brokers, ",")...), kgo.ClientID(*name),
		kgo.WithLogger(kgo.BasicLogger(os.Stderr, kgo.LogLevelInfo, stamp)),
		kgo.RequestTimeoutOverhead(2 * time.Second), kgo.ProduceRequestTimeout(2 * time.Second), kgo.FetchMaxWait(500 * time.Millisecond),
		kgo.MetadataMinAge(100 * time.Millisecond), kgo.RetryBackoffFn(func(tries int) time.Duration { return time.Duration(min(tries, 10)) * 30 * time.Millisecond }),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.UnknownTopicRetries(-1), kgo.FetchIsolationLevel(kgo.ReadCommitted()),
	}, more...)
}
