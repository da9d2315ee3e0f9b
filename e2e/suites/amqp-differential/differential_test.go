package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func TestEveryValueIsWrittenAsItWasRead(t *testing.T) {
	for _, text := range []string{
		`{a=1 b=text c="with blank" d=l:5 e=d:1.5 f=[1 two {g=void}] h=true i="5" j=x:"\x00" k=D:3.14 l=s:-5 m="" n=t:1000}`,
	} {
		parsed, err := (&reader{text: text}).value()
		if err != nil {
			t.Fatal(err)
		}
		var out packer
		if err := out.value(parsed); err != nil {
			t.Fatal(err)
		}
		back := (&unpacker{bytes: out.bytes}).value()
		want := strings.Replace(text, "n=t:1000", "n=true", 1)
		if back.String() != want {
			t.Errorf("%s\ncame back as\n%s", want, back)
		}
	}
}

func TestMistakesInCasesAreFound(t *testing.T) {
	for _, text := range []string{
		"queue.declair queue=$q", "queue.declare quue=$q", "queue.declare queue=$q durabel", "basic.ack delivery-tag={", "wait", "a step behind nothing",
	} {
		if _, err := parseFile("x.txt", "== case\n"+text+"\n"); err == nil {
			t.Errorf("taken: %s", text)
		}
	}
	if _, err := parseFile("x.txt", "== case\n== case\n"); err == nil {
		t.Error("two cases of one name")
	}
}

func TestCasesAreWrittenAsTheyWereRead(t *testing.T) {
	files, err := readCases("cases", "cases/4.2")
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range files {
		text, err := os.ReadFile(f.path)
		if err != nil {
			t.Fatal(err)
		}
		if f.String() != string(text) {
			t.Errorf("%s changes when it is written", filepath.Base(f.path))
		}
	}
}

func TestACaseThatChangesTheWholeBrokerIsPlayedAloneAndSlowOnesFirst(t *testing.T) {
	file, err := parseFile("x.txt", "== alarm\nctl status\n== quick\ndrop\n== slow\nb: await 100\n")
	if err != nil {
		t.Fatal(err)
	}
	alarm, quick, slow := file.Cases[0], file.Cases[1], file.Cases[2]
	if got := rounds(file.Cases); !slices.EqualFunc(got, [][]*Case{{slow, quick}, {alarm}}, slices.Equal) {
		t.Error(got)
	}
}

func TestWhatWasSeenHasOneOrder(t *testing.T) {
	seen := []sight{
		{conn: "a", channel: 0, text: "connection.close"},
		{conn: "b", channel: 1, text: "other"},
		{conn: "a", channel: 2, text: "second channel"},
		{conn: "a", channel: 1, text: "return"},
		{conn: "a", channel: 1, confirmed: []int64{2}},
		{conn: "a", channel: 1, text: "delivery", delivery: true},
		{conn: "a", channel: 1, confirmed: []int64{1}},
		{conn: "a", channel: 1, refused: []int64{3}},
		{conn: "a", channel: 1, text: "cancel"},
	}
	want := []string{"return", "delivery", "confirmed 1 2", "refused 3", "cancel", "2: second channel", "connection.close", "b: other"}
	if got := lines(seen); !slices.Equal(got, want) {
		t.Errorf("%q, not %q", got, want)
	}
}

func TestNamesOfTheBrokerAreCalledByTheirOrder(t *testing.T) {
	n := Names{prefix: "c0-"}
	if got := n.inCase("c0-q amq.gen-xY_ amq.ctag-a amq.gen-z amq.gen-xY_"); got != "$q amq.gen-1 amq.ctag-1 amq.gen-2 amq.gen-1" {
		t.Error(got)
	}
	if got := n.atBroker("queue=$q other=amq.gen-2"); got != "queue=c0-q other=amq.gen-z" {
		t.Error(got)
	}
}

func TestOnlyListedDifferencesAreExplainedAndOnlyThoseThatDifferAreListed(t *testing.T) {
	file := filepath.Join(t.TempDir(), "known")
	text := "# why\nx/a: basic.ack => nothing\tmeant\nx/a: * => *\tno wildcard\ny/a: s => t\tnot run\n"
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	list, err := readKnown(file)
	if err != nil {
		t.Fatal(err)
	}
	found := []Difference{{Where: "x/a: basic.ack"}, {Where: "x/a: basic.ack", Millrace: []string{"closed"}}}
	unexplained, stale := list.judge(found, []string{"x/a", "x/b"})
	if len(unexplained) != 1 || unexplained[0].key() != "x/a: basic.ack => closed" {
		t.Errorf("unexplained: %v", unexplained)
	}
	if len(stale) != 1 || stale[0].key != "x/a: * => *" {
		t.Errorf("stale: %v", stale)
	}
}

func TestThePlayWaitsForTheRestOfAListedAnswer(t *testing.T) {
	list := KnownList{{"a: nack => deliver | cancel", "reason"}, {"a: ack => nothing", "reason"}}
	if !list.expectsMore("a: nack", nil) || !list.expectsMore("a: nack", []string{"deliver"}) {
		t.Error("the listed frames are not awaited")
	}
	if list.expectsMore("a: nack", []string{"deliver", "cancel"}) || list.expectsMore("a: ack", nil) || list.expectsMore("b: nack", nil) {
		t.Error("frames are awaited that are not listed")
	}
}

func TestAKnownDifferenceNeedsAReason(t *testing.T) {
	file := filepath.Join(t.TempDir(), "known")
	if err := os.WriteFile(file, []byte("x/a: s => t\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := readKnown(file); err == nil {
		t.Error("taken without a reason")
	}
}

func TestEachKnownDifferenceNamesAStepOfACase(t *testing.T) {
	files, err := readCases("cases", "cases/4.2")
	if err != nil {
		t.Fatal(err)
	}
	steps := map[string]bool{}
	for _, f := range files {
		for _, c := range f.Cases {
			for _, step := range c.Steps {
				steps[c.Name+": "+step.Text] = true
			}
		}
	}
	for _, file := range []string{"known", "known-4.2"} {
		list, err := readKnown(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, k := range list {
			if where, _, _ := strings.Cut(k.key, " => "); !steps[where] {
				t.Errorf("%s: no such step: %s", file, where)
			}
		}
	}
}
