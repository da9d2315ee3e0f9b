package main

import (
	"bufio"
	"fmt"
	"slices"
	"strings"
)

// KnownList holds the differences that are meant. An entry excuses one field of one step with exactly these two values.
type KnownList []Difference

// readKnown reads paragraphs: a reason, then one line for each difference, which starts with a tab and has its place,
// Kafka's value and Millrace's value between tabs. A line that starts with # is a comment.
func readKnown(lines *bufio.Scanner) (KnownList, error) {
	var list KnownList
	hasReason := false
	for lines.Scan() {
		line := lines.Text()
		entry, isEntry := strings.CutPrefix(line, "\t")
		if !isEntry {
			hasReason = strings.TrimSpace(line) != "" && !strings.HasPrefix(line, "#")
			continue
		}
		cells := strings.Split(entry, "\t")
		if len(cells) != 3 {
			return nil, fmt.Errorf("%q is not a place and two values between tabs", entry)
		}
		if !hasReason {
			return nil, fmt.Errorf("no reason above %q", entry)
		}
		list = append(list, Difference{cells[0], cells[1], cells[2]})
	}
	return list, lines.Err()
}

// judge returns the differences that are not listed, and the entries of cases that ran without that difference.
func (list KnownList) judge(found []Difference, ran []string) (unexplained, stale []Difference) {
	for _, d := range found {
		if !slices.Contains(list, d) {
			unexplained = append(unexplained, d)
		}
	}
	for _, k := range list {
		isOfCase := func(name string) bool { return strings.HasPrefix(k.Where, name+" ") }
		if slices.ContainsFunc(ran, isOfCase) && !slices.Contains(found, k) {
			stale = append(stale, k)
		}
	}
	return unexplained, stale
}
