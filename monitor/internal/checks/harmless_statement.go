package checks

import "regexp"

// This file has the one rule for which errant statements are harmless. A statement counts only if it is a whole transaction.

// defaultDatabase precedes a statement in SHOW BINLOG EVENTS. No comment may follow, because a comment can be executable.
const defaultDatabase = "^(?:use `(?:[^`]|``)*`; )?"

// housekeeping matches the statements that change no data. ANALYZE needs its TABLE: MariaDB's ANALYZE UPDATE runs the update.
var housekeeping = regexp.MustCompile("(?i)" + defaultDatabase + `\s*(?:FLUSH\s|(?:ANALYZE|OPTIMIZE)\s+TABLES?\b)`)

// socketLogin matches what the MySQL packages of Debian and Ubuntu run at each upgrade, as the server rewrites it for its log.
// The name after AS is that of a system user, and arrives masked like a password.
var socketLogin = regexp.MustCompile(defaultDatabase +
	`ALTER USER '(root|debian-sys-maint)'@'localhost' IDENTIFIED WITH 'auth_socket'(?: AS '[^'\\]*')?(?: /\* xid=\d+ \*/)?$`)

// judgeStatement reports whether a logged statement is harmless. If it also returns the name of a local account, that holds only
// if the account has no password on the primary: otherwise the statement has removed that password.
func judgeStatement(text string) (account string, harmless bool) {
	if match := socketLogin.FindStringSubmatch(text); match != nil {
		return match[1], true
	}
	return "", housekeeping.MatchString(text)
}

// changesNothing reports whether a logged statement is harmless without any condition.
func changesNothing(text string) bool {
	account, harmless := judgeStatement(text)
	return harmless && account == ""
}
