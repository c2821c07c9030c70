package workload

import (
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/base/processlist"
	"github.com/lockstep-ha/lockstep/topology"
)

// threadsOf reads rows of "user|seconds|state|statement", and numbers them from 1. It adds the monitor's own session.
func threadsOf(t *testing.T, rows ...string) (threads []processlist.Thread) {
	t.Helper()
	for i, row := range append(rows, "monitor|0|starting|SHOW PROCESSLIST") {
		cells := strings.Split(row, "|")
		seconds, err := strconv.Atoi(cells[1])
		require.NoError(t, err)
		threads = append(threads, processlist.Thread{ID: uint64(i + 1), User: cells[0], Time: time.Duration(seconds) * time.Second,
			State: cells[2], Statement: cells[3]})
	}
	return threads
}

func TestWhichCommitsAreStuck(t *testing.T) {
	for row, want := range map[string]Stuck{
		"app|3|Commit|INSERT t":                                   InCommit,
		"app|3|waiting for handler commit|COMMIT":                 InCommit,
		"app|1|waiting for handler commit|COMMIT":                 NotStuck, // MySQL rounds up
		"app|3|Waiting for semi-sync ACK from replica|INSERT t":   ForReplica,
		"app|3|Waiting for someone to free space|INSERT t":        ForSpace,
		"app|3|Waiting for someone to free space|SELECT 1":        NotStuck,
		"app|9|Waiting for commit lock|COMMIT":                    NotStuck,
		"app|9|Waiting for backup lock|COMMIT":                    NotStuck,
		"app|9|query end|UPDATE t":                                NotStuck,
		"app|9|committing alter table to storage engine|ALTER t":  NotStuck,
		"system user|9|waiting for handler commit|INSERT INTO t2": NotStuck,
	} {
		require.Equal(t, want, FindBlockage(topology.MySQL, threadsOf(t, row), processlist.GlobalLock).Commit, row)
	}
	group := threadsOf(t, "app|2|Commit|COMMIT", "app|1|Waiting for semi-sync ACK from slave|COMMIT")
	require.Equal(t, ForReplica, FindBlockage(topology.MariaDB, group, processlist.GlobalLock).Commit)
}

func TestRequestAndObstacle(t *testing.T) {
	const (
		report, job     = "app|90|executing|SELECT 1 FROM t", "app|30|updating|/* nightly */ update t"
		queued          = "app|4|Waiting for backup lock|INSERT t"
		request         = "dump|5|Waiting for backup lock|FLUSH NO_WRITE_TO_BINLOG TABLES WITH READ LOCK"
		flushingRequest = "dump|5|Waiting for table flush|FLUSH TABLES WITH READ LOCK"
		flush           = "dump|5|Waiting for table flush|FLUSH /*!40101 LOCAL */ TABLES"
		readLock        = "FLUSH TABLES WITH READ LOCK"
	)
	for name, x := range map[string]struct {
		rows              []string
		awaited           processlist.Lock
		request, obstacle string
		flushes           bool
	}{
		"behind a write":     {[]string{queued, report, request, job}, processlist.GlobalLock, readLock, "UPDATE", false},
		"behind a report":    {[]string{report, flushingRequest, queued}, processlist.GlobalLock, readLock, "SELECT", true},
		"in the same second": {[]string{request, "app|5|updating|DELETE FROM t"}, processlist.GlobalLock, readLock, "DELETE", false},
		"behind a locking read": {[]string{request, "app|9|executing|SELECT 1 FOR UPDATE"}, processlist.GlobalLock,
			readLock, "SELECT", false},
		"behind LOCK TABLES":    {[]string{report, request, "app|1|updating|UPDATE tmp"}, processlist.GlobalLock, readLock, "", false},
		"wait was not seen":     {[]string{job, request}, processlist.NoLock, readLock, "UPDATE", false},
		"table flush":           {[]string{report, flush}, processlist.TableFlush, "FLUSH TABLES", "SELECT", true},
		"only a sleeper":        {[]string{"app|99|User sleep|SELECT SLEEP(99)", flush}, processlist.TableFlush, "FLUSH TABLES", "", true},
		"flush has been killed": {[]string{report}, processlist.TableFlush, "", "SELECT", true},
		"flush and a row lock":  {[]string{report, flush}, processlist.NoLock, "", "", false},
		"flush and a held lock": {[]string{report, flush}, processlist.GlobalLock, "", "", false},
		"held lock":             {[]string{job, queued}, processlist.GlobalLock, "", "", false},
		"backup stage": {[]string{job, "dump|5|Waiting for backup lock|BACKUP STAGE BLOCK_COMMIT"}, processlist.GlobalLock,
			"BACKUP STAGE", "UPDATE", false},
		"read_only": {[]string{job, "root|5|Waiting for global read lock|set global super_read_only = 1"}, processlist.GlobalLock,
			"SET GLOBAL read_only", "UPDATE", false},
		"only in a string": {[]string{"app|5|update|INSERT INTO t VALUES ('" + readLock + "')"}, processlist.NoLock, "", "", false},
		"long comment":     {[]string{request, "app|9|updating|/* secret"}, processlist.GlobalLock, readLock, "statement", false},
	} {
		nameOf := func(s *Statement) string {
			if s == nil {
				return ""
			}
			return s.Name
		}
		b := FindBlockage(topology.MariaDB, threadsOf(t, x.rows...), x.awaited)
		require.True(t, b.Visible)
		require.Equal(t, []any{x.request, x.obstacle, x.flushes}, []any{nameOf(b.Request), nameOf(b.Obstacle), b.Flushes}, name)
	}
	require.False(t, FindBlockage(topology.MariaDB, threadsOf(t, "monitor|0||"), processlist.GlobalLock).Visible)
}
