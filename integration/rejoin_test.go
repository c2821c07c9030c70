package integration

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/go-sql-driver/mysql"
	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// readOnlyIfSeen checks that a server is read-only in every view that has an answer
// of it.
func readOnlyIfSeen(t *testing.T, v monitor.View, name string) {
	t.Helper()
	if s := serverOf(t, v, name); s.Evidence == "answered" && s.ReadOnly != nil {
		require.True(suite.Safety(t), *s.ReadOnly, "%s answered and was writable", name)
	}
}

// neverOffered checks that no sample after an instant offers a server.
func neverOffered(t *testing.T, name string, after time.Time, all ...samples) {
	t.Helper()
	for _, list := range all {
		for _, s := range list {
			require.False(suite.Safety(t), s.offered == name && s.at.After(after),
				"%s is offered %v later: %s", name, s.at.Sub(after), s.reason)
		}
	}
}

// refusedAsReadOnly checks that the application cannot write to a server.
func refusedAsReadOnly(t *testing.T, s *testdb.Server, statement string) {
	t.Helper()
	c := mustConnect(t, s, testdb.AppUser)
	defer c.close()
	_, err := c.conn.ExecContext(t.Context(), statement)
	var my *mysql.MySQLError
	require.ErrorAs(suite.Safety(t), err, &my)
	require.Equal(suite.Safety(t), uint16(1290), my.Number, "%v", err)
}

// TestUnreplicatedTail kills a primary that has transactions which no replica has.
// When it comes back it is read-only before anything else, and is left alone.
//
// Unprepared: the primary has to confirm commits that no replica acknowledges.
func TestUnreplicatedTail(t *testing.T) {
	t.Parallel()
	c := operated(t, 3, nil)
	s1 := c.Primary()
	s1.MustExec(t, "CREATE TABLE app.t (id INT PRIMARY KEY)", "INSERT INTO app.t VALUES (1)")
	require.NoError(t, c.WaitSync(t.Context()))
	m := leader(t, configOf(c, operating, policy(trusted)))
	second := start(t, configOf(c, operating, policy(trusted), named("second")))
	until(t, second, 5*time.Second, "follows", offers("s1"))

	for _, s := range c.Replicas() {
		s.MustExec(t, "STOP SLAVE IO_THREAD")
	}
	s1.MustExec(t, "INSERT INTO app.t VALUES (2)", "INSERT INTO app.t VALUES (3)")
	tail := s1.MustQuery(t, "SELECT @@gtid_binlog_pos")
	require.NoError(t, s1.Kill())
	killed := time.Now()
	for _, s := range c.Replicas() {
		s.MustExec(t, "START SLAVE IO_THREAD")
	}
	v := until(t, m, 10*time.Second, "another primary", otherThan("s1"))
	next := v.Primary.Name
	until(t, second, 2*time.Second, "the secondary follows", offers(next))
	recorded := []*recorder{record(m), record(second)}
	back := time.Now()
	c.Servers[slices.Index([]string{"s1", "s2", "s3"}, next)].MustExec(t, "INSERT INTO app.t VALUES (10)")

	require.NoError(t, s1.Restart(t.Context()))
	v = until(t, m, 10*time.Second, "the fault is stated", func(v monitor.View) bool {
		readOnlyIfSeen(t, v, "s1")
		return hasFault("not_joined", "s1")(v)
	})
	f, _ := faultOf(v, "not_joined", "s1")
	require.Contains(t, f.Text, tail)
	require.Contains(t, f.Text, "s1 has transactions that "+next+" never had")
	require.Contains(t, f.Remedy, "backup of "+next)
	require.Equal(suite.Safety(t), "1", s1.MustQuery(t, "SELECT @@read_only"))
	tick := v.Tick
	until(t, m, 5*time.Second, "some ticks later", func(v monitor.View) bool {
		readOnlyIfSeen(t, v, "s1")
		return v.Tick > tick+5
	})
	until(suite.Safety(t), m, 5*time.Second, "the fault stays", hasFault("not_joined", "s1"))
	require.True(suite.Safety(t), alone(t, s1), "a server with transactions of its own was joined")
	require.Equal(suite.Safety(t), tail, s1.MustQuery(t, "SELECT @@gtid_binlog_pos"))
	require.Equal(suite.Safety(t), "3", s1.MustQuery(t, "SELECT COUNT(*) FROM app.t"))
	for _, r := range recorded {
		neverOffered(t, "s1", killed, r.stop())
	}
	for _, r := range m.Operations() {
		require.NotEqual(suite.Safety(t), operation.Rejoin, r.Kind, "%+v", r)
	}
	t.Logf("another primary after %v", back.Sub(killed).Round(time.Millisecond))
}

// TestOldPrimaryComesBackWritable counts what the old primary accepts between its
// start and the moment at which it is set read-only.
func TestOldPrimaryComesBackWritable(t *testing.T) {
	t.Parallel()
	c := prepared(t, 3)
	s1 := c.Primary()
	s1.MustExec(t, testdb.WriterTable(""))
	require.NoError(t, c.WaitSync(t.Context()))
	m := leader(t, configOf(c))
	require.NoError(t, s1.Kill())
	v := until(t, m, 10*time.Second, "another primary", otherThan("s1"))
	next := v.Primary.Name
	until(t, m, 5*time.Second, "the operation ends", func(v monitor.View) bool { return v.Operations.Running == nil })

	w := testdb.StartWriter(t.Context(), func() (string, bool) { return s1.Addr(), true },
		testdb.WriterOptions{Clients: 4, Every: -1, Timeout: fastTimeout})
	t.Cleanup(func() { w.Stop() })
	first := make(chan time.Time, 1)
	go func() {
		_ = w.WaitAcked(context.WithoutCancel(t.Context()), 1) // it ends with the writer
		first <- time.Now()
	}()
	require.NoError(t, s1.Restart(t.Context(), "--read-only=0"))
	until(t, m, 10*time.Second, "it is read-only", func(v monitor.View) bool {
		readOnlyIfSeen(t, v, "s1")
		s := serverOf(t, v, "s1")
		return s.ReadOnly != nil && *s.ReadOnly
	})
	refusedAsReadOnly(t, s1, "INSERT INTO app.writes (id) VALUES (-1)")
	report := w.Stop()
	require.Equal(suite.Safety(t), "1", s1.MustQuery(t, "SELECT @@read_only"))
	accepted := report.Acked + report.Unknown
	window := time.Duration(0)
	if began := <-first; len(report.Outages) > 0 {
		window = report.Outages[0].From.Sub(began)
	}
	t.Logf("the old primary accepted %d writes (%d unknown) in %v after its start", report.Acked, report.Unknown, window.Round(time.Millisecond))
	if accepted == 0 {
		until(t, m, 10*time.Second, "it is joined", replicates("s1", next))
	} else if report.Acked > 0 {
		until(suite.Safety(t), m, 10*time.Second, "it is not joined", hasFault("not_joined", "s1"))
		require.True(suite.Safety(t), alone(t, s1))
	}
	refusedAsReadOnly(t, s1, "INSERT INTO app.writes (id) VALUES (-1)")
}

// TestWrongReplicationPassword fails over with a password that the new primary does
// not accept: the other replica keeps its own login, and the fault remains.
func TestWrongReplicationPassword(t *testing.T) {
	t.Parallel()
	c := prepared(t, 3)
	m := leader(t, configOf(c, policy(func(p *operation.Policy) { p.ReplicationPassword = "wrong" })))
	accepted(t, m, monitor.Command{Action: monitor.ActPromotion, Server: "s2", Value: "prefer"})
	s3 := c.Servers[2]
	require.NoError(t, c.Primary().Kill())
	killed := time.Now()
	check := func(v monitor.View) {
		readOnlyIfSeen(t, v, "s3")
		require.False(suite.Safety(t), offers("s3")(v))
	}
	until(t, m, 10*time.Second, "s2 is offered", func(v monitor.View) bool { check(v); return offers("s2")(v) })
	took := time.Since(killed)
	t.Logf("s2 is offered %v after the kill", took.Round(time.Millisecond))
	v := until(t, m, 10*time.Second, "s3 replicates from s2", func(v monitor.View) bool {
		check(v)
		s := serverOf(t, v, "s3")
		return s.Source == "s2" && s.Replication[0].IO == "Yes"
	})
	t.Run("it is a fault", func(t *testing.T) {
		until(t, m, 5*time.Second, "a fault of s3", func(v monitor.View) bool {
			return slices.ContainsFunc(v.Faults, func(f monitor.FaultView) bool { return f.Server == "s3" && contains(f.Text, "Access denied") })
		})
	})
	tick := v.Tick
	until(t, m, 5*time.Second, "some ticks later", func(v monitor.View) bool { check(v); return v.Tick > tick+5 })
	require.Equal(suite.Safety(t), "1", s3.MustQuery(t, "SELECT @@read_only"))
	require.False(t, alone(t, s3), "it still has its channel")
	until(t, m, 5*time.Second, "s2 is still offered", func(v monitor.View) bool { check(v); return offers("s2")(v) })
	require.Equal(t, "0", c.Servers[1].MustQuery(t, "SELECT @@read_only"))
}

// TestPrimaryRestartsInTime crashes the primary, which is started again before it
// may be replaced: it keeps its place.
func TestPrimaryRestartsInTime(t *testing.T) {
	t.Parallel()
	c := prepared(t, 3)
	m := leader(t, configOf(c, policy(func(p *operation.Policy) { p.DeadPrimaryDelay = 5 * time.Minute }), lateFailover))
	c.Primary().MustExec(t, "CREATE TABLE app.t (id INT PRIMARY KEY)", "INSERT INTO app.t VALUES (1)")
	require.NoError(t, c.WaitSync(t.Context()))
	require.NoError(t, c.Primary().Kill())
	killed := time.Now()
	until(t, m, 5*time.Second, "nothing is offered", func(v monitor.View) bool { return v.Primary == nil && v.Operations.Failed })
	require.NoError(t, c.Primary().Restart(t.Context()))
	until(t, m, 10*time.Second, "s1 is offered again", func(v monitor.View) bool {
		require.False(suite.Safety(t), otherThan("s1")(v))
		return offers("s1")(v)
	})
	took := time.Since(killed)
	t.Logf("s1 is offered again %v after it was killed", took.Round(time.Millisecond))
	c.Primary().MustExec(t, "INSERT INTO app.t VALUES (2)")
	oneTopology(t, m, c, "s1")
	require.Empty(t, m.Operations())
}

// TestEmptyServerIsNotJoined: the binary logs of a primary may begin after its first tables
// were made, and a new server would lack those without any error.
//
// Unprepared: the servers do not form a cluster yet.
func TestEmptyServerIsNotJoined(t *testing.T) {
	t.Parallel()
	c := testdb.NewCluster(t, 3, testdb.ClusterOptions{NoReplication: true, Server: testdb.Options{Operate: true}})
	c.Servers[0].MustExec(t, "CREATE DATABASE old", "RESET MASTER", "CREATE DATABASE newer")
	c.Servers[1].MustExec(t, "SET GLOBAL read_only=1")
	// So is one after a restore of a server that had been a replica once.
	c.Servers[2].MustExec(t, "SET GLOBAL read_only=1", "SET GLOBAL gtid_slave_pos='0-1-1'")
	m := start(t, configOf(c, operating))
	left := func(server, why string) func(monitor.View) bool {
		return func(v monitor.View) bool {
			return slices.ContainsFunc(v.Faults, func(f monitor.FaultView) bool {
				return f.Code == "not_joined" && f.Server == server && strings.Contains(f.Text, why)
			})
		}
	}
	until(t, m, 10*time.Second, "s2 is not joined", left("s2", "no transactions at all"))
	until(t, m, 10*time.Second, "s3 is not joined", left("s3", "its binary log has none of that"))
	accepted(t, m, monitor.Command{Action: monitor.ActRejoin, Server: "s2", Force: true})
	until(t, m, 10*time.Second, "it is joined by a person", replicates("s2", "s1"))
	c.Servers[2].MustExec(t, "SET GLOBAL gtid_binlog_state='0-1-1'")
	until(t, m, 10*time.Second, "it is joined once its position is set", replicates("s3", "s1"))
}

// TestRejoinOfAReplicaThatFailsAgain asks for the rejoin of a replica that cannot apply what the
// primary sends: it is not done before that has been seen to go well.
func TestRejoinOfAReplicaThatFailsAgain(t *testing.T) {
	suite.Extended(t) // slow
	t.Parallel()
	c := prepared(t, 3)
	p, s2 := c.Primary(), c.Servers[1]
	p.MustExec(t, "CREATE TABLE app.t (id INT PRIMARY KEY)")
	require.NoError(t, c.WaitSync(t.Context()))
	s2.MustExec(t, "SET SESSION sql_log_bin=0", "INSERT INTO app.t VALUES (1)", "SET SESSION sql_log_bin=1")
	m := leader(t, configOf(c, byHand))
	p.MustExec(t, "INSERT INTO app.t VALUES (1)")
	until(t, m, 10*time.Second, "the replica has stopped", hasFault("not_replicating", "s2"))
	reply, err := m.Command(t.Context(), monitor.Command{Action: monitor.ActRejoin, Server: "s2"})
	require.NoError(t, err)
	rec := endOf(t, m, reply.ID, 60*time.Second)
	require.NotEqual(t, operation.Done, rec.Outcome, "%+v", rec)
	require.Contains(t, rec.Detail, "1062")
	s2.MustExec(t, "SET SESSION sql_log_bin=0", "DELETE FROM app.t", "SET SESSION sql_log_bin=1")
	reply, err = m.Command(t.Context(), monitor.Command{Action: monitor.ActRejoin, Server: "s2"})
	require.NoError(t, err)
	rec = endOf(t, m, reply.ID, 60*time.Second)
	require.Equal(t, operation.Done, rec.Outcome, "%+v", rec)
}

// TestSwitchoverBesideALongStatement says whose statement it waits for.
func TestSwitchoverBesideALongStatement(t *testing.T) {
	t.Parallel()
	c := prepared(t, 2)
	p := c.Primary()
	p.MustExec(t, "CREATE TABLE app.t (id INT PRIMARY KEY)")
	require.NoError(t, c.WaitSync(t.Context()))
	m := leader(t, configOf(c, byHand))
	gate := mustConnect(t, p, testdb.AppUser).lock("gate")
	long := mustConnect(t, p, testdb.AppUser)
	done := make(chan error, 1)
	go func() {
		_, err := long.conn.ExecContext(t.Context(), "INSERT INTO app.t SELECT GET_LOCK('gate', 600)")
		done <- err
	}()
	suite.Eventually(t, func(t testing.TB) bool {
		return p.MustQuery(t, "SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE INFO LIKE 'INSERT INTO app.t%'") == "1"
	}, time.Minute, time.Millisecond)
	rec := endOf(t, m, accepted(t, m, atOnceTo("s2")).ID, 30*time.Second)
	require.Equal(t, operation.Undone, rec.Outcome, "%+v", rec)
	require.Contains(t, rec.Detail, fmt.Sprintf("connection %[1]d: wait, or KILL %[1]d", long.id))
	gate.close()
	require.NoError(t, <-done)
	until(t, m, 10*time.Second, "s1 goes on", offers("s1"))
}

// TestRejoinWhileCommitsWait has a monitor begin where another one has died right after it had promoted a
// server: nobody replicates from that yet, and its commits wait, with all that asks for its binary log.
func TestRejoinWhileCommitsWait(t *testing.T) {
	t.Parallel()
	c := prepared(t, 5)
	c.Primary().MustExec(t, testdb.WriterTable(""))
	require.NoError(t, c.WaitSync(t.Context()))
	for _, s := range c.Replicas() {
		s.MustExec(t, "STOP SLAVE", "RESET SLAVE ALL")
	}
	w := testdb.StartWriter(t.Context(), func() (string, bool) { return c.Primary().Addr(), true }, testdb.WriterOptions{Clients: 4, Timeout: 2 * time.Minute})
	t.Cleanup(func() { w.Stop() })
	suite.Eventually(t, func(t testing.TB) bool {
		return c.Primary().MustQuery(t, "SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE USER=? AND INFO LIKE 'INSERT%'", testdb.AppUser) == "4"
	}, time.Minute, 5*time.Millisecond)
	m := leader(t, configOf(c, slower))
	for i := range c.Replicas() {
		until(t, m, 5*time.Second, "it is joined", replicates(serverName(i+1), "s1"))
	}
	require.NoError(t, w.WaitAcked(t.Context(), 50))
	w.Stop()
	inSync(t, c, "s1")
	nothingLost(t, w, c.Servers...)
}

// Some images draw a server_id at every start, and gtid_current_pos then omits all that the server has written.
func TestRejoinWithAnotherServerID(t *testing.T) {
	t.Parallel()
	c := prepared(t, 3)
	m := leader(t, configOf(c))
	s1 := c.Servers[0]
	s1.MustExec(t, "CREATE TABLE app.once (id INT PRIMARY KEY)")
	require.NoError(t, s1.Kill())
	next := until(t, m, time.Minute, "another primary is offered", otherThan("s1")).Primary.Name
	byName(t, c, next).MustExec(t, "INSERT INTO app.once VALUES (1)")
	require.NoError(t, s1.Restart(t.Context(), "--server-id=417"))
	suite.Eventually(suite.Safety(t), func(t testing.TB) bool {
		return s1.MustQuery(t, "SELECT COUNT(*) FROM app.once") == "1"
	}, waitLimit(time.Minute), poll, "the old primary has the new row")
	require.Equal(t, "417", s1.MustQuery(t, "SELECT @@server_id"))
}
