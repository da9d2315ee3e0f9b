package failures

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

const page = "../../../docs/kafka-retries.md"

func TestThePageShowsTheProgramsThatRunHere(t *testing.T) {
	text, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	blocks := regexp.MustCompile("(?s)<!-- test: skip e2e/suites/failures runs (\\S+) -->\n```\\w+\n(.*?)```").FindAllSubmatch(text, -1)
	if len(blocks) != 6 {
		t.Fatalf("%s has %d programs", page, len(blocks))
	}
	words := func(text []byte) string { return strings.Join(strings.Fields(string(text)), " ") }
	for _, block := range blocks {
		if program, err := os.ReadFile(string(block[1])); err != nil || !strings.Contains(words(program), words(block[2])) {
			t.Errorf("%s differs from the page (%v)", block[1], err)
		}
	}
}

func TestTheProgramsOfThePageRetryAndRejectRecords(t *testing.T) {
	t.Parallel()
	built, clients := os.Getenv("BUILT"), os.Getenv("CLIENTS")
	java := []string{"java", "-Xmx128m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp", clients + "/jars/*"}
	for client, arguments := range map[string][]string{
		"franz-go": {built + "/franz-go"},
		"kafka-go": {built + "/kafka-go"},
		"share":    {built + "/share"},
		"java":     append(java, "consumers/Plain.java"),
		"spring":   append(java, "consumers/Spring.java"),
		"python":   {os.Getenv("PYTHON"), "-B", "consumers/consumer.py"},
	} {
		t.Run(client, func(t *testing.T) {
			t.Parallel()
			s := newScene(t, "page-"+client)
			output, err := os.Create(filepath.Join(t.TempDir(), "output"))
			s.must(err)
			printed := func() string { text, _ := os.ReadFile(output.Name()); return string(text) }
			program := exec.CommandContext(s.ctx, arguments[0], append(arguments[1:], s.name, s.name)...)
			program.Stdout, program.Stderr = output, output
			s.must(program.Start())
			t.Cleanup(func() {
				_, _ = program.Process.Kill(), program.Wait()
				if t.Failed() {
					t.Log(printed())
				}
			})
			for _, value := range []string{"fails", "invalid", "good"} {
				record := &kgo.Record{Topic: s.name, Key: []byte(value), Value: []byte(value)}
				if value == "invalid" {
					// Its report is larger than the default limit of each client.
					record.Headers = []kgo.RecordHeader{{Key: "padding", Value: make([]byte, 1_048_440)}}
				}
				s.must(s.client(kgo.ProducerBatchMaxBytes(2<<20)).ProduceSync(s.ctx, record).FirstErr())
			}
			s.awaitCounts(onlyLetters(2))
			s.same("letters", s.reasons(), []string{"0 delivery_limit", "1 rejected"})
			letter := s.letters("--key", "fails")[0]
			s.same("attempts", letter.Attempts, 4)
			s.same("has the consumer's error", strings.Contains(letter.Error, "the database is away"), !s.isShare())
			s.await("times done", func() any { return strings.Count(printed(), "done good") }, 1)
		})
	}
}
