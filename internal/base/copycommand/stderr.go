package copycommand

import (
	"regexp"
	"strconv"
	"strings"

	"github.com/lockstep-ha/lockstep/internal/util/elide"
	"github.com/lockstep-ha/lockstep/internal/util/redact"
)

const (
	// statementRule is the line that the mariadb client prints before and after a statement that has failed.
	statementRule = "--------------"
	// maxLine is where a longer line is divided.
	maxLine = 64 << 10
)

// clientError is how the servers' client and dump programs print a server's error.
var clientError = regexp.MustCompile(`(?s)^(.*?(?:ERROR|(?:dump|import): Error:?) (\d+)(?: \(\w{5}\))?` +
	`(?: at line \d+(?: in file: '[^']*')?)?[:,] )(.*?)\n?$`)

// errorOutput keeps the end of a command's standard error, without the rows that a client program quotes there.
type errorOutput struct {
	kept, unfinished string
	inStatement      bool
	// closed is set after a message with a value, because nothing marks the last line of a value.
	closed bool
}

// Write implements io.Writer.
func (o *errorOutput) Write(b []byte) (int, error) {
	for part := range strings.Lines(string(b)) {
		if o.unfinished += part; strings.HasSuffix(part, "\n") || len(o.unfinished) > maxLine {
			o.endLine()
		}
	}
	return len(b), nil
}

func (o *errorOutput) endLine() {
	line := o.unfinished
	o.unfinished = ""
	switch {
	case strings.TrimSpace(line) == statementRule:
		o.inStatement = !o.inStatement
		return
	case o.inStatement, o.closed:
		return
	}
	if parts := clientError.FindStringSubmatch(line); parts != nil {
		number, _ := strconv.ParseUint(parts[2], 10, 64) // an overflow gives an unknown number
		if message := elide.ServerError(number, parts[3]); message != parts[3] {
			line, o.closed = parts[1]+message+" (any further output is omitted)", true
		}
	}
	o.kept += line
	o.kept = o.kept[max(len(o.kept)-2*maxOutput, 0):] // more than is shown, so that a secret at the cut is recognized
}

// end returns what to show. Call it after the last Write.
func (o *errorOutput) end() string {
	o.endLine()
	return strings.TrimSpace(printable(redact.Tail(o.kept, maxOutput)))
}
