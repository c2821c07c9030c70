package topology

import (
	"fmt"
	"strings"
	"unicode/utf8"
)

// Longest passwords that CHANGE MASTER accepts, in bytes. CREATE USER and logins accept longer ones.
const (
	longestPasswordMariaDB = 96
	longestPasswordMySQL   = 32
)

// UnusablePassword says why a server of a flavor cannot be told to replicate with a password.
// It returns the zero Fault if it can. The fault contains nothing of the password.
func UnusablePassword(f Flavor, password string) Fault {
	limit, statement := longestPasswordMariaDB, "CHANGE MASTER"
	if f == MySQL {
		limit, statement = longestPasswordMySQL, "CHANGE REPLICATION SOURCE"
	}
	var cause string
	switch {
	case len(password) > limit:
		cause = fmt.Sprintf("is longer than the %d bytes that %s accepts", limit, statement)
	case strings.ContainsAny(password, "\n\x00"):
		cause = "contains a line break or a NUL byte, which " + statement + " cannot store"
	case !utf8.ValidString(password):
		cause = "is not UTF-8, so " + statement + " would alter it"
	case strings.ContainsFunc(password, func(r rune) bool { return utf8.RuneLen(r) == utf8.UTFMax }):
		cause = "contains a 4-byte character, such as an emoji, which " + statement + " cannot store in utf8mb3"
	default:
		return Fault{}
	}
	return Fault{"replication_password", "replication_password " + cause + ": no replica could follow a new primary",
		fmt.Sprintf("on the primary: ALTER USER … IDENTIFIED BY 'a new password', one line of ASCII and at most %d bytes; "+
			"give it to all monitors, and %s", limit, ReloadPassword)}
}
