package integration

import (
	"database/sql"
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	protocol "github.com/go-mysql-org/go-mysql/client"
	"github.com/go-sql-driver/mysql"
	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

var flashbackS1 = monitor.Command{Action: monitor.ActFlashback, Server: "s1"}

// withFlashback runs a test on a cluster with auto_flashback, and without restart_command or a way to rebuild.
func withFlashback(t *testing.T, lossless bool, test func(*testing.T, healable)) {
	t.Helper()
	for _, version := range []string{"", testdb.MySQL} {
		t.Run(version, func(t *testing.T) {
			t.Parallel()
			test(t, newFlashback(t, version, lossless))
		})
	}
}

func newFlashback(t *testing.T, version string, lossless bool) healable {
	t.Helper()
	o := testdb.Options{Version: version, Operate: true, Flashback: true}
	if lossless {
		o.ExtraArgs = testdb.SemiSyncArgs(version)
	}
	c := testdb.NewCluster(t, 3, testdb.ClusterOptions{Server: o})
	if lossless {
		require.NoError(t, c.EnableSemiSync(t.Context()))
	}
	h := healable{Cluster: c, dir: filepath.Join(t.TempDir(), "salvage")}
	c.Primary().MustExec(t, "CREATE TABLE app.h (id INT PRIMARY KEY, v BLOB)", "INSERT INTO app.h VALUES (0, '')")
	require.NoError(t, c.WaitSync(t.Context()))
	h.m = patient(t, configOf(c, operating, func(cfg *monitor.Config) {
		p := &cfg.Policy
		cfg.Interval, cfg.Timeout = 500*time.Millisecond, 3*time.Second
		p.SalvageDir, p.AutoFlashback, p.TrustEvidence, p.EnforceReadOnly = h.dir, true, true, true
	}))
	return h
}

func (h healable) flashedBack(t *testing.T) {
	t.Helper()
	rec := h.finished(t, operation.Flashback)
	until(t, h.m, healLimit, "s1 is in service", func(v monitor.View) bool { return len(v.Operations.Rebuilding) == 0 })
	h.healed(t, rec)
	require.Equal(t, "0", h.Servers[1].MustQuery(t, "SELECT COUNT(*) FROM lockstep.state WHERE name='healing'"), "heal_interval is not used up")
}

func TestFlashbackFrozenPrimary(t *testing.T) {
	t.Parallel()
	withFlashback(t, true, func(t *testing.T, h healable) {
		pid := h.Primary().Pid()
		h.freezeAndThaw(t)
		h.flashedBack(t)
		files, _ := filepath.Glob(filepath.Join(h.dir, "*.binlog"))
		saved, err := os.ReadFile(files[0])
		require.NoError(t, err)
		const formatEnd = 4 + 13 // the server clears that position unless it sends the whole file
		require.Zero(t, binary.LittleEndian.Uint32(saved[formatEnd:]), "the log was read from where the replicas had stopped")
		require.Equal(t, pid, h.Primary().Pid())
	})
}

// An archiver reads the binary logs by name, and keeps a copy of what is undone.
func TestFlashbackMindsOtherReadersOfTheBinaryLog(t *testing.T) {
	t.Parallel()
	withFlashback(t, true, func(t *testing.T, h healable) {
		s1 := h.Primary()
		logs := func() (names []string) {
			rows, err := s1.Root().QueryxContext(t.Context(), "SHOW BINARY LOGS")
			require.NoError(t, err)
			defer rows.Close()
			for rows.Next() {
				row, err := rows.SliceScan()
				require.NoError(t, err)
				names = append(names, fmt.Sprintf("%s", row[0]))
			}
			require.NoError(t, rows.Err())
			return names
		}
		s1.MustExec(t, slices.Repeat([]string{"FLUSH LOCAL BINARY LOGS"}, 25)...)
		before := logs()

		login, err := mysql.ParseDSN(s1.DSN(testdb.RootUser))
		require.NoError(t, err)
		archiver, err := protocol.Connect(login.Addr, login.User, login.Passwd, "")
		require.NoError(t, err)
		defer func() { _ = archiver.Close() }()
		_, err = archiver.Execute("SET @master_binlog_checksum='NONE', @source_binlog_checksum='NONE', @mariadb_slave_capability=4")
		require.NoError(t, err)
		archiver.ResetSequence()
		const comBinlogDump, offset, serverID = 0x12, 4, 99
		require.NoError(t, archiver.WritePacket([]byte{0, 0, 0, 0, comBinlogDump, offset, 0, 0, 0, 0, 0, serverID, 0, 0, 0}))

		h.freezeAndThaw(t)
		reason := h.finished(t, operation.Flashback).Reason
		require.Greater(t, logs()[0], before[len(before)-1])
		require.Contains(t, reason, "the reader "+login.User+"@")
		until(t, h.m, healLimit, "the reader is named", func(v monitor.View) bool {
			return strings.Contains(faultText(v, "undone_elsewhere"), "the reader "+login.User+"@")
		})
		require.Contains(t, accepted(t, h.m, monitor.Command{Action: monitor.ActAcknowledge}).Text, "a flashback removes")
		until(t, h.m, healLimit, "the fault ends", func(v monitor.View) bool { return faultText(v, "undone_elsewhere") == "" })
		suite.Eventually(t, func(t testing.TB) bool {
			return s1.MustQuery(t, "SELECT CONCAT(COUNT(*)>0, ' ', SUM(value<>'')) FROM lockstep.state WHERE cluster='/flashback'") == "1 0"
		}, healLimit, 50*time.Millisecond, "the copy of the undone rows is erased")
	})
}

// Stuck commits keep their connections, and their clients open more.
func TestFlashbackOfAFullServer(t *testing.T) {
	t.Parallel()
	h := newFlashback(t, "", true)
	s1 := h.Primary()
	const limit = 20
	h.freezeAndThaw(t, func() {
		app, err := sql.Open("mysql", s1.DSN(testdb.AppUser))
		require.NoError(t, err)
		t.Cleanup(func() { _ = app.Close() })
		for range limit + 1 {
			conn, err := app.Conn(t.Context())
			require.NoError(t, err)
			t.Cleanup(func() { _ = conn.Close() })
		}
		s1.MustExec(t, "SET GLOBAL max_connections="+strconv.Itoa(limit))
	})
	h.flashedBack(t)
	suite.Eventually(t, func(t testing.TB) bool {
		return s1.MustQuery(t, "SELECT @@max_connections") == strconv.Itoa(limit)
	}, healLimit, 50*time.Millisecond)
}

// MySQL's recovery commits the stuck transactions. MariaDB's removes them, and leaves nothing to undo.
func TestFlashbackAfterACrash(t *testing.T) {
	t.Parallel()
	h := newFlashback(t, testdb.MySQL, true)
	s1 := h.Primary()
	accepted(t, h.m, monitor.Command{Action: monitor.ActPause})
	for _, s := range h.Replicas() {
		s.MustExec(t, "STOP REPLICA IO_THREAD")
	}
	var client sync.WaitGroup
	client.Go(func() { _ = s1.Exec(t.Context(), "INSERT INTO app.h VALUES (1, '')") })
	suite.Eventually(t, func(t testing.TB) bool {
		return s1.MustQuery(t, "SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE STATE LIKE '%semi-sync ACK from%'") != "0"
	}, healLimit, 20*time.Millisecond)
	require.NoError(t, s1.Kill())
	client.Wait()
	for _, s := range h.Replicas() {
		s.MustExec(t, "START REPLICA IO_THREAD")
	}
	accepted(t, h.m, monitor.Command{Action: monitor.ActResume})
	h.finished(t, operation.Failover)
	require.NoError(t, s1.Restart(t.Context(), "--read-only"))
	require.Contains(t, h.finished(t, operation.Flashback).Reason, "only s1 has (1)")
	require.Equal(suite.Safety(t), "1", s1.MustQuery(t, "SELECT COUNT(*) FROM app.h"))
}

// An operator confirms the stuck commits while healing is paused, and the server then crashes.
func TestFlashbackSparesWhatMySQLConfirmedBeforeACrash(t *testing.T) {
	t.Parallel()
	h := newFlashback(t, testdb.MySQL, true)
	s1 := h.Primary()
	h.freezeAndThaw(t, func() {
		s1.MustExec(t, "SET GLOBAL rpl_semi_sync_source_enabled=0")
		require.NoError(t, s1.Kill())
		require.NoError(t, s1.Restart(t.Context(), "--read-only"))
	})
	h.notHealed(suite.Safety(t), "clients may have been told")
	require.NotEqual(suite.Safety(t), "1", s1.MustQuery(t, "SELECT COUNT(*) FROM app.h"))
}

// With asynchronous replication the transactions were confirmed, so it takes a command.
//
// Unprepared: the primary has to confirm commits that no replica acknowledges.
func TestFlashbackByCommand(t *testing.T) {
	t.Parallel()
	withFlashback(t, false, func(t *testing.T, h healable) {
		s1 := h.Primary()
		h.crash(t)
		require.NoError(t, s1.Restart(t.Context()))
		h.notHealed(suite.Safety(t), "clients may have been told")
		dryRun := flashbackS1
		dryRun.DryRun = true
		require.Contains(t, accepted(t, h.m, dryRun).Text, "s1 has 2 transactions")
		files, _ := filepath.Glob(filepath.Join(h.dir, "*"))
		require.Empty(t, files)
		require.Equal(suite.Safety(t), "3", s1.MustQuery(t, "SELECT COUNT(*) FROM app.h"))
		accepted(t, h.m, flashbackS1)
		h.flashedBack(t)
	})
}

// Unprepared: the primary has to confirm commits that no replica acknowledges.
func TestFlashbackMismatchNeedsARebuild(t *testing.T) {
	t.Parallel()
	withFlashback(t, false, func(t *testing.T, h healable) {
		s1 := h.Primary()
		h.crash(t)
		require.NoError(t, s1.Restart(t.Context()))
		h.notHealed(suite.Safety(t), "clients may have been told")

		primary := byName(t, h.Cluster, lastOf(t, h.m, operation.Failover).To)
		refusedAs(t, h.m, monitor.Command{Action: monitor.ActFlashback, Server: primary.Name()}, "is_primary")

		// The undo removes row 1, which the primary has without a transaction that says so.
		primary.MustExec(t, "SET SESSION sql_log_bin=0", "INSERT INTO app.h VALUES (1, 'unlogged')", "SET SESSION sql_log_bin=1")
		accepted(t, h.m, flashbackS1)
		until(suite.Safety(t), h.m, healLimit, "it is marked", func(v monitor.View) bool {
			return strings.Contains(faultText(v, "rebuild_unfinished"), "its flashback has failed")
		})
		require.True(t, slices.ContainsFunc(h.m.View().Operations.Rebuilding, func(r monitor.RebuildView) bool { return r.Server == "s1" }))
		refusedAs(t, h.m, flashbackS1, "rebuilding")
		refusedAs(t, h.m, monitor.Command{Action: monitor.ActSwitchover, Server: "s1", Force: true}, "rebuilding")
	})
}
