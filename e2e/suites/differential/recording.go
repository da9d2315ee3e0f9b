package main

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
)

// A Recording holds Apache Kafka's answers, so that Millrace can be compared with them while Kafka does not run.
type Recording struct {
	// The lowest and the highest version in which each API was asked.
	Versions map[int16][2]int16
	Cases    map[string][]Step
}

const recordingHeader = `# Answers of Apache Kafka. "run --record" writes this file.
# "api KEY LOWEST HIGHEST" gives versions. A step has its name, its end, and its fields as PATH=VALUE, each behind a tab.
`

func (r Recording) String() string {
	var text strings.Builder
	text.WriteString(recordingHeader)
	for _, key := range slices.Sorted(maps.Keys(r.Versions)) {
		fmt.Fprintf(&text, "api %d %d %d\n", key, r.Versions[key][0], r.Versions[key][1])
	}
	for _, name := range slices.Sorted(maps.Keys(r.Cases)) {
		fmt.Fprintf(&text, "\ncase %s\n", name)
		for _, step := range r.Cases[name] {
			fmt.Fprintf(&text, "\t%s\t%s", step.Name, step.End)
			for _, path := range slices.Sorted(maps.Keys(step.Fields)) {
				fmt.Fprintf(&text, "\t%s=%s", path, step.Fields[path])
			}
			text.WriteString("\n")
		}
	}
	return text.String()
}

func (r Recording) save(path string) error { return os.WriteFile(path, []byte(r.String()), 0o644) }

func loadRecording(path string) (Recording, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return Recording{}, err
	}
	return parseRecording(string(text))
}

func parseRecording(text string) (Recording, error) {
	r := Recording{Versions: map[int16][2]int16{}, Cases: map[string][]Step{}}
	name := ""
	for line := range strings.SplitSeq(text, "\n") {
		cells := strings.Split(line, "\t")
		switch {
		case line == "" || strings.HasPrefix(line, "#"):
		case strings.HasPrefix(line, "case "):
			name = strings.TrimPrefix(line, "case ")
		case cells[0] == "" && len(cells) >= 3:
			step := Step{Name: cells[1], End: cells[2], Fields: map[string]string{}}
			for _, field := range cells[3:] {
				path, value, _ := strings.Cut(field, "=")
				step.Fields[path] = value
			}
			r.Cases[name] = append(r.Cases[name], step)
		default:
			var key, lowest, highest int16
			if _, err := fmt.Sscanf(line, "api %d %d %d", &key, &lowest, &highest); err != nil {
				return r, fmt.Errorf("%q is no line of a recording", line)
			}
			r.Versions[key] = [2]int16{lowest, highest}
		}
	}
	return r, nil
}
