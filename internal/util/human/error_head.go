package human

import (
	"regexp"
	"strings"
)

// Servers neither escape nor always close the quotes in a message, so nothing after the first value is safe to keep.
var (
	errorHead     = regexp.MustCompile(`^(?:(?i:table|column|database|type|transaction|collation:) '[\w.$:()-]+'|n't\b|[^'"])*`)
	statementHead = regexp.MustCompile("^(?:`[^`]*`|[\\pL_][\\pL\\d_$]*|[ .;,]|/\\*.*?\\*/)*")
	comment       = regexp.MustCompile(`/\*.*?\*/ *`)
	// sessionFlags is what MariaDB shows before a logged statement whose session had unusual settings.
	sessionFlags = regexp.MustCompile("^(use `(?:[^`]|``)*`; )?set (?:[@.\\w]+=[01](?:, ?)?)+; ")
)

// ErrorHead cuts the error of a replica's SQL thread before the first value or statement that it quotes.
func ErrorHead(message string) string {
	message = strings.Replace(message, "Error '", "", 1) // wraps the error of a statement
	return head(errorHead, message)
}

// StatementHead keeps the keywords and names before the first value of a statement.
func StatementHead(statement string) string {
	statement = sessionFlags.ReplaceAllString(statement, "$1")
	return comment.ReplaceAllString(head(statementHead, statement), "")
}

func head(pattern *regexp.Regexp, text string) string {
	kept := pattern.FindString(text)
	if kept == text {
		return text
	}
	return strings.TrimSpace(strings.TrimSpace(kept) + " [...]")
}
