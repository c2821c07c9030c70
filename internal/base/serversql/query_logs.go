package serversql

// These keep the passwords in a session's statements out of the server's query logs. Send them at login: MariaDB logs a
// whole batch before it runs the first statement.
const (
	// SkipSlowLog keeps a session out of the slow query log, where MariaDB masks no password and MySQL does not mask that of
	// CLONE INSTANCE. It needs no privilege. The value is the highest that the servers accept.
	SkipSlowLog = "SET SESSION long_query_time=31536000"
	// SkipQueryLogs also keeps it out of MariaDB's general log, and fails there with error 1227 without the SUPER privilege.
	// MySQL masks the passwords in that log.
	SkipQueryLogs = SkipSlowLog + " /*M! , sql_log_off=1 */"
)
