package testdb

import (
	"context"
	"strings"
)

var monitorGrants = []string{"REPLICA MONITOR, BINLOG MONITOR, PROCESS ON *.*"}

var operateGrants = []string{
	"REPLICATION SLAVE ADMIN, REPLICATION MASTER ADMIN, READ_ONLY ADMIN, CONNECTION ADMIN, BINLOG ADMIN, EVENT, SET USER, RELOAD ON *.*",
	"SHOW VIEW ON *.*",
	"SELECT ON mysql.*",
	"CREATE, SELECT, INSERT, UPDATE ON lockstep.*",
}

const anyDefiner = "SET_ANY_DEFINER, ALLOW_NONEXISTENT_DEFINER ON *.*"

// Of MySQL.
var (
	mysqlMonitorGrants = []string{"REPLICATION CLIENT, PROCESS ON *.*"}
	mysqlOperateGrants = []string{
		"REPLICATION SLAVE, REPLICATION_SLAVE_ADMIN, SYSTEM_VARIABLES_ADMIN, CONNECTION_ADMIN, SYSTEM_USER, EVENT, RELOAD ON *.*",
		anyDefiner,
		"SHOW VIEW ON *.*",
		"SELECT ON performance_schema.metadata_locks",
		"SELECT ON performance_schema.data_lock_waits",
		"SELECT ON performance_schema.replication_applier_configuration",
		"SELECT ON mysql.user",
		"SELECT ON mysql.role_edges",
		"CREATE, SELECT, INSERT, UPDATE ON lockstep.*",
	}
)

// accounts returns all accounts but root.
func (o *Options) accounts() []Account {
	if o.NoAccounts {
		return nil
	}
	look, operate := monitorGrants, operateGrants
	if isMySQL(o.Version) {
		look, operate = mysqlMonitorGrants, mysqlOperateGrants
	}
	monitor := Account{MonitorUser, MonitorPassword, look}
	if o.Operate {
		monitor.Grants = append(append([]string(nil), look...), operate...)
	}
	if o.Flashback && isMySQL(o.Version) {
		monitor.Grants = append(monitor.Grants, "SELECT, BINLOG_ADMIN ON *.*")
	} else if o.Flashback {
		monitor.Grants = append(monitor.Grants, "SELECT, BINLOG REPLAY ON *.*")
	}
	return append([]Account{
		monitor,
		{ReplUser, ReplPassword, []string{"REPLICATION SLAVE ON *.*"}},
		{AppUser, AppPassword, []string{"CREATE, SELECT, INSERT, UPDATE, DELETE ON " + AppDatabase + ".*"}},
	}, o.Accounts...)
}

// password returns the password of a user.
func (s *Server) password(user string) (string, bool) {
	if user == RootUser {
		return "", true
	}
	for _, a := range s.opts.accounts() {
		if a.User == user {
			return a.Password, true
		}
	}
	return "", false
}

// createAccounts creates the accounts and the database, and keeps them out of
// the binary log, which so starts empty.
func (s *Server) createAccounts(ctx context.Context) error {
	statements := []string{
		"SET SESSION sql_log_bin = 0",
		"CREATE DATABASE IF NOT EXISTS " + AppDatabase,
	}
	for _, a := range s.opts.accounts() {
		name := quote(a.User) + "@'%'"
		statements = append(statements, "CREATE USER "+name+" IDENTIFIED BY "+quote(a.Password))
		for _, grant := range a.Grants {
			if grant == anyDefiner {
				grant = s.fromMySQL82(anyDefiner, "SET_USER_ID ON *.*")
			}
			statements = append(statements, "GRANT "+grant+" TO "+name)
		}
	}
	return s.Exec(ctx, append(statements, "SET SESSION sql_log_bin = 1")...)
}

// quote makes a string of SQL.
func quote(s string) string {
	return "'" + strings.NewReplacer(`\`, `\\`, `'`, `''`).Replace(s) + "'"
}
