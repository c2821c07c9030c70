package serversql

import (
	"slices"
	"strings"
)

// These keep a session's polling and its passwords out of the server's query logs. Send them first at login: MariaDB logs a
// whole batch before it runs the first statement.
const (
	// SkipSlowLog keeps a session out of the slow query log, where MariaDB masks no password and MySQL does not mask that of
	// CLONE INSTANCE. It needs no privilege. The values are the highest that all servers accept.
	SkipSlowLog = "SET SESSION " + slowLogTime + " /*M! , " + slowLogRows + ", slow_query_log=0 */"
	// SkipUnindexed does the same on MySQL for log_queries_not_using_indexes. From 8.0.27, it fails with error 1227 without
	// SYSTEM_VARIABLES_ADMIN or SESSION_VARIABLES_ADMIN, so send it last.
	SkipUnindexed = "SET SESSION " + slowLogRows
	// SkipQueryLogs also keeps it out of MariaDB's general log, and fails there with error 1227 without the SUPER privilege.
	// MySQL masks the passwords in that log.
	SkipQueryLogs = SkipSlowLog + " /*M! , sql_log_off=1 */"

	slowLogTime = "long_query_time=31536000"
	slowLogRows = "min_examined_row_limit=4294967295"
)

// SkipSlowLogParams are for the Config of a driver whose pool connects to MariaDB.
func SkipSlowLogParams() map[string]string {
	params := map[string]string{}
	for _, assignment := range []string{slowLogTime, slowLogRows} {
		name, value, _ := strings.Cut(assignment, "=")
		params[name] = value
	}
	return params
}

// SlowLogVariables shows what OverridesSkipSlowLog needs.
const SlowLogVariables = "SHOW GLOBAL VARIABLES WHERE Variable_name IN ('slow_query_log', 'slow_query_log_use_global_control')"

// OverridesSkipSlowLog reports whether a server keeps a slow query log that no session can leave. Percona Server replaces the
// session's values of the variables in slow_query_log_use_global_control with the global ones.
func OverridesSkipSlowLog(variables map[string]string) bool {
	global := strings.Split(strings.ToLower(variables["slow_query_log_use_global_control"]), ",")
	return variables["slow_query_log"] == "ON" && slices.ContainsFunc(global, func(name string) bool {
		return name == "all" || name == "long_query_time" || name == "min_examined_row_limit"
	})
}
