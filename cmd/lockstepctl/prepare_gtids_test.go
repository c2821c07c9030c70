package main

import (
	"encoding/json"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
)

// The server that is left behind has all GTIDs, including the mark of an earlier change.
func TestMySQLThatMissedTransactionsWithoutGTIDsIsRefused(t *testing.T) {
	u := newUnprepared(t, testdb.MySQL, "--gtid-mode=OFF", "--enforce-gtid-consistency=OFF", "--performance-schema=ON")
	primary, kept, left := u.Servers[0], u.Servers[1], u.Servers[2]
	const earlier, interrupted = "6c6f636b-7374-6570-8000-000000000001:1", "6c6f636b-7374-6570-8000-000000000002:1"
	for _, s := range u.Servers {
		s.MustExec(t, "SET GLOBAL gtid_purged='+"+earlier+"'")
	}
	left.MustExec(t, "STOP REPLICA")
	written, err := os.ReadFile(u.config)
	require.NoError(t, err)
	entryOfLeft := regexp.MustCompile(`(?m)^\[\[cluster.main.server\]\]\nname = "s3"\n.*$`)
	u.file(t, "lockstep.toml", entryOfLeft.ReplaceAllString(string(written), ""))
	suite.Eventually(t, func(t testing.TB) bool { // the primary notices only when it sends something
		primary.MustExec(t, "CREATE TABLE IF NOT EXISTS app.missed (id INT PRIMARY KEY)")
		return primary.MustQuery(t, "SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE COMMAND LIKE 'Binlog Dump%'") == "1"
	}, time.Minute, 100*time.Millisecond)

	// An interrupted run has marked only the primary. Its replica can still reconnect.
	for _, change := range []string{"enforce_gtid_consistency=ON", "gtid_mode=OFF_PERMISSIVE", "gtid_mode=ON_PERMISSIVE"} {
		for _, s := range u.Servers {
			s.MustExec(t, "SET PERSIST "+change)
		}
	}
	primary.MustExec(t, "SET GLOBAL gtid_purged='+"+interrupted+"'")
	kept.MustExec(t, "SET GLOBAL super_read_only=1", "STOP REPLICA", "START REPLICA")
	require.NoError(t, kept.WaitReplicating(t.Context()))

	var answer struct{ Manual []string }
	r := u.prepare(t, "--apply", "-o", "json")
	require.NoError(t, json.Unmarshal([]byte(r.stdout), &answer), r.stderr)
	require.Empty(t, answer.Manual)
	marks := primary.MustQuery(t, "SELECT @@global.gtid_purged")
	require.Len(t, strings.Split(marks, ","), 3)
	require.NoError(t, kept.Restart(t.Context()))
	require.Equal(suite.Safety(t), marks, kept.MustQuery(t, "SELECT @@global.gtid_purged"))

	left.MustExec(t, "SET GLOBAL gtid_mode=ON", "CHANGE REPLICATION SOURCE TO SOURCE_AUTO_POSITION=1", "START REPLICA")
	require.Eventually(suite.Safety(t), func() bool {
		status, err := left.ReplicaStatus(t.Context())
		return err == nil && strings.Contains(status["Last_IO_Error"], "1236")
	}, time.Minute, 20*time.Millisecond)
}
