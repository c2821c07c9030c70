package integration

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/locks"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// lax is the server's default; the other tests run with strict mode.
const lax = "--gtid-strict-mode=0"

// TestFormerPrimaryGetsBackItsOwn: a primary is killed while commits wait for their acknowledgement, and
// drops them when it starts; another server has them and is the primary. A replica skips what
// bears its own server_id.
//
// Unprepared: gtid_strict_mode is off.
func TestFormerPrimaryGetsBackItsOwn(t *testing.T) {
	t.Parallel()
	c := testdb.NewCluster(t, 3, testdb.ClusterOptions{Server: testdb.Options{Operate: true, ExtraArgs: append(testdb.SemiSyncArgs(), lax)}})
	require.NoError(t, c.EnableSemiSync(t.Context()))
	c.Primary().MustExec(t, testdb.WriterTable(""))
	require.NoError(t, c.WaitSync(t.Context()))
	m := leader(t, configOf(c, operating))
	w := testdb.StartWriter(t.Context(), func() (string, bool) { p, _, ok := m.Primary(); return p.Address, ok },
		testdb.WriterOptions{Clients: 8, Every: -1, Timeout: fastTimeout})
	t.Cleanup(func() { w.Stop() })
	require.NoError(t, w.WaitAcked(t.Context(), 200))
	for range 3 {
		was := until(t, m, 5*time.Second, "a primary is offered", settled).Primary.Name
		require.NoError(t, byName(t, c, was).Kill())
		now := until(t, m, 20*time.Second, "another", otherThan(was)).Primary.Name
		require.NoError(t, byName(t, c, was).Restart(t.Context()))
		until(t, m, 30*time.Second, was+" is joined", replicates(was, now))
		accepted(t, m, monitor.Command{Action: monitor.ActAcknowledge})
		require.NoError(t, w.WaitAcked(t.Context(), 200))
	}
	w.Stop()
	inSync(t, c, until(t, m, 5*time.Second, "a primary is offered", settled).Primary.Name)
	rows := func(s *testdb.Server) string { return s.MustQuery(t, "SELECT COUNT(*) FROM app.writes") }
	for _, s := range c.Servers {
		require.Equal(suite.Safety(t), rows(c.Servers[0]), rows(s))
	}
}

// TestFormerPrimaryWithOlderData: the data of a former primary is replaced by that of a backup from
// before the failover, or there is none. It is joined where it can get the rest, and left alone where not.
//
// Unprepared: gtid_strict_mode is off.
func TestFormerPrimaryWithOlderData(t *testing.T) {
	suite.Extended(t) // slow
	t.Parallel()
	for name, x := range map[string]struct {
		statements []string // after the rows of later are deleted
		refused    string
	}{
		"from a backup, with its position": {statements: []string{"RESET MASTER", "SET GLOBAL gtid_slave_pos=@backup"}},
		"installed anew":                   {statements: []string{"DROP TABLE app.t", "RESET MASTER", "SET GLOBAL gtid_slave_pos=''", "SET SESSION sql_log_bin=1", "CREATE USER someone"}, refused: "it seems to have been reinstalled"},
		"empty":                            {statements: []string{"DROP TABLE app.t", "RESET MASTER", "SET GLOBAL gtid_slave_pos=''"}, refused: "it seems to have been reinstalled"},
	} {
		t.Run(name, func(t *testing.T) {
			c := testdb.NewCluster(t, 3, testdb.ClusterOptions{Server: testdb.Options{Operate: true, ExtraArgs: []string{lax}}})
			s1 := c.Servers[0]
			refused := []string{x.refused}
			if !versionOf(t, s1).AtLeast(10, 6, 0) {
				refused = append(refused, "before MariaDB 10.6 a replica skips that")
			}
			s1.MustExec(t, "CREATE TABLE app.t (id INT PRIMARY KEY)", "INSERT INTO app.t VALUES (1)")
			backup := s1.MustQuery(t, "SELECT @@gtid_current_pos")
			s1.MustExec(t, "INSERT INTO app.t VALUES (2)", "SET SESSION gtid_domain_id=7", "INSERT INTO app.t VALUES (3)")
			require.NoError(t, c.WaitSync(t.Context()))
			m := leader(t, configOf(c, operating, policy(trusted)))
			require.NoError(t, s1.Kill())
			now := until(t, m, 20*time.Second, "another", otherThan("s1")).Primary.Name
			accepted(t, m, monitor.Command{Action: monitor.ActMaintenance, Server: "s1", Value: "on"})
			require.NoError(t, s1.Restart(t.Context()))
			s1.MustExec(t, append([]string{"SET SESSION sql_log_bin=0", "DELETE FROM app.t WHERE id>1", "SET @backup='" + backup + "'"}, x.statements...)...)
			s1.MustExec(t, "SET GLOBAL read_only=1")
			changed := time.Now()
			until(t, m, 10*time.Second, "s1 has been probed since", func(v monitor.View) bool {
				s := serverOf(t, v, "s1")
				return s.Evidence == "answered" && v.TakenAt.Add(-time.Duration(s.ProbeAgeMS)*time.Millisecond-fastTimeout).After(changed)
			})
			accepted(t, m, monitor.Command{Action: monitor.ActMaintenance, Server: "s1", Value: "off"})
			if refused = slices.DeleteFunc(refused, func(s string) bool { return s == "" }); len(refused) > 0 {
				until(suite.Safety(t), m, 20*time.Second, "it is said why it is not joined", func(v monitor.View) bool {
					return slices.ContainsFunc(v.Faults, func(f monitor.FaultView) bool {
						return f.Code == "not_joined" && slices.ContainsFunc(refused, func(why string) bool { return strings.Contains(f.Text, why) })
					})
				})
				require.True(suite.Safety(t), alone(t, s1))
				return
			}
			until(t, m, 20*time.Second, "a person has to say that its position is right", func(v monitor.View) bool {
				return strings.Contains(faultText(v, "not_joined"), "its binary log has none of that")
			})
			accepted(t, m, monitor.Command{Action: monitor.ActRejoin, Server: "s1", Force: true})
			until(t, m, 20*time.Second, "s1 is joined", replicates("s1", now))
			byName(t, c, now).MustExec(t, "INSERT INTO app.t VALUES (4)")
			inSync(t, c, now)
			require.Equal(suite.Safety(t), "1,2,3,4", s1.MustQuery(t, "SELECT GROUP_CONCAT(id ORDER BY id) FROM app.t"))
		})
	}
}

// TestPrimaryThatWasSeededByHand has its data up to a position, and its binary log begins after that,
// which nothing in its variables shows. A replica that is older would skip what is between.
//
// Unprepared: gtid_strict_mode is off.
func TestPrimaryThatWasSeededByHand(t *testing.T) {
	t.Parallel()
	c := testdb.NewCluster(t, 3, testdb.ClusterOptions{Server: testdb.Options{Operate: true, ExtraArgs: []string{lax}}})
	s1, s2, s3 := c.Servers[0], c.Servers[1], c.Servers[2]
	s1.MustExec(t, "CREATE TABLE app.t (id INT PRIMARY KEY)", "INSERT INTO app.t VALUES (1)")
	require.NoError(t, c.WaitSync(t.Context()))
	require.NoError(t, s3.Stop(t.Context()))
	s1.MustExec(t, "INSERT INTO app.t VALUES (2)", "INSERT INTO app.t VALUES (3)")
	require.NoError(t, c.WaitSync(t.Context(), s2))
	s2.MustExec(t, "STOP SLAVE", "RESET MASTER", "START SLAVE") // what a backup that is given its position has
	s1.MustExec(t, "INSERT INTO app.t VALUES (4)")
	require.NoError(t, c.WaitSync(t.Context(), s2))
	m := leader(t, configOf(c, operating, policy(trusted)))
	rec := endOf(t, m, accepted(t, m, to("s2")).ID, 45*time.Second)
	require.Equal(t, operation.Done, rec.Outcome, "%+v", rec)
	require.NoError(t, s3.Restart(t.Context(), "--skip-slave-start"))
	until(suite.Safety(t), m, 20*time.Second, "s3 is not joined", func(v monitor.View) bool {
		return slices.ContainsFunc(v.Faults, func(f monitor.FaultView) bool {
			return f.Code == "not_joined" && f.Server == "s3" && strings.Contains(f.Text, "lack transactions of domain 0 up to sequence number 4,")
		})
	})
}

// TestEventsOfASwitchoverThatWasCutShort run again, on the server that the next primary monitor opens.
func TestEventsOfASwitchoverThatWasCutShort(t *testing.T) {
	t.Parallel()
	c := prepared(t, 3)
	c.Primary().MustExec(t, "CREATE EVENT app.e ON SCHEDULE EVERY 1 DAY DO SELECT 1")
	require.NoError(t, c.WaitSync(t.Context()))
	cfg, l := linked(t, c, "first")
	first := leader(t, cfg)
	second := start(t, configOf(c, named("second")))
	until(t, second, 5*time.Second, "follows", offers("s1"))
	release := blockApply(t, c, c.Servers[1])
	defer release()
	accepted(t, first, atOnceTo("s2"))
	until(t, first, 5*time.Second, "it waits for s2", func(v monitor.View) bool {
		return v.Operations.Running != nil && v.Operations.Running.Step == "s2: catch up"
	})
	l.set(linkDrop)
	untilServers(t, second, 20*time.Second, "s1 is writable again", func(t testing.TB) bool {
		return offers("s1")(second.View()) && c.Primary().MustQuery(t, "SELECT @@read_only") == "0"
	})
	suite.Eventually(t, func(t testing.TB) bool {
		return c.Primary().MustQuery(t, "SELECT STATUS FROM information_schema.EVENTS WHERE EVENT_NAME='e'") == "ENABLED"
	}, time.Minute, 50*time.Millisecond)
	l.set(linkPass)
	release()
	oneTopology(t, second, c, "s1")
}

// TestReplicaThatNeedsPurgedLogs: the new primary has purged what a delayed replica has yet to apply.
// That one keeps what it has received, and follows when it has applied it.
func TestReplicaThatNeedsPurgedLogs(t *testing.T) {
	suite.Extended(t) // slow
	t.Parallel()
	for _, kind := range []operation.Kind{operation.Switchover, operation.Failover} {
		t.Run(string(kind), func(t *testing.T) {
			t.Parallel()
			c := prepared(t, 3)
			s1, s2, s3 := c.Servers[0], c.Servers[1], c.Servers[2]
			s1.MustExec(t, "CREATE TABLE app.t (id INT PRIMARY KEY)")
			require.NoError(t, c.WaitSync(t.Context()))
			s3.MustExec(t, "STOP SLAVE", "CHANGE MASTER TO MASTER_DELAY=20", "START SLAVE")
			for range 3 {
				s1.MustExec(t, "INSERT INTO app.t SELECT COUNT(*) FROM app.t")
				require.NoError(t, c.WaitSync(t.Context(), s2))
				s2.MustExec(t, "FLUSH BINARY LOGS")
			}
			m := leader(t, configOf(c))
			// The monitor asks how far back binary logs go once a minute, and has by now.
			purgeAll(t, s2)
			if kind == operation.Failover {
				require.NoError(t, s1.Kill())
			} else {
				accepted(t, m, to("s2"))
			}
			until(t, m, 10*time.Second, "s2 is offered", offers("s2"))
			require.Equal(t, "0", s3.MustQuery(t, "SELECT COUNT(*) FROM app.t"), "it was not behind")
			v := until(t, m, 10*time.Second, "it is said why s3 does not follow", hasFault("not_joined", "s3"))
			require.Contains(t, faultText(v, "not_joined"), "purged")
			until(t, m, 40*time.Second, "s3 follows", replicates("s3", "s2"))
			s2.MustExec(t, "INSERT INTO app.t VALUES (3)")
			suite.Eventually(suite.Safety(t), func(t testing.TB) bool {
				return s3.MustQuery(t, "SELECT GROUP_CONCAT(id ORDER BY id) FROM app.t") == "0,1,2,3"
			}, time.Minute, 50*time.Millisecond)
		})
	}
}

// TestEventsOfAFailoverThatWasCutShort: its monitor is cut off while it enables them on the new primary.
// One that a person has disabled there stays so.
func TestEventsOfAFailoverThatWasCutShort(t *testing.T) {
	t.Parallel()
	c := prepared(t, 3)
	const events = 600
	create := make([]string, events)
	for i := range create {
		create[i] = fmt.Sprintf("CREATE EVENT app.e%03d ON SCHEDULE EVERY 1 DAY DO SELECT 1", i)
	}
	c.Primary().MustExec(t, create...)
	require.NoError(t, c.WaitSync(t.Context()))
	s2 := c.Servers[1]
	s2.MustExec(t, "SET SESSION sql_log_bin=0", "ALTER EVENT app.e000 DISABLE")
	cfg, l := linked(t, c, "first")
	first := leader(t, cfg)
	accepted(t, first, monitor.Command{Action: monitor.ActPromotion, Server: "s2", Value: "prefer"})
	second := start(t, configOf(c, named("second")))
	until(t, second, 5*time.Second, "follows", offers("s1"))
	awaitEventRecord(t, c)
	require.NoError(t, c.Primary().Kill())
	enabled := func(t testing.TB) string {
		return s2.MustQuery(t, "SELECT COUNT(*) FROM information_schema.EVENTS WHERE STATUS='ENABLED'")
	}
	suite.Eventually(t, func(t testing.TB) bool { return enabled(t) != "0" }, time.Minute, time.Millisecond)
	l.set(linkDrop)
	require.NotEqual(t, strconv.Itoa(events-1), enabled(t), "it was not cut short")
	until(t, second, 20*time.Second, "s2 is offered", offers("s2"))
	suite.Eventually(t, func(t testing.TB) bool { return enabled(t) == strconv.Itoa(events-1) }, time.Minute, 50*time.Millisecond)
	require.Equal(t, "DISABLED", s2.MustQuery(t, "SELECT STATUS FROM information_schema.EVENTS WHERE EVENT_NAME='e000'"))
}

// TestBusyReplicaHoldsNobody: a dump keeps a replica from applying an ALTER TABLE when the primary is
// killed. STOP SLAVE waits for that, and must not cost the majority.
//
// Unprepared: without semi-sync the failover does not need the blocked replica, and leaves its client alone.
func TestBusyReplicaHoldsNobody(t *testing.T) {
	t.Parallel()
	c := operated(t, 3, nil)
	s1, s3 := c.Servers[0], c.Servers[2]
	s1.MustExec(t, "CREATE TABLE app.t (id INT PRIMARY KEY)", "INSERT INTO app.t VALUES (1)")
	require.NoError(t, c.WaitSync(t.Context()))
	m := leader(t, configOf(c, operating, policy(trusted)))
	accepted(t, m, monitor.Command{Action: monitor.ActPromotion, Server: "s2", Value: "prefer"})
	dump := mustConnect(t, s3, testdb.AppUser)
	dump.run("START TRANSACTION WITH CONSISTENT SNAPSHOT", "DO (SELECT COUNT(*) FROM app.t)")
	s1.MustExec(t, "ALTER TABLE app.t ADD c INT")
	require.NoError(t, c.WaitSync(t.Context(), c.Servers[1]))
	suite.Eventually(t, func(t testing.TB) bool {
		return strings.Contains(mustStatus(t, s3)["Slave_SQL_Running_State"], "metadata lock")
	}, time.Minute, 10*time.Millisecond)
	require.NoError(t, s1.Kill())
	until(t, m, 20*time.Second, "s2 is offered", offers("s2"))
	vote := holder(t, s3, locks.DefaultServerLock)
	// For gaps, see TestBusyReplicaLeavesNoGap in the simulation.
	never(suite.Safety(t), m, m.Timing().Lease+2*time.Second, "another primary", otherThan("s2"))
	until(t, m, 5*time.Second, "s2 is still offered, with the vote of s3", allOf(offers("s2"), holdsVotes(2)))
	require.Equal(t, vote, holder(t, s3, locks.DefaultServerLock), "the vote was lost and taken again")
	dump.close()
	until(t, m, 30*time.Second, "s3 follows", replicates("s3", "s2"))
}
