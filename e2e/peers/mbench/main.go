// mbench: a neutral load generator for MQTT 3.1.1, with one JSON object for each result on standard output.
//
//	mbench publish  -clients 100 -window 20 -records N   QoS 1 messages a second, to -topic/CLIENT
//	mbench idle                                          connections with a QoS 0 subscription each
//	mbench fanout                                        QoS 0 subscribers of one topic
//	mbench sessions -first 0 -clients 10000              lasting sessions with wills, for e2e/faults/many-sessions
//	mbench follow   -filter 'wills/#' -name watcher      a lasting session that prints each message
//
// All but follow take one step for each line of standard input, so that the caller can measure the brokers between steps.
package main

import (
	"bufio"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

var (
	fs        = flag.NewFlagSet("mbench", flag.ExitOnError)
	addresses = fs.String("addresses", "127.0.0.1:26701", "HOST:PORT of each broker, with commas; client i starts at address i mod n")
	user      = fs.String("user", "guest", "VHOST:USER selects a virtual host")
	password  = fs.String("password", "guest", "")
	name      = fs.String("name", "mbench", "the prefix of the client ids")
	clients   = fs.Int("clients", 100, "publish, sessions: connections")
	first     = fs.Int("first", 0, "sessions: the number of the first client")
	records   = fs.Int("records", 100000, "publish: messages of all clients; sessions: queued messages of each client")
	size      = fs.Int("size", 100, "payload bytes")
	window    = fs.Int("window", 20, "publish: unacknowledged messages of each client")
	parallel  = fs.Int("parallel", 200, "clients that connect and subscribe at once")
	topic     = fs.String("topic", "devices", "publish: the first level of the topics")
	filter    = fs.String("filter", "#", "follow: the topic filter")
	timeout   = fs.Duration("timeout", 120*time.Second, "the longest time without progress")
)

type result map[string]any

var modes = map[string]func(){"publish": doPublish, "idle": doIdle, "fanout": doFanout, "sessions": doSessions, "follow": doFollow}

func main() {
	if len(os.Args) < 2 || modes[os.Args[1]] == nil {
		fmt.Fprintln(os.Stderr, "usage: mbench publish|idle|fanout|sessions|follow [flags]; -h names the flags")
		os.Exit(2)
	}
	die(fs.Parse(os.Args[2:]))
	modes[os.Args[1]]()
}

func die(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, "mbench:", err)
		os.Exit(1)
	}
}

func emit(found result) { die(json.NewEncoder(os.Stdout).Encode(found)) }

func brokers() []string { return strings.Split(*addresses, ",") }

// steps answers each line of standard input. A line is the name of a step, and its numbers.
func steps(known map[string]func(numbers []int) result) {
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		words := strings.Fields(lines.Text())
		if len(words) == 0 || known[words[0]] == nil {
			die(fmt.Errorf("%q is no step of this mode", lines.Text()))
		}
		numbers := make([]int, len(words)-1)
		for i := range numbers {
			_, err := fmt.Sscan(words[i+1], &numbers[i])
			die(err)
		}
		emit(measured(func() result { return known[words[0]](numbers) }))
	}
}

// measured adds the duration of the work, and this program's CPU time meanwhile.
func measured(work func() result) result {
	began, before := time.Now(), cpuSeconds()
	found := work()
	found["seconds"], found["client_cpu_s"] = time.Since(began).Seconds(), cpuSeconds()-before
	return found
}

func cpuSeconds() float64 {
	var usage syscall.Rusage
	die(syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano()).Seconds()
}

// each calls work for 0 to count-1, atOnce of them at a time.
func each(count, atOnce int, work func(i int)) {
	var next atomic.Int64
	var workers sync.WaitGroup
	for range min(count, atOnce) {
		workers.Go(func() {
			for i := int(next.Add(1)) - 1; i < count; i = int(next.Add(1)) - 1 {
				work(i)
			}
		})
	}
	workers.Wait()
}
