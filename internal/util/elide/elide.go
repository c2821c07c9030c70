// Package elide removes the values of rows from the errors and statements of servers. Apply it where such text enters.
//
// Servers neither escape nor always close the quotes in a message, so a value cannot be found and deleted. The functions keep what
// is known to be safe instead. Unlike package redact, they have no state, so the pure packages can use them.
package elide

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/lockstep-ha/lockstep/internal/util/sqlcode"
)

// omission stands for a value, or for the rest of a text.
const omission = "[...]"

var (
	// These names follow the value. Only the end of a message is certain not to be a part of the value.
	keyName    = regexp.MustCompile(` for key '[\w.$-]+'$`)
	columnName = regexp.MustCompile(" for column [`'][\\w.$`]+[`'] at row \\d+$")
	// failedGuard is how Lockstep's own scripts stop: they assign the reason to sql_mode.
	failedGuard = regexp.MustCompile(`^[^']*'sql_mode'`)
)

// ServerError returns the message of a server's error if its number rules out a value, and otherwise a description.
func ServerError(number uint64, message string) string {
	if sqlcode.QuotesNoRow(number) || number == sqlcode.WrongValueForVar && failedGuard.MatchString(message) {
		return message
	}
	switch number {
	case sqlcode.DupEntry, sqlcode.DupEntryWithKeyName, sqlcode.DupEntryAutoincrementCase:
		return "Duplicate entry " + omission + keyName.FindString(message)
	case sqlcode.TruncatedWrongValue, sqlcode.TruncatedWrongValueForField:
		return "Incorrect value " + omission + columnName.FindString(message)
	case sqlcode.DataOutOfRange:
		return "A value is out of range in " + omission
	case sqlcode.NoPartitionForGivenValue:
		return "Table has no partition for value " + omission
	case sqlcode.ParseError:
		return "Syntax error near " + omission
	case sqlcode.SignalException:
		return "A trigger or a routine has signaled " + omission
	}
	return "The message is omitted, because it can quote a row"
}

// The servers do not translate what an applier puts around a message.
var (
	applierLead = regexp.MustCompile(`^(?:Worker \d+ failed executing transaction [^;]*; )?` +
		`(?:Could not execute \w+ event on table [^;]*; ?|Error executing row event: )?`)
	applierTail = regexp.MustCompile(`; handler error [\w !]+; the event's (?:master|source) log \S+, end_log_pos \d+$`)
	// conditionEnd follows each of the errors and warnings of a row event.
	conditionEnd = regexp.MustCompile(`, Error_code: (\d+); ?`)
	failedQuery  = regexp.MustCompile(`(?s)^Error '(.*)' on query\. Default database: '(.*?)'\. Query: '(.*?)'?$`)
	// differentErrors has the number 0, and the numbers of the source's and the replica's error in its text.
	differentErrors = regexp.MustCompile(`(?s)^(Query caused different errors on \w+ and \w+)\..*?` +
		`' error code=(\d+) ;.*?', error code=(\d+)\. Default database`)
)

// ApplierError is ServerError for the error of a replica's SQL thread or worker. It keeps the transaction, the table, the
// position and the beginning of the statement. If it omits anything, it says where to read that.
func ApplierError(number uint64, message string) string {
	if message == "" {
		return ""
	}
	lead := applierLead.FindString(message)
	body := message[len(lead):]
	tail := applierTail.FindString(body)
	code := fmt.Sprintf(", Error_code: %d", number)
	kept := lead + applierCause(number, body)
	if kept == message || kept+code+tail == message {
		return message
	}
	return kept + code + tail + " (full text in the server's error log)"
}

func applierCause(number uint64, body string) string {
	const queryMark = "Query: '"
	if parts := differentErrors.FindStringSubmatch(body); parts != nil {
		return fmt.Sprintf("%s: error %s on the source, and %s on the replica", parts[1], parts[2], parts[3])
	}
	if number >= sqlcode.MinClientError && number <= sqlcode.MaxClientError { // an applier is no client
		number = sqlcode.SignalException
	}
	switch parts := failedQuery.FindStringSubmatch(body); {
	case parts != nil && strings.Count(body, queryMark) == 1: // otherwise a value looks like the frame
		statement := Statement(strings.Join(strings.Fields(parts[3]), " "))
		if parts[2] != "" {
			statement = "use `" + parts[2] + "`; " + statement
		}
		return ServerError(number, parts[1]) + "; statement: " + statement
	case strings.Contains(body, queryMark):
		before, _, _ := strings.Cut(body, queryMark)
		return ServerError(number, before+omission)
	case conditionEnd.MatchString(body):
		return ServerError(number, condition(number, body))
	}
	return ServerError(number, body)
}

// condition returns the last message with this number among those of a row event. The others can be warnings about values.
func condition(number uint64, list string) string {
	message, start := omission, 0
	for _, end := range conditionEnd.FindAllStringSubmatchIndex(list, -1) {
		if list[end[2]:end[3]] == strconv.FormatUint(number, 10) {
			message = list[start:end[0]]
		}
		start = end[1]
	}
	return message
}

var (
	// statementHead ends at an executable comment with a string, because the string can contain the end of a comment.
	statementHead = regexp.MustCompile("^(?:`[^`]*`|[\\pL_][\\pL\\d_$]*|[ .;,]|" +
		`/\*M?![^'"]*?\*/|/\*\*/|/\*(?:[^!M*]|M[^!]|\*[^/]).*?\*/)*`)
	comment = regexp.MustCompile(`/\*.*?\*/ *`)
	// sessionFlags is what MariaDB shows before a logged statement whose session had unusual settings.
	sessionFlags = regexp.MustCompile("^(use `(?:[^`]|``)*`; )?set (?:[@.\\w]+=[01](?:, ?)?)+; ")
)

// Statement keeps the keywords and names before the first value of a statement.
func Statement(statement string) string {
	statement = sessionFlags.ReplaceAllString(statement, "$1")
	head := statementHead.FindString(statement)
	if head != statement {
		head = strings.TrimSpace(head) + " " + omission
	}
	return strings.TrimSpace(comment.ReplaceAllString(head, ""))
}

var quotedValue = regexp.MustCompile(`(?s)(Duplicate entry|value:|Query:|syntax to use near) '.*|(partition for value) [^\[].*`)

// QuotedValues cuts a text at the first value that it recognizes. It is for a text whose error number is lost, such as one that an
// older release has stored, and knows only the common English messages.
func QuotedValues(text string) string {
	return quotedValue.ReplaceAllString(text, "$1$2 "+omission)
}
