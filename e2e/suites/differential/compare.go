package main

import (
	"fmt"
	"slices"
	"sort"
	"strings"
)

// A Step is one request and what was seen of its answer.
type Step struct {
	Name string
	// How it ended: answered, closed, silent, or why the case could not go on.
	End string
	// What was answered: path of a field to its value.
	Fields map[string]string
}

// A Difference is one value that is not the same.
type Difference struct {
	// Case, step and field: "produce/codecs bad-gzip: Topics[t].Partitions[0].ErrorCode".
	Where           string
	Kafka, Millrace string
}

func (d Difference) String() string {
	return fmt.Sprintf("%s\n    kafka    %s\n    millrace %s", d.Where, d.Kafka, d.Millrace)
}

// stoppedStep is the last step of a case that could not go on.
const stoppedStep = "stopped"

// absent is the value of a field that only the other side has.
const absent = "(absent)"

func compare(name string, kafka, millrace []Step) []Difference {
	var found []Difference
	differ := func(step, field, k, m string) {
		if k != m {
			k, m = withoutShared(k, m)
			found = append(found, Difference{name + " " + step + ": " + field, k, m})
		}
	}
	for i := range max(len(kafka), len(millrace)) {
		if i >= len(kafka) || i >= len(millrace) || kafka[i].Name != millrace[i].Name {
			at := func(steps []Step) string {
				if i < len(steps) {
					return steps[i].Name
				}
				return absent
			}
			differ("flow", "step", at(kafka), at(millrace))
			break
		}
		k, m := kafka[i], millrace[i]
		if k.Name == stoppedStep || m.Name == stoppedStep {
			// A case that cannot go on shows nothing, even where neither can.
			found = append(found, Difference{name + " flow: " + stoppedStep, k.End, m.End})
			break
		}
		if k.End != m.End {
			differ(k.Name, "end", k.End, m.End)
			continue
		}
		fields := map[string]bool{}
		for f := range k.Fields {
			fields[f] = true
		}
		for f := range m.Fields {
			fields[f] = true
		}
		for f := range fields {
			if within(f, k.Fields, m.Fields) {
				continue
			}
			value := func(of map[string]string) string {
				if v, ok := of[f]; ok {
					return v
				}
				return absent
			}
			differ(k.Name, f, value(k.Fields), value(m.Fields))
		}
	}
	sort.Slice(found, func(i, j int) bool { return found[i].Where < found[j].Where })
	return found
}

// within says whether field belongs to an element that one side's list has not: the list then says so for all of it.
func within(field string, kafka, millrace map[string]string) bool {
	_, k := kafka[field]
	_, m := millrace[field]
	if k && m {
		return false
	}
	for i, c := range field {
		if c == '[' || c == '{' {
			if list := field[:i]; kafka[list] != millrace[list] {
				return true
			}
		}
	}
	return false
}

// withoutShared shortens two lists to the elements that the other one lacks. Lists whose shared elements are in
// another order, and all other values, stay whole.
func withoutShared(kafka, millrace string) (string, string) {
	elements := func(value string) ([]string, bool) {
		inner, opens := strings.CutPrefix(value, "[")
		inner, closes := strings.CutSuffix(inner, "]")
		return strings.Fields(inner), opens && closes
	}
	split := func(list, other []string) (shared, own []string) {
		for _, element := range list {
			if slices.Contains(other, element) {
				shared = append(shared, element)
			} else {
				own = append(own, element)
			}
		}
		return shared, own
	}
	k, isList := elements(kafka)
	m, isListToo := elements(millrace)
	sharedK, ownK := split(k, m)
	sharedM, ownM := split(m, k)
	if !isList || !isListToo || len(sharedK) == 0 || !slices.Equal(sharedK, sharedM) {
		return kafka, millrace
	}
	return fmt.Sprint("also ", ownK), fmt.Sprint("also ", ownM)
}
