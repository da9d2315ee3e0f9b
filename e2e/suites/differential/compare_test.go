package main

import (
	"bufio"
	"strings"
	"testing"
)

func step(name, end string, fields ...string) Step {
	s := Step{Name: name, End: end, Fields: map[string]string{}}
	for i := 0; i < len(fields); i += 2 {
		s.Fields[fields[i]] = fields[i+1]
	}
	return s
}

func wheres(found []Difference) string {
	var all []string
	for _, d := range found {
		all = append(all, d.Where)
	}
	return strings.Join(all, "; ")
}

func TestEveryKindOfDifferenceIsFound(t *testing.T) {
	for _, c := range []struct {
		name            string
		kafka, millrace []Step
		want            string
	}{
		{"nothing", []Step{step("a", "answered", "E", "0")}, []Step{step("a", "answered", "E", "0")}, ""},
		{"a value", []Step{step("a", "answered", "E", "0")}, []Step{step("a", "answered", "E", "1")}, "c a: E"},
		{"a field more", []Step{step("a", "answered")}, []Step{step("a", "answered", "E", "1")}, "c a: E"},
		{"an element more", []Step{step("a", "answered", "T", "[x]", "T[x].E", "0")}, []Step{step("a", "answered", "T", "[]")}, "c a: T"},
		{"the end", []Step{step("a", "closed")}, []Step{step("a", "answered", "E", "1")}, "c a: end"},
		{"neither can go on", []Step{step("stopped", "why")}, []Step{step("stopped", "why")}, "c flow: stopped"},
		{"a step less", []Step{step("a", "closed"), step("b", "closed")}, []Step{step("a", "closed")}, "c flow: step"},
	} {
		if got := wheres(compare("c", c.kafka, c.millrace)); got != c.want {
			t.Errorf("%s: found %q, not %q", c.name, got, c.want)
		}
	}
}

func TestListsAreShortenedToWhatOnlyOneHas(t *testing.T) {
	for _, c := range [][4]string{
		{"[a b c]", "[a c d]", "also [b]", "also [d]"},
		{"[a b c]", "[c a]", "[a b c]", "[c a]"},
		{"[a]", "null", "[a]", "null"},
	} {
		if k, m := withoutShared(c[0], c[1]); k != c[2] || m != c[3] {
			t.Errorf("%s and %s became %s and %s", c[0], c[1], k, m)
		}
	}
}

func TestAnEntryExcusesOnePlaceWithItsTwoValues(t *testing.T) {
	text := "# why\nmeant\n\tx/a b v3: E\t1\t2\n\tx/a b v4: E\t1\t2\n\tx/a b v*: F\t1\t2\n\nnot run\n\ty/a s: E\t1\t2\n"
	list, err := readKnown(bufio.NewScanner(strings.NewReader(text)))
	if err != nil {
		t.Fatal(err)
	}
	found := []Difference{{"x/a b v3: E", "1", "2"}, {"x/a b v4: E", "1", "3"}, {"x/a b v3: F", "1", "2"}}
	unexplained, stale := list.judge(found, []string{"x/a b"})
	if got := wheres(unexplained); got != "x/a b v4: E; x/a b v3: F" {
		t.Errorf("unexplained: %q", got)
	}
	if got := wheres(stale); got != "x/a b v4: E; x/a b v*: F" {
		t.Errorf("stale: %q", got)
	}
}

func TestAKnownDifferenceNeedsAReasonAndBothValues(t *testing.T) {
	for _, text := range []string{"\tx s: E\t1\t2\n", "meant\n\n\tx s: E\t1\t2\n", "meant\n\tx s: E\n"} {
		if _, err := readKnown(bufio.NewScanner(strings.NewReader(text))); err == nil {
			t.Errorf("%q was taken", text)
		}
	}
}
