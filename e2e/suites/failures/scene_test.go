// Package failures tests what a ConsumerGroup declares about failed records. The script `manifests` has the declarations.
package failures

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

var deadline = flag.Duration("deadline", 4*time.Minute, "fails a test that has not ended after this time")

// A scene is a topic and a group of the same name.
type scene struct {
	*testing.T
	ctx      context.Context
	name     string
	producer *kgo.Client
}

type position struct{ Partition, Offset int }

type letter struct {
	Position              position
	Source, Group, Reason string
	Error                 string
	SourcePosition        position `json:"source_position"`
	Attempts              int
}

type counts struct {
	Reports, Retries, Held int
	ParkedKeys             int                   `json:"parked_keys"`
	DeadLetters            struct{ Records int } `json:"dead_letters"`
}

type job struct {
	State         string
	Done, Refused int
}

func newScene(t *testing.T, name string) *scene {
	ctx, cancel := context.WithTimeout(t.Context(), *deadline)
	t.Cleanup(cancel)
	s := &scene{T: t, ctx: ctx, name: name}
	s.producer = s.client()
	return s
}

// forBothTypes runs the test with a consumer group and with a share group.
func forBothTypes(t *testing.T, prefix string, test func(*scene)) {
	t.Parallel()
	for _, kind := range []string{"consumer", "share"} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			test(newScene(t, prefix+"-"+kind))
		})
	}
}

func (s *scene) isShare() bool { return strings.HasSuffix(s.name, "share") }
func (s *scene) dlq() string   { return s.name + ".dlq" }

func (s *scene) must(err error) {
	s.Helper()
	if err != nil {
		s.Fatalf("%s: %v", s.name, err)
	}
}

func (s *scene) same(what string, got, wanted any) {
	s.Helper()
	if fmt.Sprintf("%+v", got) != fmt.Sprintf("%+v", wanted) {
		s.Fatalf("%s: %s: got %+v, want %+v", s.name, what, got, wanted)
	}
}

// await polls until `look` returns the wanted value.
func (s *scene) await(what string, look func() any, wanted any) {
	s.Helper()
	for {
		got := look()
		if fmt.Sprintf("%+v", got) == fmt.Sprintf("%+v", wanted) {
			return
		} else if s.ctx.Err() != nil {
			s.Fatalf("%s: %s: got %+v, want %+v; counts: %+v", s.name, what, got, wanted, s.counts())
		}
		time.Sleep(100 * time.Millisecond)
	}
}

func options(more ...kgo.Opt) []kgo.Opt {
	return append([]kgo.Opt{
		kgo.SeedBrokers(strings.Split(os.Getenv("KAFKA"), ",")...),
		kgo.UnknownTopicRetries(-1),
		kgo.MetadataMinAge(100 * time.Millisecond),
		kgo.ProducerLinger(0),
		kgo.FetchMaxWait(500 * time.Millisecond),
	}, more...)
}

func (s *scene) client(more ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(options(more...)...)
	s.must(err)
	s.Cleanup(client.Close)
	return client
}

// produce writes the records with the numbers from `first` to before `end`. The value is the number.
func (s *scene) produce(first, end int, key func(int) string) []*kgo.Record {
	var records []*kgo.Record
	for n := first; n < end; n++ {
		trace := kgo.RecordHeader{Key: "trace", Value: fmt.Appendf(nil, "trace-%d", n)}
		records = append(records, &kgo.Record{Topic: s.name, Key: []byte(key(n)), Value: []byte(strconv.Itoa(n)), Headers: []kgo.RecordHeader{trace}})
	}
	s.must(s.producer.ProduceSync(s.ctx, records...).FirstErr())
	return records
}

func ownKey(n int) string { return fmt.Sprintf("key-%d", n) }

func number(record *kgo.Record) int {
	n, _ := strconv.Atoi(string(record.Value))
	return n
}

func header(record *kgo.Record, name string) string {
	for _, header := range record.Headers {
		if header.Key == name {
			return string(header.Value)
		}
	}
	return ""
}

// read returns all records that the topic has now.
func (s *scene) read(topic string) []*kgo.Record {
	ends, err := kadm.NewClient(s.producer).ListEndOffsets(s.ctx, topic)
	s.must(errors.Join(err, ends.Error()))
	left := 0
	ends.Each(func(end kadm.ListedOffset) { left += int(end.Offset) })
	var records []*kgo.Record
	for reader := s.client(kgo.ConsumeTopics(topic)); len(records) < left; {
		records = append(records, reader.PollFetches(s.ctx).Records()...)
		s.must(s.ctx.Err())
	}
	return records
}

// command runs the command line, and returns its standard output. The error has its standard error.
func command(arguments ...string) (string, error) {
	run := exec.Command(os.Getenv("MILLRACE"), arguments...)
	run.Env = append(os.Environ(), "MILLRACE_ADMIN="+os.Getenv("ADMIN"))
	var stderr bytes.Buffer
	run.Stderr = &stderr
	stdout, err := run.Output()
	if err != nil {
		err = fmt.Errorf("millrace %s: %w: %s", strings.Join(arguments, " "), err, &stderr)
	}
	return string(stdout), err
}

func decoded(into any, arguments ...string) error {
	stdout, err := command(append(arguments, "-o", "json")...)
	if err != nil {
		return err
	}
	return json.Unmarshal([]byte(stdout), into)
}

func (s *scene) millrace(into any, arguments ...string) {
	s.Helper()
	s.must(decoded(into, arguments...))
}

// refused requires that the command fails, and that its error contains the text.
func (s *scene) refused(text string, arguments ...string) {
	s.Helper()
	if _, err := command(arguments...); err == nil || !strings.Contains(err.Error(), text) {
		s.Fatalf("%q: got %v, want an error with %q", arguments, err, text)
	}
}

func (s *scene) letters(filter ...string) (letters []letter) {
	s.Helper()
	s.millrace(&letters, append([]string{"dlq", "list", s.dlq()}, filter...)...)
	return letters
}

// counts returns nil while the brokers cannot count.
func (s *scene) counts() *counts {
	response, err := http.Get(os.Getenv("ADMIN") + "/v1/groups/" + s.name + "/failures")
	if err != nil {
		return nil
	}
	defer response.Body.Close()
	var failures struct{ Counts *counts }
	if json.NewDecoder(response.Body).Decode(&failures) != nil {
		return nil
	}
	return failures.Counts
}

func (s *scene) awaitCounts(wanted counts) {
	s.Helper()
	s.await("counts", func() any { return s.counts() }, &wanted)
}

func onlyLetters(records int) (wanted counts) {
	wanted.DeadLetters.Records = records
	return wanted
}

func (s *scene) signal(name string, broker int) {
	s.must(exec.Command("pkill", "-"+name, "-P", os.Getenv("SERVER"), "-f", fmt.Sprintf("broker-%d.properties", broker)).Run())
}
