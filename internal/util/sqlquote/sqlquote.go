// Package sqlquote quotes names and text for SQL.
//
// Except for SQLite, the functions for text differ only in spelling: a server reads the same value from each. They all
// need a session without NO_BACKSLASH_ESCAPES, whose character set is binary or UTF-8. For any other session, write a
// hexadecimal literal with X'%x'. None of them escapes the wildcards of LIKE and GRANT.
package sqlquote

import (
	"bytes"
	"strings"
)

// Identifier quotes the name of a schema, table, column or the like. It is right in every sql_mode.
func Identifier(name string) string { return "`" + strings.ReplaceAll(name, "`", "``") + "`" }

var (
	usual       = strings.NewReplacer(`\`, `\\`, `'`, `''`, "\x00", `\0`)
	oneLine     = strings.NewReplacer(`\`, `\\`, `'`, `''`, "\x00", `\0`, "\n", `\n`, "\r", `\r`)
	backslashed = strings.NewReplacer(`\`, `\\`, `'`, `\'`, "\x00", `\0`, "\n", `\n`, "\r", `\r`,
		`"`, `\"`, "\b", `\b`, "\t", `\t`, "\x1a", `\Z`)
)

// String quotes text. It is the usual choice for a statement that is sent to a server.
func String(text string) string { return "'" + usual.Replace(text) + "'" }

// OneLine is String with escaped line breaks, for a statement that may also be printed or saved as a script.
func OneLine(text string) string { return "'" + oneLine.Replace(text) + "'" }

// Backslashed quotes text as client libraries do, with a backslash for both kinds of quotes and for control characters.
func Backslashed(text string) string { return "'" + backslashed.Replace(text) + "'" }

// AppendBinary appends a quoted value to out. It is for bulk data: it escapes only quotes and backslashes, and makes no copy.
func AppendBinary(out, value []byte) []byte {
	out = append(out, '\'')
	if bytes.IndexByte(value, '\'') < 0 && bytes.IndexByte(value, '\\') < 0 { // many times faster than the loop
		return append(append(out, value...), '\'')
	}
	for _, b := range value {
		if b == '\'' || b == '\\' {
			out = append(out, '\\')
		}
		out = append(out, b)
	}
	return append(out, '\'')
}

// Binary is AppendBinary for a single string.
func Binary(value string) string { return string(AppendBinary(nil, []byte(value))) }

// SQLite quotes text for SQLite, which reads ProxySQL's admin statements. There a backslash is an ordinary character.
func SQLite(text string) string { return "'" + strings.ReplaceAll(text, "'", "''") + "'" }
