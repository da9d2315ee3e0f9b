package main

import (
	"fmt"
	"os"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
)

// A history has one event a line. TOPIC is the input, or an output and its group. N is a record's number in the input.
//
//	fed N                                      the brokers acknowledged input record N
//	wrote TOPIC TRANSACTION COUNT              a copier is about to write so many records
//	abort TOPIC TRANSACTION                    the copier will not ask for a commit, or was told of the abort
//	commit TOPIC TRANSACTION                   the brokers acknowledged the commit
//	read READER TOPIC PARTITION OFFSET N TRANSACTION    a read_committed reader got this record
//	final TOPIC PARTITION OFFSET N TRANSACTION          the same for the last reading, from the start
//	position TOPIC PARTITION COMMITTED END     the group's offset in the input at the end, and the end of that partition
//	open WHERE...                              a transaction was still open long after the last copier had died
//	late PROTOCOL API                          a broker answered a request that the proxy delivered late
//	fault NAME                                 a fault begins
//
// Without `commit` and `abort` the outcome of a transaction is unknown, and either one is right.

// A History is shared by processes that may be killed at any time, so each batch of events is one write.
type History struct{ file *os.File }

func openHistory() (History, error) {
	file, err := os.OpenFile(*historyPath, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o644)
	return History{file}, err
}

func (h History) add(event ...any) { h.write(fmt.Sprintln(event...)) }

// addRecords writes an event for each record, behind the given words.
func (h History) addRecords(words string, records []*kgo.Record) {
	var lines strings.Builder
	for _, r := range records {
		fmt.Fprintln(&lines, words, r.Topic, r.Partition, r.Offset, string(r.Value))
	}
	h.write(lines.String())
}

// write begins with a line break: SIGKILL can cut a write short, and the next event must not continue that line.
// The mark at the end of each line tells whole lines from cut ones.
func (h History) write(lines string) {
	if lines == "" {
		return
	}
	if _, err := h.file.WriteString("\n" + strings.ReplaceAll(lines, "\n", lineEnd+"\n")); err != nil {
		panic(err)
	}
}

const lineEnd = " ;"

// noTransaction stands in the records of the input, where those of an output name their transaction.
const noTransaction = "-"
