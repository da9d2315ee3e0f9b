package failures

import (
	"bytes"
	"encoding/json"
	"io"
	"maps"
	"net/http"
	"os"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
)

type fields = map[string]any

// declare sets the group's policy as the operator does. An empty `refusal` requires that the brokers accept it.
func (s *scene) declare(changed fields, refusal string) {
	s.Helper()
	policy := fields{"topics": []string{s.name}, "topic_prefix": s.name, "max_attempts": 1, "dead_letter_topic": s.dlq(), "max_held_records": 100}
	maps.Copy(policy, changed)
	body, err := json.Marshal(policy)
	s.must(err)
	request, err := http.NewRequestWithContext(s.ctx, "PUT", os.Getenv("ADMIN")+"/v1/groups/"+s.name+"/failures", bytes.NewReader(body))
	s.must(err)
	request.Header.Set("content-type", "application/json")
	response, err := http.DefaultClient.Do(request)
	s.must(err)
	defer response.Body.Close()
	answer, err := io.ReadAll(response.Body)
	s.must(err)
	if (response.StatusCode == http.StatusOK) != (refusal == "") || !strings.Contains(string(answer), refusal) {
		s.Fatalf("%v: got %s %s, want the refusal %q", changed, response.Status, answer, refusal)
	}
}

func (s *scene) topic(name string, flags ...string) {
	s.Helper()
	_, err := command(append([]string{"topic", "put", name}, flags...)...)
	s.must(err)
}

func TestParkIsRemovedOnlyWithoutParkedKeys(t *testing.T) {
	t.Parallel()
	s := newScene(t, "unparked-consumer")
	s.failFirst(1)
	s.produce(0, 1, ownKey)
	s.awaitCounts(counts{Held: 1, ParkedKeys: 1})
	s.declare(fields{"ordered": true}, "1 keys are parked")
	s.resolve("skip", "--all")
	s.awaitCounts(onlyLetters(1))
	s.declare(fields{"ordered": true}, "")
}

func TestExistingTopicsAreAdoptedOnlyIfTheyAreAsSafeAsTheSource(t *testing.T) {
	t.Parallel()
	s := newScene(t, "adopting")
	admin := kadm.NewClient(s.producer)
	create := func(name string, partitions int32, replicas int16) {
		_, err := admin.CreateTopic(s.ctx, partitions, replicas, nil, name)
		s.must(err)
		s.await("the topic "+name, func() any { _, err := command("topic", "show", name); return err }, nil)
	}
	create(s.name, 3, 3)
	s.topic("adopting.compacted", "--config", "cleanup.policy=compact")
	s.declare(fields{"dead_letter_topic": "adopting.compacted", "topic_prefix": "first"}, "is compacted")
	create("single.failed", 1, 1)
	s.declare(fields{"topic_prefix": "single"}, "fewer replicas")

	s.topic("adopting.inbox", "--partitions", "1", "--config", "min.insync.replicas=1")
	s.declare(nil, "")
	var inbox struct {
		Partitions []any
		Configs    map[string]string
	}
	s.millrace(&inbox, "topic", "show", "adopting.inbox")
	s.same("partitions and min ISR", []any{len(inbox.Partitions), inbox.Configs["min.insync.replicas"]}, []any{3, "2"})
}
