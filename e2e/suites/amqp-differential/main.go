// Command amqp-differential plays cases of AMQP 0-9-1 to a broker, frame by frame, and compares its answers with RabbitMQ's,
// which stand in the cases. Differences that are meant are listed, with a reason each, in the file of -known; it fails for any
// other, and for a listed one that no longer differs. With -learn the broker is RabbitMQ, and the cases get its answers.
package main

import (
	"flag"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
)

// casesAtOnce bounds how many cases run side by side: most of their time they wait.
const casesAtOnce = 24

func main() {
	var broker Broker
	flag.StringVar(&broker.address, "address", "", "host:port of the broker")
	flag.StringVar(&broker.management, "management", "", "URL of its management API")
	flag.StringVar(&broker.ctl, "ctl", "", "path of its rabbitmqctl")
	dirs := flag.String("cases", "cases,cases/4.2", "folders of the cases, separated by commas")
	knownFile := flag.String("known", "known", "list of known differences")
	only := flag.String("only", "", "pattern of the cases to run; without it all of them")
	learn := flag.Bool("learn", false, "write the broker's answers into the cases")
	flag.Parse()
	if err := run(broker, *dirs, *knownFile, *only, *learn); err != nil {
		fmt.Fprintln(os.Stderr, "amqp-differential:", err)
		os.Exit(1)
	}
}

func run(broker Broker, dirs, knownFile, only string, learn bool) error {
	pattern, err := regexp.Compile(only)
	if err != nil {
		return err
	}
	known, err := readKnown(knownFile)
	if err != nil {
		return err
	}
	files, err := readCases(strings.Split(dirs, ",")...)
	if err != nil {
		return err
	}
	var chosen []*Case
	for _, file := range files {
		for _, c := range file.Cases {
			if pattern.MatchString(c.Name) {
				chosen = append(chosen, c)
			}
		}
	}
	if len(chosen) == 0 {
		return fmt.Errorf("no case matches %q", only)
	}
	var found []Difference
	for _, round := range rounds(chosen) {
		found = append(found, playAll(round, broker, learn, known)...)
	}
	if learn {
		for _, file := range files {
			if err := os.WriteFile(file.path, []byte(file.String()), 0o644); err != nil {
				return err
			}
		}
		for _, d := range found {
			fmt.Printf("%s\n    before    %s\n", d.key(), inOneLine(d.RabbitMQ))
		}
		fmt.Printf("%d cases learnt, %d answers are new\n", len(chosen), len(found))
		return nil
	}
	return report(found, chosen, known)
}

func report(found []Difference, chosen []*Case, known KnownList) error {
	steps, ran := 0, []string{}
	for _, c := range chosen {
		steps += len(c.Steps)
		ran = append(ran, c.Name)
	}
	unexplained, stale := known.judge(found, ran)
	for _, d := range unexplained {
		fmt.Println(d)
	}
	for _, k := range stale {
		fmt.Printf("listed and no longer different: %s\n", k.key)
	}
	fmt.Printf("%d cases, %d steps: %d differences known, %d unexplained, %d listed in vain\n",
		len(ran), steps, len(found)-len(unexplained), len(unexplained), len(stale))
	if len(unexplained)+len(stale) > 0 {
		return fmt.Errorf("not as RabbitMQ does it")
	}
	return nil
}

// rounds says which cases are played together. Those that wait for a timeout begin first, so that the others fill their time;
// what ctl changes holds for the whole broker, so each of those has it to itself.
func rounds(cases []*Case) [][]*Case {
	var slow, quick []*Case
	var alone [][]*Case
	for _, c := range cases {
		switch {
		case c.uses("ctl"):
			alone = append(alone, []*Case{c})
		case c.uses("await"):
			slow = append(slow, c)
		default:
			quick = append(quick, c)
		}
	}
	return append([][]*Case{append(slow, quick...)}, alone...)
}

// playAll plays the cases side by side and returns where the answers are not those that were known. To learn is to keep
// what came.
func playAll(cases []*Case, broker Broker, learn bool, known KnownList) []Difference {
	var (
		mutex sync.Mutex
		found []Difference
		wait  sync.WaitGroup
	)
	slots := make(chan struct{}, casesAtOnce)
	for _, c := range cases {
		wait.Add(1)
		slots <- struct{}{}
		go func() {
			defer wait.Done()
			defer func() { <-slots }()
			play := newPlay(broker, learn)
			defer play.end()
			for _, step := range c.Steps {
				got := play.do(*step)
				for !learn && known.expectsMore(c.Name+": "+step.Text, got) && play.receive(lateQuiet) {
					got = lines(play.seen)
				}
				if !slices.Equal(got, step.Answers) {
					mutex.Lock()
					found = append(found, Difference{c.Name + ": " + step.Text, step.Answers, got})
					mutex.Unlock()
				}
				if learn {
					step.Answers = got
				}
			}
		}()
	}
	wait.Wait()
	slices.SortStableFunc(found, func(a, b Difference) int { return strings.Compare(a.Where, b.Where) })
	return found
}
