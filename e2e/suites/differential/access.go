package main

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// accessCases run against one broker with ../secured.properties. Its SASL_SSL listener is the target's address, and its SSL
// listener has the next port.
var accessCases = map[string]func(*Probe){}

// recordAccess writes Apache Kafka's answers to a file.
func recordAccess(address, credentials, recorded, only string) error {
	target, err := securedTarget("kafka", address, credentials)
	if err != nil {
		return err
	}
	for key, versions := range target.offered {
		if _, hasRow := table[kmsg.Key(key)]; hasRow {
			target.shared[key] = [2]int16{versions[0], min(versions[1], kmsg.RequestForKey(key).MaxVersion())}
		}
	}
	seen, err := playAccess(target, only)
	if err != nil {
		return err
	}
	for name, steps := range seen {
		if last := steps[len(steps)-1]; last.Name == stoppedStep {
			return fmt.Errorf("%s stopped: %s", name, last.End)
		}
	}
	return Recording{Versions: target.shared, Cases: seen}.save(recorded)
}

// checkAccess compares Millrace's answers with those in the file.
func checkAccess(address, credentials, recorded, knownFile, only string) error {
	kafka, err := loadRecording(recorded)
	if err != nil {
		return err
	}
	known, err := loadKnown(knownFile)
	if err != nil {
		return err
	}
	target, err := securedTarget("millrace", address, credentials)
	if err != nil {
		return err
	}
	if missing := withoutRow(target.offered); len(missing) > 0 {
		return fmt.Errorf("offered without a row in access_rows.go: %v", missing)
	}
	target.shared = kafka.Versions
	seen, err := playAccess(target, only)
	if err != nil {
		return err
	}
	var found []Difference
	steps, ran := 0, slices.Sorted(maps.Keys(seen))
	for _, name := range ran {
		found = append(found, compare(name, kafka.Cases[name], seen[name])...)
		steps += len(seen[name])
	}
	return report(known, knownFile, found, steps, ran)
}

// withoutRow names the offered APIs that the table lacks.
func withoutRow(offered map[int16][2]int16) []string {
	var missing []string
	for _, key := range slices.Sorted(maps.Keys(offered)) {
		if _, hasRow := table[kmsg.Key(key)]; !hasRow {
			missing = append(missing, fmt.Sprintf("%s (%d)", kmsg.NameForKey(key), key))
		}
	}
	return missing
}

func securedTarget(name, address, folder string) (*Target, error) {
	credentials, err := loadCredentials(folder)
	if err != nil {
		return nil, err
	}
	target := &Target{name: name, addresses: []string{address}, credentials: credentials, shared: map[int16][2]int16{}}
	if err := target.learn(); err != nil {
		return nil, fmt.Errorf("%s at %s: %w", name, address, err)
	}
	return target, nil
}

func playAccess(target *Target, only string) (map[string][]Step, error) {
	pattern, err := regexp.Compile(only)
	if err != nil {
		return nil, err
	}
	var (
		mutex sync.Mutex
		wait  sync.WaitGroup
	)
	seen := map[string][]Step{}
	slots := make(chan struct{}, casesAtOnce)
	prefix := fmt.Sprintf("d%d-", time.Now().Unix()%1_000_000)
	for name, body := range accessCases {
		if !pattern.MatchString(name) {
			continue
		}
		wait.Go(func() {
			slots <- struct{}{}
			defer func() { <-slots }()
			probe := newProbe(target, name, prefix)
			defer probe.close()
			probe.run(body)
			mutex.Lock()
			defer mutex.Unlock()
			seen[name] = probe.steps()
		})
	}
	wait.Wait()
	if len(seen) == 0 {
		return nil, fmt.Errorf("no case matches %q", only)
	}
	return seen, nil
}
