package integration

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// moment is what an operation changes on servers: positions, read_only, and all
// that SHOW ALL SLAVES STATUS says but for counters that go on by themselves.
func moment(t testing.TB, servers ...*testdb.Server) string {
	t.Helper()
	var b strings.Builder
	for _, s := range servers {
		fmt.Fprintf(&b, "%s %s\n", s.Name(), s.MustQuery(t, "SELECT CONCAT_WS(' ', @@gtid_binlog_pos, @@gtid_binlog_state, @@gtid_slave_pos, @@read_only)"))
		writeStatus(t, &b, s)
	}
	return b.String()
}

func writeStatus(t testing.TB, b *strings.Builder, s *testdb.Server) {
	t.Helper()
	rows, err := s.Root().QueryxContext(t.Context(), "SHOW ALL SLAVES STATUS")
	require.NoError(t, err)
	defer func() { _ = rows.Close() }()
	for rows.Next() {
		row := map[string]any{}
		require.NoError(t, rows.MapScan(row))
		delete(row, "Slave_received_heartbeats")
		names := make([]string, 0, len(row))
		for name := range row {
			names = append(names, name)
		}
		slices.Sort(names)
		for _, name := range names {
			fmt.Fprintf(b, "  %s: %s\n", name, row[name])
		}
	}
	require.NoError(t, rows.Err())
}

// atRest returns the moment of servers on which nothing goes on any more: what was
// written before has been applied everywhere. A replica that was just started goes
// through its relay logs for a while, with pauses on a busy machine.
func atRest(t *testing.T, servers ...*testdb.Server) string {
	t.Helper()
	var last string
	same := 0
	suite.Eventually(t, func(t testing.TB) bool {
		now := moment(t, servers...)
		if same++; now != last {
			same = 0
		}
		last = now
		return same >= 8
	}, time.Minute, 50*time.Millisecond, "the servers do not come to rest")
	return last
}

// firstChannel returns the first replication channel of server i. It is empty if the view has none.
func firstChannel(v monitor.View, i int) monitor.ReplicationView {
	if channels := v.Servers[i].Replication; len(channels) > 0 {
		return channels[0]
	}
	return monitor.ReplicationView{}
}

// TestSwitchoverRefused asks for each switchover that is refused. s2 is sound and
// is spoilt in one way after the other; s3 and s4 can never be the primary.
//
// Unprepared: some servers have no complete binary log.
func TestSwitchoverRefused(t *testing.T) {
	t.Parallel()
	c := operated(t, 4, func(i int, o *testdb.Options) {
		switch i {
		case 2:
			o.ExtraArgs = []string{"--skip-log-bin"}
		case 3:
			o.ExtraArgs = []string{"--skip-log-slave-updates"}
		}
	})
	p, s2 := c.Primary(), c.Servers[1]
	p.MustExec(t, "CREATE TABLE app.t (id INT PRIMARY KEY)", "INSERT INTO app.t VALUES (1)")
	require.NoError(t, c.WaitSync(t.Context()))
	m := leader(t, configOf(c, byHand))

	rejected := func(part string) func(monitor.View) bool {
		return func(v monitor.View) bool { return contains(v.Operations.Rejected["s2"], part) }
	}
	sound := func(v monitor.View) bool { return replicates("s2", "s1")(v) && v.Operations.Rejected["s2"] == "" }
	// What is set by a command is written to the primary: that has to be over.
	command := func(action monitor.Action, value, kept string) func() {
		return func() {
			accepted(t, m, monitor.Command{Action: action, Server: "s2", Value: value})
			suite.Eventually(t, func(t testing.TB) bool { return keptRow(t, p, "server s2") == kept }, time.Minute, poll, "it is kept")
		}
	}
	sql := func(statements ...string) func() { return func() { s2.MustExec(t, statements...) } }
	cases := []struct {
		name, server string
		spoil        func()
		seen         func(monitor.View) bool
		code         string
		parts        []string
		force        bool
		mend         func()
	}{
		{name: "the primary", server: "s1", code: "is_primary", parts: []string{"s1 is the primary already"}},
		{name: "unknown", server: "s9", code: "no_such_server", parts: []string{`there is no server "s9"`, "s2, s3, s4"}},
		{name: "no log_bin", server: "s3", code: "unfit", parts: []string{"s3", "log_bin"}, force: true},
		{name: "no log_slave_updates", server: "s4", code: "unfit", parts: []string{"s4", "log_slave_updates"}, force: true},
		{name: "must_not", server: "s2", spoil: command(monitor.ActPromotion, "must_not", `{"promotion":"must_not"}`), seen: rejected("must_not"),
			code: "unfit", parts: []string{"must_not"}, force: true, mend: command(monitor.ActPromotion, "", "{}")},
		{name: "maintenance", server: "s2", spoil: command(monitor.ActMaintenance, "on", `{"maintenance":true}`), seen: rejected("maintenance"),
			code: "unfit", parts: []string{"it is in maintenance"}, force: true, mend: command(monitor.ActMaintenance, "", "{}")},
		{name: "filter", server: "s2", spoil: sql("STOP SLAVE", "SET GLOBAL replicate_ignore_table='app.none'", "START SLAVE"), seen: rejected("filters"),
			code: "unfit", parts: []string{"replication filters", "lacks data"}, force: true,
			mend: sql("STOP SLAVE", "SET GLOBAL replicate_ignore_table=''", "START SLAVE")},
		{name: "delayed", server: "s2", spoil: sql("STOP SLAVE", "CHANGE MASTER TO MASTER_DELAY=60", "START SLAVE"), seen: rejected("delayed"),
			code: "unfit", parts: []string{"delayed replica (60 s)"}, force: true,
			mend: sql("STOP SLAVE", "CHANGE MASTER TO MASTER_DELAY=0", "START SLAVE")},
		{name: "SQL thread stopped by an error", server: "s2", spoil: func() {
			s2.MustExec(t, "SET SESSION sql_log_bin=0", "INSERT INTO app.t VALUES (10)", "SET SESSION sql_log_bin=1")
			p.MustExec(t, "INSERT INTO app.t VALUES (10)")
		}, seen: rejected("1062"), code: "unfit",
			parts: []string{"its replication has stopped with error 1062", "Duplicate entry [...]"}, force: true,
			mend: sql("SET SESSION sql_log_bin=0", "DELETE FROM app.t WHERE id=10", "SET SESSION sql_log_bin=1", "START SLAVE SQL_THREAD")},
		{name: "both threads stopped", server: "s2", spoil: sql("STOP SLAVE"), seen: rejected("both"),
			code: "unfit", parts: []string{"both of its replication threads are stopped"}, force: true, mend: sql("START SLAVE")},
		{name: "binlog_format", server: "s2", spoil: sql("SET GLOBAL binlog_format='STATEMENT'"), seen: rejected("STATEMENT"),
			code: "unfit", parts: []string{"binlog_format is STATEMENT, that of the primary ROW"}, force: true, mend: sql("SET GLOBAL binlog_format='ROW'")},
		{name: "IO thread stopped", server: "s2", spoil: sql("STOP SLAVE IO_THREAD"),
			seen: func(v monitor.View) bool { return firstChannel(v, 1).IO == "No" },
			code: "not_receiving", parts: []string{"s2 receives nothing from s1", "IO thread No"}, mend: sql("START SLAVE IO_THREAD")},
		{name: "not a replica", server: "s2", spoil: sql("STOP SLAVE", "RESET SLAVE ALL"),
			seen: func(v monitor.View) bool { return len(v.Servers[1].Replication) == 0 }, code: "not_a_replica", parts: []string{"does not replicate from s1"},
			mend: func() { require.NoError(t, c.Replicate(t.Context(), p, s2)) }},
		{name: "errant", server: "s2", spoil: sql("SET SESSION gtid_domain_id=7", "INSERT INTO app.t VALUES (2)"), seen: rejected("7-2-1"),
			code: "unfit", parts: []string{"errant transactions", "7-2-1"}, force: true},
		{name: "down", server: "s2", spoil: func() { require.NoError(t, s2.Kill()) }, seen: rejected("refused"),
			code: "target_down", parts: []string{"s2 cannot be promoted", "connection refused"}},
		{name: "nobody is left", server: "", code: "no_candidate", parts: []string{"s2: ", "s3: ", "s4: ", "log_bin", "log_slave_updates"}},
	}
	for _, x := range cases {
		if x.spoil != nil {
			x.spoil()
		}
		if x.seen != nil {
			until(t, m, 5*time.Second, x.name+" is seen", x.seen)
		}
		left := c.Servers
		if x.name == "down" || x.server == "" {
			left = []*testdb.Server{c.Servers[0], c.Servers[2], c.Servers[3]}
		}
		before := atRest(t, left...)
		r := refusedAs(t, m, to(x.server), x.code, x.parts...)
		require.Equal(t, x.force, r.Force, x.name)
		require.Equal(suite.Safety(t), before, moment(t, left...), "%s: a refusal changed something", x.name)
		if x.mend != nil {
			x.mend()
			until(t, m, 5*time.Second, "s2 is sound again after: "+x.name, sound)
		}
	}
	require.Empty(t, m.Operations())
	require.Equal(t, "0", p.MustQuery(t, "SELECT @@read_only"))
}

// TestSwitchoverStartsApplying switches over to a server whose SQL thread was stopped
// by a person: it is started, and applies what it has received.
func TestSwitchoverStartsApplying(t *testing.T) {
	t.Parallel()
	c := prepared(t, 2)
	p, s2 := c.Primary(), c.Servers[1]
	p.MustExec(t, "CREATE TABLE app.t (id INT PRIMARY KEY)")
	require.NoError(t, c.WaitSync(t.Context()))
	m := leader(t, configOf(c, byHand))
	s2.MustExec(t, "STOP SLAVE SQL_THREAD")
	p.MustExec(t, "INSERT INTO app.t VALUES (1)", "INSERT INTO app.t VALUES (2)")
	until(t, m, 5*time.Second, "it is stopped", func(v monitor.View) bool { return firstChannel(v, 1).SQL == "No" })
	reply := accepted(t, m, to("s2"))
	steps := reply.Plan.Steps
	if steps[0].Name == "compare binary logs" { // on a busy machine
		steps = steps[1:]
	}
	require.Equal(t, "START SLAVE '' SQL_THREAD", steps[1].Statement, "right after the announcement")
	rec := endOf(t, m, reply.ID, 10*time.Second)
	require.Equal(t, operation.Done, rec.Outcome, "%+v", rec)
	oneTopology(t, m, c, "s2")
	require.Equal(suite.Safety(t), "2", s2.MustQuery(t, "SELECT COUNT(*) FROM app.t"))
}

// TestFailoverByHand asks for a failover while the primary answers, before it may
// be replaced, and by force.
func TestFailoverByHand(t *testing.T) {
	t.Parallel()
	c := prepared(t, 3)
	m := leader(t, configOf(c, byHand, lateFailover))
	failover := monitor.Command{Action: monitor.ActFailover}
	forced := monitor.Command{Action: monitor.ActFailover, Force: true}
	for _, cmd := range []monitor.Command{failover, forced, {Action: monitor.ActFailover, Server: "s2"}} {
		require.False(t, refusedAs(t, m, cmd, "primary_up", "the primary s1 answers", "use switchover").Force)
	}

	require.NoError(t, c.Primary().Freeze())
	until(t, m, 5*time.Second, "s1 has failed", func(v monitor.View) bool { return v.Operations.Failed })
	r := refusedAs(t, m, failover, "not_safe_yet", "s1 does not answer (timed out)", "its locks and all leases expire in")
	require.True(t, r.Force)
	dry := accepted(t, m, monitor.Command{Action: monitor.ActFailover, Force: true, DryRun: true})
	require.Empty(t, m.Operations())
	reply := accepted(t, m, forced)
	rec := endOf(t, m, reply.ID, 10*time.Second)
	require.Equal(t, operation.Done, rec.Outcome, "%+v", rec)
	require.False(t, rec.Automatic)
	v := until(t, m, 5*time.Second, "another primary", otherThan("s1"))
	require.Equal(suite.Safety(t), reply.Plan.To, v.Primary.Name)
	require.Equal(t, dry.Plan.To, v.Primary.Name)
	t.Run("the record names what was overridden", func(t *testing.T) {
		require.Len(t, rec.Overrides, 1)
		require.Contains(t, rec.Overrides[0], "s1 does not answer")
	})
}

// purgeAll removes all binary logs of a server but the newest. A file that is being
// sent to a replica, even one that has just gone, is kept: it is tried again.
func purgeAll(t *testing.T, s *testdb.Server) {
	t.Helper()
	suite.Eventually(t, func(t testing.TB) bool {
		s.MustExec(t, "PURGE BINARY LOGS BEFORE NOW() + INTERVAL 1 DAY")
		return s.MustQuery(t, "SELECT BINLOG_GTID_POS('binlog.000001', 4) IS NULL") == "1"
	}, time.Minute, 10*time.Millisecond, "the binary logs of %s are not purged", s.Name())
}

// TestRejoinRefused asks for each rejoin that is refused.
//
// Unprepared: the primary has to confirm commits that no replica acknowledges.
func TestRejoinRefused(t *testing.T) {
	t.Parallel()
	c := operated(t, 3, nil)
	p, s2, s3 := c.Servers[0], c.Servers[1], c.Servers[2]
	p.MustExec(t, "CREATE TABLE app.t (id INT PRIMARY KEY)")
	require.NoError(t, c.WaitSync(t.Context()))
	m := leader(t, configOf(c, byHand))
	rejoin := func(server string) monitor.Command {
		return monitor.Command{Action: monitor.ActRejoin, Server: server}
	}
	refusedAs(t, m, rejoin("s1"), "is_primary", "s1 is the primary")
	refusedAs(t, m, rejoin("s9"), "no_such_server", `"s9"`)
	refusedAs(t, m, rejoin(""), "no_such_server")
	refusedAs(t, m, rejoin("s2"), "already_joined", "s2 replicates from s1 already")

	// s2 has written, s3 has missed what is purged.
	s2.MustExec(t, "STOP SLAVE", "RESET SLAVE ALL", "INSERT INTO app.t VALUES (100)", "INSERT INTO app.t VALUES (101)")
	s3.MustExec(t, "STOP SLAVE", "RESET SLAVE ALL")
	p.MustExec(t, "INSERT INTO app.t VALUES (1)", "FLUSH BINARY LOGS", "INSERT INTO app.t VALUES (2)", "FLUSH BINARY LOGS")
	purgeAll(t, p)
	errant := s2.MustQuery(t, "SELECT @@gtid_binlog_pos")
	until(t, m, 5*time.Second, "both stand alone", func(v monitor.View) bool {
		return v.Servers[1].BinlogPos == errant && len(v.Servers[1].Replication)+len(v.Servers[2].Replication) == 0
	})
	before := atRest(t, c.Servers...)
	r := refusedAs(t, m, rejoin("s2"), "errant", "s2 has transactions that s1 never had", errant, "it cannot rejoin", "backup of s1")
	require.False(t, r.Force)
	suite.Eventually(t, func(t testing.TB) bool {
		require.Empty(suite.Safety(t), m.Operations(), "an errant server is rejoined")
		r = refusedAs(t, m, rejoin("s2"), "errant", "s2 has transactions that s1 never had")
		return contains(r.Text, "its binary log has 2 of them", errant, `"INSERT INTO app.t VALUES [...]"`)
	}, time.Minute, 50*time.Millisecond, "what they did is said")
	r = refusedAs(t, m, rejoin("s3"), "gtid", "s3 cannot replicate from s1", "purged")
	require.False(t, r.Force)
	forced := rejoin("s2")
	forced.Force = true
	refusedAs(t, m, forced, "errant", errant)
	require.Equal(suite.Safety(t), before, moment(t, c.Servers...))

	require.NoError(t, s3.Kill())
	until(t, m, 5*time.Second, "s3 is down", func(v monitor.View) bool { return slices.Contains(v.Servers[2].State, "Down") })
	t.Run("a server that is down", func(t *testing.T) {
		refusedAs(t, m, rejoin("s3"), "target_down", "s3 does not answer")
	})
	require.Empty(t, m.Operations())
}

// TestBusyAndCancel asks for two operations at once, and cancels the one that
// cannot go on: all is as before.
func TestBusyAndCancel(t *testing.T) {
	t.Parallel()
	c := prepared(t, 3)
	m := leader(t, configOf(c, byHand))

	// Settings, unlike operations, may be changed by several operators at once.
	var operators errgroup.Group
	for i := range 8 {
		operators.Go(func() error {
			_, err := m.Command(t.Context(), monitor.Command{Action: monitor.ActMaintenance, Server: []string{"s2", "s3"}[i%2], Value: "off"})
			return err
		})
	}
	require.NoError(t, operators.Wait())

	release := blockApply(t, c, c.Servers[1])
	defer release()

	type answer struct {
		reply monitor.Reply
		err   error
	}
	answers := make(chan answer, 2)
	for range 2 {
		go func() {
			r, err := m.Command(context.WithoutCancel(t.Context()), atOnceTo("s2"))
			answers <- answer{r, err}
		}()
	}
	one, two := <-answers, <-answers
	if one.err != nil {
		one, two = two, one
	}
	require.NoError(t, one.err)
	require.ErrorIs(t, two.err, monitor.ErrBusy)
	v := until(t, m, 5*time.Second, "it waits for s2", func(v monitor.View) bool {
		return v.Operations.Running != nil && v.Operations.Running.Step == "s2: catch up"
	})
	require.Equal(t, one.reply.ID, v.Operations.Running.ID)
	require.Equal(suite.Safety(t), "1", c.Primary().MustQuery(t, "SELECT @@read_only"))
	for _, cmd := range []monitor.Command{to("s3"), {Action: monitor.ActRejoin, Server: "s3"}, {Action: monitor.ActResetReplication}} {
		_, err := m.Command(t.Context(), cmd)
		require.ErrorIs(t, err, monitor.ErrBusy, "%+v", cmd)
		require.ErrorContains(t, err, one.reply.ID)
	}

	reply := accepted(t, m, monitor.Command{Action: monitor.ActCancel})
	require.Equal(t, one.reply.ID, reply.ID)
	rec := endOf(t, m, reply.ID, 5*time.Second)
	require.Equal(t, operation.Cancelled, rec.Outcome)
	require.Contains(t, rec.Detail, "cancelled by an operator before the step catch up")
	require.Contains(t, rec.Detail, "undone: ")
	until(t, m, 5*time.Second, "s1 is offered", offers("s1"))
	require.Equal(t, "0", c.Primary().MustQuery(t, "SELECT @@read_only"))
	_, err := m.Command(t.Context(), monitor.Command{Action: monitor.ActCancel})
	require.ErrorIs(t, err, monitor.ErrInvalid)

	release()
	require.NoError(t, c.WaitSync(t.Context()))
	until(t, m, 5*time.Second, "s2 replicates", replicates("s2", "s1"))
	require.Equal(t, operation.Done, endOf(t, m, accepted(t, m, to("s2")).ID, 5*time.Second).Outcome)
}

// TestDryRun asks for plans, and looks at the servers before and after.
func TestDryRun(t *testing.T) {
	t.Parallel()
	c := prepared(t, 3)
	c.Primary().MustExec(t, "CREATE TABLE app.t (id INT PRIMARY KEY)", "CREATE EVENT app.e ON SCHEDULE EVERY 1 DAY DO SELECT 1")
	require.NoError(t, c.WaitSync(t.Context()))
	m := leader(t, configOf(c, byHand))
	c.Servers[2].MustExec(t, "STOP SLAVE", "RESET SLAVE ALL")
	until(t, m, 5*time.Second, "s3 stands alone", func(v monitor.View) bool { return len(v.Servers[2].Replication) == 0 })
	before := atRest(t, c.Servers...)
	for _, cmd := range []monitor.Command{
		to("s2"), to(""), {Action: monitor.ActRejoin, Server: "s3"}, {Action: monitor.ActResetReplication}, {Action: monitor.ActResetReplication, Server: "s2"},
	} {
		cmd.DryRun = true
		r := accepted(t, m, cmd)
		require.Empty(t, r.ID)
		require.NotNil(t, r.Plan, "%+v", cmd)
		require.Equal(t, operation.Kind(cmd.Action), r.Plan.Kind)
		require.NotEmpty(t, r.Plan.Steps)
		require.Equal(t, r.Plan.String(), r.Text)
		require.NotContains(t, r.Text, testdb.ReplPassword)
		require.Contains(t, r.Text, "MASTER_PASSWORD='********'")
		if cmd.Server != "" {
			require.Equal(t, cmd.Server, r.Plan.To)
		}
	}
	tick := m.View().Tick
	until(t, m, 5*time.Second, "two more ticks", func(v monitor.View) bool { return v.Tick > tick+1 })
	require.Equal(suite.Safety(t), before, moment(t, c.Servers...))
	require.Equal(t, "ENABLED", c.Primary().MustQuery(t, "SELECT STATUS FROM information_schema.EVENTS WHERE EVENT_NAME='e'"))
	require.Empty(t, m.Operations())
	require.Nil(t, m.View().Operations.Running)
	until(t, m, 5*time.Second, "s1 is still offered", offers("s1"))
}
