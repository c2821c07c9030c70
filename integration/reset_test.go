package integration

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// resetTo starts a reset-replication and waits for its end.
func resetTo(t *testing.T, m running, server string) operation.Record {
	t.Helper()
	id := accepted(t, m, monitor.Command{Action: monitor.ActResetReplication, Server: server, Force: true}).ID
	return endOf(t, m, id, 30*time.Second)
}

// replicateAnew checks that what is written to a server by now reaches all others,
// under a history that begins with it.
func replicateAnew(t *testing.T, c *testdb.Cluster, p *testdb.Server) {
	t.Helper()
	p.MustExec(t, "INSERT INTO app.t VALUES (1000)")
	for _, s := range c.Servers {
		suite.Eventually(suite.Safety(t), func(t testing.TB) bool {
			return s.MustQuery(t, "SELECT COUNT(*) FROM app.t WHERE id=1000") == "1" && s.MustQuery(t, "SELECT @@gtid_current_pos") == p.MustQuery(t, "SELECT @@gtid_current_pos")
		}, time.Minute, 10*time.Millisecond, "%s follows", s.Addr())
	}
	p.MustExec(t, "DELETE FROM app.t WHERE id=1000")
}

// TestResetReplication mends a cluster in which nothing replicates by GTID any
// more: a replica has transactions of its own, another one has lost its source.
func TestResetReplication(t *testing.T) {
	t.Parallel()
	c := prepared(t, 3)
	p, s2, s3 := c.Primary(), c.Servers[1], c.Servers[2]
	p.MustExec(t, "CREATE TABLE app.t (id INT PRIMARY KEY)", "INSERT INTO app.t VALUES (1)")
	require.NoError(t, c.WaitSync(t.Context()))
	m := leader(t, configOf(c, byHand))
	s2.MustExec(t, "STOP SLAVE", "INSERT INTO app.t VALUES (7)", "DELETE FROM app.t WHERE id=7")
	s3.MustExec(t, "SET GLOBAL rpl_semi_sync_slave_enabled=1", "STOP SLAVE", "START SLAVE")
	own := s2.MustQuery(t, "SELECT @@gtid_current_pos")
	until(t, m, 10*time.Second, "s2 is seen to be different", func(v monitor.View) bool { return v.Servers[1].CurrentPos == own })
	r := refusedAs(t, m, monitor.Command{Action: monitor.ActResetReplication}, "data_differ", "s2 has applied")
	require.True(t, r.Force)

	rec := resetTo(t, m, "")
	require.Equal(t, operation.Done, rec.Outcome, "%+v", rec)
	unwarned(t, rec)
	oneTopology(t, m, c, "s1")
	replicateAnew(t, c, p)
	require.Equal(t, "0", p.MustQuery(t, "SELECT @@read_only"))
	require.Equal(t, "1", p.MustQuery(t, "SELECT @@rpl_semi_sync_master_enabled"), "what was on goes on")
	require.Equal(suite.Safety(t), "1", s2.MustQuery(t, "SELECT @@read_only"))

	rec = resetTo(t, m, "s3")
	require.Equal(t, operation.Done, rec.Outcome, "%+v", rec)
	oneTopology(t, m, c, "s3")
	replicateAnew(t, c, s3)
	require.Equal(t, "1", s3.MustQuery(t, "SELECT @@rpl_semi_sync_master_enabled"))
	require.Equal(t, "0", p.MustQuery(t, "SELECT @@rpl_semi_sync_master_enabled"))
}

// TestResetReplicationCutShort has the monitor of a reset-replication end in the
// middle: a person can repeat it, to the same server or to another.
func TestResetReplicationCutShort(t *testing.T) {
	t.Parallel()
	for name, forget := range map[string]func(c *testdb.Cluster) []*testdb.Server{
		"one server has forgotten": func(c *testdb.Cluster) []*testdb.Server { return c.Servers[:1] },
		"all have forgotten":       func(c *testdb.Cluster) []*testdb.Server { return c.Servers },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := prepared(t, 3)
			p := c.Primary()
			p.MustExec(t, "CREATE TABLE app.t (id INT PRIMARY KEY)", "INSERT INTO app.t VALUES (1)")
			require.NoError(t, c.WaitSync(t.Context()))
			p.MustExec(t, "SET GLOBAL read_only=1")
			for _, s := range forget(c) {
				s.MustExec(t, "STOP SLAVE", "RESET SLAVE ALL", "RESET MASTER", "SET GLOBAL gtid_slave_pos=''")
			}
			m := start(t, configOf(c, byHand))
			until(t, m, 10*time.Second, "settles", func(v monitor.View) bool { return v.Monitor.Role == election.Primary })
			ticksLater(t, m, 3, func(v monitor.View) { require.Nil(suite.Safety(t), v.Primary) })
			rec := resetTo(t, m, "s1")
			require.Equal(t, operation.Done, rec.Outcome, "%+v", rec)
			oneTopology(t, m, c, "s1")
			replicateAnew(t, c, p)
		})
	}
}

// TestPrimaryLeftReadOnlyByReset has the monitor of a reset-replication end after it
// has set the primary read-only, and before anything was thrown away.
func TestPrimaryLeftReadOnlyByReset(t *testing.T) {
	t.Parallel()
	c := prepared(t, 3)
	p := c.Primary()
	m := leader(t, configOf(c, byHand))
	rec := resetTo(t, m, "")
	require.Equal(t, operation.Done, rec.Outcome, "%+v", rec)
	suite.Eventually(t, func(t testing.TB) bool {
		return contains(p.MustQuery(t, "SELECT COALESCE(GROUP_CONCAT(value), '') FROM lockstep.state WHERE name='switchover'"), `"from":"s1"`, `"ended":true`)
	}, time.Minute, 10*time.Millisecond, "its end is noted")
	m.stop()
	p.MustExec(t, `UPDATE lockstep.state SET value='{"from":"s1","to":"s1"}', at=UTC_TIMESTAMP(6) WHERE name='switchover'`)
	require.NoError(t, c.WaitSync(t.Context()))
	p.MustExec(t, "SET GLOBAL read_only=1")
	m = leader(t, configOf(c, byHand))
	until(t, m, 15*time.Second, "it is opened", offers("s1"))
	require.Equal(t, "0", p.MustQuery(t, "SELECT @@read_only"))
}

// TestResetWaitsForWhatIsYetToBeApplied: what a replica has received and not applied would be missing
// there, and nothing would show it.
func TestResetWaitsForWhatIsYetToBeApplied(t *testing.T) {
	t.Parallel()
	c := prepared(t, 3)
	p, s2 := c.Primary(), c.Servers[1]
	p.MustExec(t, "CREATE TABLE app.t (id INT PRIMARY KEY)", "INSERT INTO app.t VALUES (1)")
	require.NoError(t, c.WaitSync(t.Context()))
	m := leader(t, configOf(c, byHand))
	release := blockApply(t, c, s2)
	defer release()
	for i := 2; i < 20; i++ {
		p.MustExec(t, fmt.Sprintf("INSERT INTO app.t VALUES (%d)", i))
	}
	id := accepted(t, m, monitor.Command{Action: monitor.ActResetReplication}).ID
	until(t, m, 10*time.Second, "it waits for s2", func(v monitor.View) bool {
		return v.Operations.Running != nil && v.Operations.Running.Step == "s2: catch up"
	})
	release()
	rec := endOf(t, m, id, 60*time.Second)
	require.Equal(t, operation.Done, rec.Outcome, "%+v", rec)
	for _, s := range c.Servers {
		require.Equal(suite.Safety(t), "19", s.MustQuery(t, "SELECT COUNT(*) FROM app.t"))
	}
}

// The servers only claim to be of release 12.3, so this shows what the monitor does there, and not the server's refusal.
func TestResetBesideAnOutsideReader(t *testing.T) {
	t.Parallel()
	suite.Extended(t)
	c := preparedWith(t, 3, testdb.Options{ExtraArgs: []string{"--version=12.3.2-MariaDB"}})
	p, s2, outsider := c.Primary(), c.Servers[1], c.Servers[2]
	p.MustExec(t, "CREATE TABLE app.t (id INT PRIMARY KEY)")
	m := leader(t, configOf(c, byHand, func(cfg *monitor.Config) { cfg.Servers = cfg.Servers[:2] }))
	reset := monitor.Command{Action: monitor.ActResetReplication}
	require.False(t, refusedAs(t, m, reset, "binlog_in_use", "server_id 3").Force)

	// It connects during the reset, and again when it is killed.
	outsider.MustExec(t, "STOP SLAVE")
	suite.Eventually(t, func(t testing.TB) bool {
		return p.MustQuery(t, "SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE COMMAND='Binlog Dump'") == "1"
	}, time.Minute, 10*time.Millisecond, "its dump thread ends")
	release := blockApply(t, c, s2)
	id := accepted(t, m, reset).ID
	outsider.MustExec(t, "START SLAVE")
	require.NoError(t, outsider.WaitReplicating(t.Context()))
	release()
	rec := endOf(t, m, id, time.Minute)
	require.Equal(t, operation.Undone, rec.Outcome, "%+v", rec)
	require.Contains(t, rec.Detail, "reads the binary log of s1")
	outsider.MustExec(t, "STOP SLAVE")
	require.NoError(t, s2.WaitReplicating(t.Context()))
	require.Equal(suite.Safety(t), "0", p.MustQuery(t, "SELECT @@read_only"))
	require.Equal(suite.Safety(t), "1", p.MustQuery(t, "SELECT @@rpl_semi_sync_master_enabled"))
}
