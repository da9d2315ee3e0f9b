package main

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// A File holds cases, and remembers everything else that it says.
type File struct {
	path  string
	lines []line
	Cases []*Case
}

type Case struct {
	// File and title: "codes/unknown tag".
	Name  string
	Steps []*Step
}

func (c *Case) uses(verb string) bool {
	return slices.ContainsFunc(c.Steps, func(s *Step) bool {
		d, err := parseStep(s.Text)
		return err == nil && d.verb == verb
	})
}

// line is a step, or something to be written as it was.
type line struct {
	text string
	step *Step
}

const (
	title  = "== "
	answer = "    "
)

func readCases(dirs ...string) ([]*File, error) {
	var paths []string
	for _, dir := range dirs {
		found, err := filepath.Glob(filepath.Join(dir, "*.txt"))
		if err != nil || len(found) == 0 {
			return nil, fmt.Errorf("no cases in %s: %v", dir, err)
		}
		paths = append(paths, found...)
	}
	var files []*File
	for _, path := range paths {
		text, err := os.ReadFile(path)
		if err != nil {
			return nil, err
		}
		file, err := parseFile(path, string(text))
		if err != nil {
			return nil, err
		}
		files = append(files, file)
	}
	return files, nil
}

func parseFile(path, text string) (*File, error) {
	f := &File{path: path}
	base := strings.TrimSuffix(filepath.Base(path), ".txt")
	var (
		current *Case
		step    *Step
		names   = map[string]bool{}
	)
	for i, l := range strings.Split(strings.TrimSuffix(text, "\n"), "\n") {
		wrong := func(why any) (*File, error) { return nil, fmt.Errorf("%s:%d: %v", path, i+1, why) }
		switch {
		case strings.HasPrefix(l, title):
			current, step = &Case{Name: base + "/" + strings.TrimPrefix(l, title)}, nil
			if names[current.Name] {
				return wrong("a second case of this name")
			}
			names[current.Name] = true
			f.Cases = append(f.Cases, current)
		case strings.HasPrefix(l, answer):
			if step == nil {
				return wrong("an answer to nothing")
			}
			step.Answers = append(step.Answers, strings.TrimPrefix(l, answer))
			continue
		case l == "" || strings.HasPrefix(l, "#"):
		default:
			if current == nil {
				return wrong("a step before the first case")
			}
			if _, err := parseStep(l); err != nil {
				return wrong(err)
			}
			step = &Step{Text: l}
			current.Steps = append(current.Steps, step)
			f.lines = append(f.lines, line{step: step})
			continue
		}
		f.lines = append(f.lines, line{text: l})
	}
	return f, nil
}

func (f *File) String() string {
	var out strings.Builder
	for _, l := range f.lines {
		if l.step == nil {
			out.WriteString(l.text + "\n")
			continue
		}
		out.WriteString(l.step.Text + "\n")
		for _, a := range l.step.Answers {
			out.WriteString(answer + a + "\n")
		}
	}
	return out.String()
}
