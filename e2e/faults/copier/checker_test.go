package main

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
)

// In both outputs `a` is aborted and `b` commits. The copier of `c` dies during a commit that takes effect, and that of `d`
// during one that does not.
func goodHistory() string {
	lines := []string{"fed 0", "fed 4", "fed 16", "final input 0 0 0 -", "final input 0 1 4 -", "final input 0 2 16 -", "fault kill_broker"}
	for _, request := range lateRequests {
		lines = append(lines, "late "+request)
	}
	for _, topic := range protocols {
		for _, line := range []string{
			"wrote @ @a 2", "abort @ @a", "wrote @ @b 2", "commit @ @b", "wrote @ @d 1", "wrote @ @c 1",
			"read r @ 0 2 0 @b", "read r @ 0 6 16 @c", "read slow @ 0 2 0 @b",
			"final @ 0 2 0 @b", "final @ 0 6 16 @c", "final @ 1 2 4 @b", "position @ 0 3 3",
		} {
			lines = append(lines, strings.ReplaceAll(line, "@", topic))
		}
		for partition := 1; partition < partitions; partition++ {
			lines = append(lines, fmt.Sprint("position ", topic, " ", partition, " 0 0"))
		}
	}
	return strings.Join(lines, "\n") + "\n"
}

func brokenRules(t *testing.T, history string) string {
	facts, err := readFacts(strings.NewReader(strings.ReplaceAll(history, "\n", lineEnd+"\n")))
	if err != nil {
		t.Fatal(err)
	}
	return strings.Join(slices.Sorted(maps.Keys(facts.judge())), ", ")
}

func TestAGoodHistoryPasses(t *testing.T) {
	if rules := brokenRules(t, goodHistory()); rules != "" {
		t.Fatal(rules)
	}
}

func TestPlantedFaultsAreFound(t *testing.T) {
	for _, c := range []struct{ name, old, new, rules string }{
		{"acknowledged input is lost", "fed 4", "fed 4\nfed 8", "input"},
		{"a record is not copied", "fed 4", "fed 4\nfinal input 1 0 1 -", "lost"},
		{"a record is copied twice", "final v2 1 2 4 v2b", "final v2 1 2 4 v2b\nfinal v2 1 4 4 v2d", "duplicated"},
		{"a record has no original", "final v1 1 2 4 v1b", "final v1 1 2 4 v1b\nfinal v1 1 4 20 v1d", "invented"},
		{"a commit misses a partition", "final v2 1 2 4 v2b", "fault none", "lost, torn"},
		{"an acknowledged commit is undone", "wrote v2 v2d 1", "wrote v2 v2d 1\ncommit v2 v2d", "torn"},
		{"half of an unanswered commit is visible", "wrote v1 v1c 1", "wrote v1 v1c 2", "torn"},
		{"a record is of no transaction", "wrote v1 v1c 1", "fault none", "torn"},
		{"an abort becomes a commit", "wrote v2 v2c 1", "wrote v2 v2c 1\nabort v2 v2c", "aborted"},
		{"a reader gets an aborted record", "read slow v2 0 2 0 v2b", "read slow v2 0 0 0 v2a", "aborted"},
		{"a reader gets a record of an open transaction", "read r v1 0 6 16 v1c", "read r v1 0 4 16 v1d", "uncommitted"},
		{"a reader skips a record", "read slow v1 0 2 0 v1b", "read slow v1 0 6 16 v1c", "skipped"},
		{"a reader gets a record twice", "read r v1 0 6 16 v1c", "read r v1 0 6 16 v1c\nread r v1 0 6 16 v1c", "skipped"},
		{"records change places", "final input 0 1 4 -\nfinal input 0 2 16 -", "final input 0 1 16 -\nfinal input 0 2 4 -", "reordered"},
		{"offsets stay behind their records", "position v2 0 3 3", "position v2 0 2 3", "offsets"},
		{"offsets are unknown", "position v1 1 0 0", "fault none", "offsets"},
		{"a transaction hangs", "fed 4", "fed 4\nopen producer 7 in v1-0 since offset 4", "hanging"},
		{"the proxy delays no EndTxn", "late v2 EndTxn", "fault none", "not exercised"},
	} {
		t.Run(c.name, func(t *testing.T) {
			history := strings.Replace(goodHistory(), c.old+"\n", c.new+"\n", 1)
			if rules := brokenRules(t, history); rules != c.rules {
				t.Fatalf("broken: %q, expected: %q", rules, c.rules)
			}
		})
	}
}

func TestACutLineIsLeftOutAndAnUnknownEventIsRefused(t *testing.T) {
	facts, err := readFacts(strings.NewReader("fed 1\nfed 12" + lineEnd + "\n"))
	if err != nil || !slices.Equal(facts.fed, []int{12}) {
		t.Fatal(facts, err)
	}
	if _, err := readFacts(strings.NewReader("comit v1 a" + lineEnd + "\n")); err == nil {
		t.Fatal("an unknown event was accepted")
	}
}
