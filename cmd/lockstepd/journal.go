package main

import (
	"bytes"
	"io"
	"os"
	"regexp"
)

// withPriorities adds priorities to a log that goes to systemd's journal, and leaves any other log as it is.
// A process inherits JOURNAL_STREAM even if its output is redirected, so the variable must name this very stream.
func withPriorities(log io.Writer, journalStream string) io.Writer {
	if file, ok := log.(*os.File); ok && journalStream != "" && streamID(file) == journalStream {
		return journal{log}
	}
	return log
}

// journal begins each line with a priority of sd-daemon(3), which the journal removes from the message.
type journal struct{ out io.Writer }

// Write takes one whole entry.
func (j journal) Write(entry []byte) (int, error) {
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
