package workload

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/sqlrows"
)

func processList(user, command, statement string) sqlrows.Table {
	return sqlrows.Table{Columns: []string{"Id", "User", "Host", "Command", "Info"},
		Rows: [][]*string{{new("7"), &user, new("h:1"), &command, &statement}}}
}

func TestPendingIn(t *testing.T) {
	client := Client{ID: 7, User: "mon", Host: "h:1"}
	for statement, want := range map[string][]Pending{
		"STOP SLAVE ''":                                       {{Client: client, Stop: true}},
		"STOP REPLICA IO_THREAD FOR CHANNEL ''":               {{Client: client, Stop: true, OnlyIO: true}},
		"STOP SLAVE;START SLAVE SQL_THREAD":                   {{Client: client, Stop: true}},
		" CHANGE REPLICATION SOURCE TO SOURCE_PORT=1":         {{Client: client}},
		"SET STATEMENT lock_wait_timeout=0 FOR CHANGE MASTER": {{Client: client}},
		"SET GLOBAL gtid_slave_pos=@@global.gtid_binlog_pos":  {{Client: client}},
		"SET GLOBAL rpl_semi_sync_slave_enabled=1":            {{Client: client}},
		"STOP SLAVE '' SQL_THREAD":                            nil,
		"SET GLOBAL read_only=1":                              nil,
		"SELECT 'STOP SLAVE'":                                 nil,
	} {
		require.Equal(t, want, PendingIn([]sqlrows.Table{processList("mon", "Query", statement)}), statement)
	}

	account := sqlrows.Table{Columns: []string{"account"}, Rows: [][]*string{{new("mon")}}}
	require.Equal(t, []Pending{{Client: client, Stop: true, Killed: true}},
		PendingIn([]sqlrows.Table{processList("mon", "Killed", "STOP SLAVE"), account}))
	require.Empty(t, PendingIn([]sqlrows.Table{processList("root", "Query", "STOP SLAVE"), account}), "an operator's statement")
	require.Len(t, PendingIn([]sqlrows.Table{processList("west", "Query", "STOP SLAVE"), account}, "west"), 1, "a trusted account's")
}
