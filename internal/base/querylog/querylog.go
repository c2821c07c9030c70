// Package querylog keeps the passwords in a session's statements out of the server's query logs. Send its statements at
// login: MariaDB logs a whole batch before it runs the first statement.
package querylog

const (
	// Slow keeps a session out of the slow query log, where MariaDB masks no password and MySQL does not mask that of
	// CLONE INSTANCE. It needs no privilege. The value is the highest that the servers accept.
	Slow = "SET SESSION long_query_time=31536000"
	// All also keeps it out of MariaDB's general log, and fails there with error 1227 without the SUPER privilege.
	// MySQL masks the passwords in that log.
	All = Slow + " /*M! , sql_log_off=1 */"
)
