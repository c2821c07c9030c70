package backend

import (
	"errors"
	"strings"

	"github.com/go-sql-driver/mysql"

	"github.com/lockstep-ha/lockstep/internal/util/redact"
)

// redactError rewrites the server's message in place, so that errors.As finds no secret either.
func redactError(query string, err error) error {
	if my, ok := errors.AsType[*mysql.MySQLError](err); ok {
		my.Message = validText(redact.Reply(query, my.Message))
	}
	return err
}

// redactCell masks secrets in the columns that hold error text or statements.
func redactCell(column, value string) string {
	if value == "" {
		return ""
	}
	switch column {
	case "Last_Error", "Last_IO_Error", "Last_SQL_Error", "ERROR_MESSAGE", "LAST_ERROR_MESSAGE":
		return validText(redact.Text(value))
	case "Info": // of binary log events; it also holds GTIDs, which must stay intact
		return validText(redact.SQL(value))
	}
	return value
}

// validText replaces the binary data and cut characters of a quoted statement. Traces and stores accept only UTF-8.
func validText(text string) string { return strings.ToValidUTF8(text, "\ufffd") }
