package main

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/base/commits"
	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
)

// commitThatWaits starts a commit on a primary that has no replica, and returns its connection ID and its outcome.
func commitThatWaits(t *testing.T, s *testdb.Server, address, setup string) (id string, outcome <-chan error) {
	conn, err := connectTo(t, address)
	require.NoError(t, err)
	require.NoError(t, conn.QueryRowContext(t.Context(), "SELECT CONNECTION_ID()").Scan(&id))
	if setup != "" {
		_, err = conn.ExecContext(t.Context(), setup)
		require.NoError(t, err)
	}
	result := make(chan error, 1)
	go func() {
		defer conn.Close()
		_, err := conn.ExecContext(t.Context(), "INSERT INTO app.t VALUES ()")
		result <- err
	}()
	awaitWaiting(t, s, "1")
	return id, result
}

func awaitWaiting(t *testing.T, s *testdb.Server, count string) {
	const waiting = "SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE state LIKE '%semi-sync ACK%'"
	suite.Eventually(t, func(t testing.TB) bool { return s.MustQuery(t, waiting) == count }, time.Minute, 10*time.Millisecond)
}

// TestWhatEndsASemiSyncWait checks the list in docs/design/killed-commits.md#every-way-to-end-the-wait, and that the port's query
// shows each way.
func TestWhatEndsASemiSyncWait(t *testing.T) {
	suite.Extended(t)
	t.Parallel()
	s := testdb.NewCluster(t, 1, testdb.ClusterOptions{Server: testdb.Options{ExtraArgs: testdb.SemiSyncArgs()}}).Primary()
	s.MustExec(t, "CREATE TABLE app.t (id INT AUTO_INCREMENT PRIMARY KEY)")
	set, replica := "SET GLOBAL rpl_semi_sync_master_", "slave"
	if s.MySQL() {
		set, replica = "SET GLOBAL rpl_semi_sync_source_", "replica"
	}
	reader, _ := countedReader(t, s)
	read := func(t *testing.T) commits.Status {
		c, err := reader.Read(t.Context())
		require.NoError(t, err)
		return c
	}
	const waits, confirms, disconnects = "waits", "confirms", "disconnects"
	for _, way := range []struct{ name, global, session, then, mariadb, mysql string }{
		{name: "KILL QUERY", then: "KILL QUERY ?", mariadb: confirms, mysql: waits},
		{name: "KILL CONNECTION", then: "KILL ?", mariadb: disconnects, mysql: disconnects},
		{name: "max_statement_time", session: "SET max_statement_time=2", then: "DO SLEEP(2)", mariadb: waits},
		{name: "max_execution_time", session: "SET max_execution_time=2000", then: "DO SLEEP(2)", mysql: waits},
		{name: "turned off", then: set + "enabled=OFF", mariadb: confirms, mysql: confirms},
		{name: "timeout", global: set + "timeout=5000", then: "DO 0", mariadb: confirms, mysql: confirms},
		{name: "timeout lowered", then: set + "timeout=1", mariadb: waits, mysql: waits},
		{name: "wait point", then: set + "wait_point=AFTER_COMMIT", mariadb: waits, mysql: waits},
		{name: "wait_no_replica", then: set + "wait_no_replica=OFF", mysql: confirms},
		{name: "wait count", global: set + "wait_for_replica_count=2", then: set + "wait_for_replica_count=1", mysql: waits},
		{name: "FLUSH STATUS", then: "FLUSH LOCAL STATUS", mariadb: waits, mysql: waits},
		{name: "offline_mode", then: "SET GLOBAL offline_mode=ON", mysql: disconnects},
	} {
		want := way.mariadb
		if s.MySQL() {
			want = way.mysql
		}
		if want == "" {
			continue
		}
		t.Run(way.name, func(t *testing.T) {
			s.MustExec(t, set+"timeout=4294967295", set+"wait_point=AFTER_SYNC", set+"wait_no_"+replica+"=ON", set+"enabled=ON")
			defer awaitWaiting(t, s, "0")
			defer s.MustExec(t, set+"enabled=OFF")
			before := read(t)
			require.True(t, before.Lossless)
			require.Equal(t, s.MySQL(), before.Alone)
			if way.global != "" {
				s.MustExec(t, way.global)
			}
			id, outcome := commitThatWaits(t, s, s.Addr(), way.session)
			require.False(t, read(t).Logged.Equal(before.Logged), "the position includes the waiting commit")
			s.MustExec(t, strings.ReplaceAll(way.then, "?", id))
			switch want {
			case waits:
				require.Never(t, func() bool { return len(outcome) > 0 }, 500*time.Millisecond, 10*time.Millisecond)
			case disconnects:
				require.Error(t, <-outcome)
			case confirms:
				require.NoError(t, <-outcome)
				require.True(t, !before.CountsKills || read(t).Unacknowledged > before.Unacknowledged, "it is counted before the reply")
			}
		})
	}
}

// The direct client shows what the simulation claims about a shutdown.
func TestWritePortHidesWhatAShutdownConfirms(t *testing.T) {
	suite.Extended(t)
	t.Parallel()
	c := testdb.NewCluster(t, 2, testdb.ClusterOptions{Server: testdb.Options{ExtraArgs: testdb.SemiSyncArgs()}})
	s := c.Primary()
	s.MustExec(t, "CREATE TABLE app.t (id INT AUTO_INCREMENT PRIMARY KEY)")
	require.NoError(t, c.EnableSemiSync(t.Context()))
	d := startPatientPorts(t, c, "")
	open := func(address string) func() error {
		conn, err := connectTo(t, address)
		require.NoError(t, err)
		tx, err := conn.BeginTx(t.Context(), nil)
		require.NoError(t, err)
		_, err = tx.ExecContext(t.Context(), "INSERT INTO app.t VALUES ()")
		require.NoError(t, err)
		return tx.Commit
	}
	early, late := open(d.write), open(d.write)
	c.Servers[1].MustExec(t, "STOP REPLICA IO_THREAD")
	_, direct := commitThatWaits(t, s, s.Addr(), "")
	throughPort, stopped := make(chan error, 1), make(chan error, 1)
	go func() { throughPort <- early() }()
	require.Equal(t, "0", asker(t, d.write)("SLEEP(0.3)"), "a slow query passes while commits merely wait")

	go func() { stopped <- s.Stop(context.WithoutCancel(t.Context())) }()
	err := <-direct
	require.True(t, !s.MySQL() || err == nil, "MySQL confirms the commit: %v", err)
	require.Error(suite.Safety(t), late())
	require.Error(suite.Safety(t), <-throughPort)
	require.NoError(t, <-stopped)
}
