package main

import (
	"bytes"
	"io"
	"os"
	"regexp"

	"github.com/coreos/go-systemd/v22/journal"
)

// logOutput returns standard error, and adds priorities if that stream goes to systemd's journal.
func logOutput() io.Writer {
	if toJournal, _ := journal.StderrIsJournalStream(); toJournal { // after an error, the log is still usable without priorities
		return journalWriter{os.Stderr}
	}
	return os.Stderr
}

// journalWriter begins each line with a priority of sd-daemon(3), which the journal removes from the message.
type journalWriter struct{ out io.Writer }

// Write takes one whole entry.
func (j journalWriter) Write(entry []byte) (int, error) {
	prefix := priority(entry)
	var text []byte
	for line := range bytes.Lines(entry) {
		text = append(append(text, prefix...), line...)
	}
	if _, err := j.out.Write(text); err != nil {
		return 0, err
	}
	return len(entry), nil
}

// leadingLevel finds the level in either log_format. It precedes all text from servers and users.
var leadingLevel = regexp.MustCompile(`^(?:\{"level":"|\d\S* )(\w+)`)

func priority(entry []byte) string {
	if bytes.HasPrefix(entry, []byte(fatalPrefix)) {
		return "<3>"
	}
	if match := leadingLevel.FindSubmatch(entry); match != nil {
		switch string(match[1]) {
		case "error", "ERR":
			return "<3>"
		case "warn", "WRN":
			return "<4>"
		case "debug", "DBG", "trace", "TRC":
			return "<7>"
		}
	}
	return "<6>" // also for the audit log, which has no level
}
