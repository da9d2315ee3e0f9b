package main

import (
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// The case "cluster/api versions" fails unless `known` has exactly the differences between the two answers. This test
// holds those lines to the table in the docs.
func TestApiVersionsDiffersOnlyByTheKeysThatTheDocsList(t *testing.T) {
	known, err := loadKnown("known")
	if err != nil {
		t.Fatal(err)
	}
	documented := "also [" + strings.Join(documentedKeys(t), " ") + "]"
	lines := 0
	for _, d := range known {
		if !strings.HasPrefix(d.Where, "cluster/api versions ") || !strings.Contains(d.Where, ": ApiKeys") {
			continue
		}
		lines++
		if !strings.HasSuffix(d.Where, ": ApiKeys") || d.Kafka != documented || d.Millrace != "also []" {
			t.Errorf("%s\n    the docs say that Kafka has %s", d, documented)
		}
	}
	if lines == 0 {
		t.Errorf("no difference is known, and the docs say that Kafka has %s", documented)
	}
}

// documentedKeys reads the first column of the table, in the order in which lists are compared.
func documentedKeys(t *testing.T) []string {
	page, err := os.ReadFile("../../../docs/kafka.md")
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(page), "\n### APIs that are not offered\n")
	section, _, _ = strings.Cut(section, "\n#")
	var keys []string
	for _, row := range regexp.MustCompile(`(?m)^\| (\d+)(?: to (\d+))? \|`).FindAllStringSubmatch(section, -1) {
		first, _ := strconv.Atoi(row[1])
		last, _ := strconv.Atoi(row[2])
		for key := first; key <= max(first, last); key++ {
			keys = append(keys, strconv.Itoa(key))
		}
	}
	slices.Sort(keys)
	return keys
}
