package statetable

import "github.com/lockstep-ha/lockstep/internal/util/sqlcode"

// Missing reports whether a server error means that a table of the state schema does not exist.
func Missing(code uint16) bool {
	return code == sqlcode.BadDB || code == sqlcode.NoSuchTable
}

// Denied reports whether a server error means that the account may not use such a table.
func Denied(code uint16) bool {
	return code == sqlcode.DBAccessDenied || code == sqlcode.TableAccessDenied
}
