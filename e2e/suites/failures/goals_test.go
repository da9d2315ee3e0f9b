package failures

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

var measures = flag.Bool("measure", false, "runs the measurements that e2e/peers/README.md lists")

func newMeasurement(t *testing.T, name string) *scene {
	if !*measures {
		t.Skip("needs -measure")
	}
	return newScene(t, name)
}

func TestMeasureWorkersOnOnePartition(t *testing.T) {
	s := newMeasurement(t, "measured-rate-share")
	var done atomic.Int64
	s.produce(0, 150_000, func(n int) string { return ownKey(n % 10_000) })
	s.work(64, func(*kgo.Record) error { time.Sleep(10 * time.Millisecond); done.Add(1); return nil })
	for sample := range 4 {
		began := time.Now()
		before := done.Load()
		s.await("records done", func() any { return done.Load() >= before+30_000 }, true)
		// The members join during the first sample.
		if sample > 0 {
			t.Logf("%.0f records/s", float64(done.Load()-before)/time.Since(began).Seconds())
		}
	}
}

// anonymousMB returns the anonymous resident memory of each broker.
func (s *scene) anonymousMB() (sizes []int) {
	pids, err := exec.Command("pgrep", "-P", os.Getenv("SERVER")).Output()
	s.must(err)
	for pid := range strings.FieldsSeq(string(pids)) {
		status, err := os.ReadFile("/proc/" + pid + "/status")
		s.must(err)
		kib, _ := strconv.Atoi(string(regexp.MustCompile(`RssAnon:\s+(\d+)`).FindSubmatch(status)[1]))
		sizes = append(sizes, kib*1024/1e6)
	}
	return sizes
}

func TestMeasureAMillionHeldRecords(t *testing.T) {
	for _, of := range []struct {
		name         string
		keys, parked int
		failure      error
	}{{"parked", 1_000, 1_000, errPermanent}, {"waiting", 1_000_000, 0, errTransient}, {"waiting-ordered", 1_000_000, 0, errTransient}} {
		s := newMeasurement(t, fmt.Sprintf("measured-%s-share", of.name))
		for first := 0; first < 1_000_000; first += 50_000 {
			s.produce(first, first+50_000, func(n int) string { return ownKey(n % of.keys) })
		}
		before := s.anonymousMB()
		var failures atomic.Int64
		s.work(2, func(*kgo.Record) error { failures.Add(1); return of.failure })
		s.await("failures", func() any { return failures.Load() }, of.keys)
		s.awaitCounts(counts{Held: 1_000_000, ParkedKeys: of.parked})
		t.Logf("%s: MB of each broker: %v before, %v after", of.name, before, s.anonymousMB())
	}
}
