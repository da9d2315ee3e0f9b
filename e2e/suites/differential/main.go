// Command differential sends the same requests to Apache Kafka and to Millrace and compares what a client sees: every
// error code and every visible effect. Differences that are meant are listed, with a reason each, in the file of -known;
// it fails for any other, and for a listed one that no longer differs.
package main

import (
	"bufio"
	"flag"
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"
)

// cases by name; a name is what the list of known differences and -only go by.
var cases = map[string]func(*Probe){}

// casesAtOnce bounds how many cases run side by side: most of their time is spent in the brokers.
const casesAtOnce = 6

func main() {
	kafka := flag.String("kafka", "", "addresses of Apache Kafka, with commas")
	millrace := flag.String("millrace", "", "addresses of Millrace, with commas")
	knownFile := flag.String("known", "known", "list of known differences")
	only := flag.String("only", "", "pattern of the cases to run; without it all of them")
	credentials := flag.String("credentials", "", "folder of certificates and keys; selects the cases about access")
	recorded := flag.String("recorded", "", "with -credentials: the file that -kafka writes and -millrace is compared with")
	fresh := flag.Bool("fresh", false, "the clusters are new: use the same names in every run")
	flag.Parse()
	var err error
	switch {
	case *credentials == "":
		err = run(strings.Split(*kafka, ","), strings.Split(*millrace, ","), *knownFile, *only, namePrefix(*fresh))
	case *kafka != "":
		err = recordAccess(*kafka, *credentials, *recorded, *only)
	default:
		err = checkAccess(*millrace, *credentials, *recorded, *knownFile, *only)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "differential:", err)
		os.Exit(1)
	}
}

// namePrefix begins the names of a run. Kafka's choice of a coordinator and the order of its sets follow the hashes of
// names, so the names change only where a cluster may hold those of an earlier run.
func namePrefix(fresh bool) string {
	if fresh {
		return "d0-"
	}
	return fmt.Sprintf("d%d-", time.Now().Unix()%1_000_000)
}

func run(kafka, millrace []string, knownFile, only, prefix string) error {
	pattern, err := regexp.Compile(only)
	if err != nil {
		return err
	}
	if !slices.ContainsFunc(slices.Collect(maps.Keys(cases)), pattern.MatchString) {
		return fmt.Errorf("no case matches %q", only)
	}
	known, err := loadKnown(knownFile)
	if err != nil {
		return err
	}
	targets, err := connect(kafka, millrace)
	if err != nil {
		return err
	}
	found, steps, ran := runCases(targets, pattern, prefix)
	return report(known, knownFile, found, steps, ran)
}

func loadKnown(path string) (KnownList, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	known, err := readKnown(bufio.NewScanner(file))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return known, nil
}

// report prints the differences that the list does not excuse, and fails if there is one.
func report(known KnownList, knownFile string, found []Difference, steps int, ran []string) error {
	unexplained, stale := known.judge(found, ran)
	for _, d := range unexplained {
		fmt.Println(d)
	}
	for _, k := range stale {
		fmt.Printf("listed in %s and not found: %s\n", knownFile, k)
	}
	fmt.Printf("%d cases, %d requests: %d differences known, %d unexplained, %d listed in vain\n",
		len(ran), steps, len(found)-len(unexplained), len(unexplained), len(stale))
	if len(unexplained)+len(stale) > 0 {
		return fmt.Errorf("not as Apache Kafka does it")
	}
	return nil
}

// runCases runs the cases whose names match on both targets; says what differed, how many requests each target got,
// and which cases ran.
func runCases(targets [2]*Target, pattern *regexp.Regexp, prefix string) ([]Difference, int, []string) {
	var (
		mutex sync.Mutex
		found []Difference
		steps int
		ran   []string
		wait  sync.WaitGroup
	)
	slots := make(chan struct{}, casesAtOnce)
	// Kafka verifies the writes of all transactions in one request, and maps each error by the version of the first write.
	var oneTransactionCase sync.Mutex
	for name, body := range cases {
		if !pattern.MatchString(name) || strings.HasPrefix(name, threeBrokers) != (len(targets[0].brokers) == 3) {
			continue
		}
		ran = append(ran, name)
		wait.Add(1)
		go func() {
			defer wait.Done()
			if strings.HasPrefix(name, "transactions/") {
				oneTransactionCase.Lock()
				defer oneTransactionCase.Unlock()
			}
			slots <- struct{}{}
			defer func() { <-slots }()
			var seen [2][]Step
			var both sync.WaitGroup
			for i, target := range targets {
				both.Add(1)
				go func() {
					defer both.Done()
					probe := newProbe(target, name, prefix)
					defer probe.close()
					probe.run(body)
					seen[i] = probe.steps()
				}()
			}
			both.Wait()
			mutex.Lock()
			defer mutex.Unlock()
			found = append(found, compare(name, seen[0], seen[1])...)
			steps += len(seen[0])
		}()
	}
	wait.Wait()
	return found, steps, ran
}
