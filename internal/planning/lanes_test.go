package planning

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/base/serversql"
	"github.com/lockstep-ha/lockstep/internal/dialect/mariadb"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

// turned is a failover to s2 that has just had its effect, with s3 and s4 to follow.
func turned(t testing.TB, p operation.Policy) (*fake, *Run) {
	f := newFake(t, server(1, down), replica(2, 1, lost), replica(3, 1, lost), replica(4, 1, lost))
	run := f.start(p, Request{Kind: operation.Failover})
	f.drive(run, run.Turned)
	require.False(t, run.Ended())
	return f, run
}

func leaveEvents(p *operation.Policy) { p.LeaveEvents = true }

func TestLanesRunInParallel(t *testing.T) {
	t.Parallel()
	f, run := turned(t, policy(leaveEvents))
	f.drive(run, nil)
	require.Equal(t, operation.Done, run.Record.Outcome)
	require.Empty(t, run.Record.Warnings)
	last := f.batches[len(f.batches)-1]
	require.Len(t, last, 2, "both in one round trip")
	require.Equal(t, "s3", last[0].Server)
	require.Equal(t, "s4", last[1].Server)
	for _, c := range last {
		require.Equal(t, asyncPatience, c.Patience)
		require.Equal(t, asyncLimit, c.Limit)
		require.True(t, c.Aside, "what they apply may be held up by a report")
	}
	require.Equal(t, uint64(2), f.server("s3").Replication[0].SourceServerID)
	require.Equal(t, uint64(2), f.server("s4").Replication[0].SourceServerID)
}

// TestReplicaThatCannotFollow holds up nobody, and leaves a warning.
func TestReplicaThatCannotFollow(t *testing.T) {
	t.Parallel()
	f, run := turned(t, policy(leaveEvents))
	f.rule(rule{server: "s3", sql: "CHANGE MASTER", answer: Answer{Known: true, Err: errTest, Code: 1200}})
	f.drive(run, nil)
	require.Equal(t, operation.Done, run.Record.Outcome)
	require.Equal(t, []string{"replicate from s2 on s3: no luck"}, run.Record.Warnings)
	tries := slices.DeleteFunc(slices.Clone(f.log), func(l string) bool { return !strings.HasPrefix(l, "s3: STOP SLAVE ''; CHANGE") })
	require.Len(t, tries, 3)
	require.Equal(t, uint64(2), f.server("s4").Replication[0].SourceServerID)
	i := slices.IndexFunc(run.Record.Steps, func(s operation.StepRecord) bool { return s.Server == "s3" && s.Name == "replicate from s2" })
	require.Equal(t, operation.Failed, run.Record.Steps[i].Outcome)
	require.Equal(t, "no luck", run.Record.Steps[i].Detail)
	require.False(t, slices.ContainsFunc(run.Record.Steps,
		func(s operation.StepRecord) bool { return s.Server == "s3" && s.Name == "confirm replication" }))
	require.GreaterOrEqual(t, run.Record.EndedAt.Sub(*run.Record.TurnedAt), 2*retryPause, "a pause between the attempts")
	f.requireVerified()
}

func TestReplicaThatFollowsAtTheSecondAttempt(t *testing.T) {
	t.Parallel()
	f, run := turned(t, policy(leaveEvents))
	f.rule(rule{server: "s3", sql: "CHANGE MASTER", times: 1, answer: Answer{Known: true, Err: errTest}})
	f.drive(run, nil)
	require.Equal(t, operation.Done, run.Record.Outcome)
	require.Empty(t, run.Record.Warnings)
	require.Equal(t, "Yes", f.server("s3").Replication[0].IO)
}

// TestReplicaThatStartsAnewMeanwhile has the primary side of semi-sync on by then, as its
// my.cnf says: STOP SLAVE would wait for what it applies, and that for ever.
func TestReplicaThatStartsAnewMeanwhile(t *testing.T) {
	t.Parallel()
	for name, x := range map[string]struct {
		restart change
		want    string
	}{
		"read-only": {func(*topology.Server) {}, mariadb.SemiSyncPrimaryOff + ";"},
		"writable":  {func(s *topology.Server) { s.ReadOnly = topology.No }, serversql.SemiSyncOffForReplication + ";"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f, run := turned(t, policy(leaveEvents))
			f.server("s3").SemiSync.PrimaryOn = true
			x.restart(f.server("s3"))
			f.drive(run, nil)
			last := f.batches[len(f.batches)-1]
			require.Equal(t, "s3", last[0].Server)
			require.True(t, strings.HasPrefix(last[0].SQL, x.want+mariadb.StopReplica("")), last[0].SQL)
			require.True(t, strings.HasPrefix(last[1].SQL, mariadb.StopReplica("")), last[1].SQL)
		})
	}
}

// TestReplicaThatHangs: a lost answer is not repeated while the server is silent.
func TestReplicaThatHangs(t *testing.T) {
	t.Parallel()
	f, run := turned(t, policy(leaveEvents))
	f.rule(rule{server: "s3", sql: "CHANGE MASTER", answer: Answer{Err: errTest}, before: func() { f.server("s3").Evidence = topology.TimedOut }})
	f.drive(run, nil)
	require.Equal(t, operation.Done, run.Record.Outcome)
	require.Equal(t, []string{"replicate from s2 on s3: no luck"}, run.Record.Warnings)
	require.Len(t, slices.DeleteFunc(slices.Clone(f.log), func(l string) bool { return !strings.HasPrefix(l, "s3: STOP SLAVE ''; CHANGE") }), 1)
	require.LessOrEqual(t, run.Record.EndedAt.Sub(*run.Record.TurnedAt), asyncLimit+second)
}

// TestConfirmation: what was sent is not success before it was seen.
func TestConfirmation(t *testing.T) {
	t.Parallel()
	for name, x := range map[string]struct {
		change func(*topology.Replication)
		want   string
	}{
		"not connected":     {func(r *topology.Replication) { r.IO = "Connecting" }, "s3: IO Connecting, SQL Yes"},
		"cannot connect":    {func(r *topology.Replication) { r.IO, r.IOErrno, r.IOError = "Connecting", 1045, "denied" }, "s3 cannot replicate from s2: error 1045: denied"},
		"cannot apply":      {func(r *topology.Replication) { r.SQL, r.SQLErrno, r.SQLError = "No", 1062, "twice" }, "s3 cannot apply what s2 sends: error 1062: twice"},
		"of another server": {func(r *topology.Replication) { r.Host = "10.0.0.4"; r.SourceServerID = 4 }, "s3 does not replicate from s2"},
		"of another id":     {func(r *topology.Replication) { r.SourceServerID = 77 }, "s3: IO Yes, SQL Yes"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f, run := turned(t, policy(leaveEvents))
			for !run.Ended() {
				c := f.look()
				for i, s := range c.Servers {
					if s.Name == "s3" && s.Replication[0].Host == "10.0.0.2" {
						x.change(&c.Servers[i].Replication[0])
					}
				}
				c.Graph = topology.NewGraph(c.Servers)
				f.at += run.Advance(context.Background(), c, f)
			}
			require.Equal(t, operation.Done, run.Record.Outcome)
			require.Equal(t, []string{"confirm replication on s3: " + x.want}, run.Record.Warnings)
			require.InDelta(t, confirmLimit, run.Record.EndedAt.Sub(*run.Record.TurnedAt), float64(2*second))
		})
	}
}

func TestSoftAndPromotionSQLInLanes(t *testing.T) {
	t.Parallel()
	f, run := turned(t, policy(leaveEvents, func(p *operation.Policy) { p.PromotionSQL = []string{"DO 1", "DO 2"} }))
	f.rule(rule{server: "s2", sql: "DO 1;DO 2", answer: Answer{Known: true, Err: errTest}})
	f.drive(run, nil)
	require.Equal(t, operation.Done, run.Record.Outcome)
	require.Equal(t, []string{"promotion SQL on s2: no luck"}, run.Record.Warnings)
	i := slices.IndexFunc(run.Record.Steps, func(s operation.StepRecord) bool { return s.Name == "promotion SQL" })
	require.Equal(t, operation.Warned, run.Record.Steps[i].Outcome)
}

func TestEventsOfADeadPrimary(t *testing.T) {
	t.Parallel()
	f, run := turned(t, policy())
	late := event("late", "SLAVESIDE_DISABLED")
	late.Overdue = true
	f.events["s2"] = []mariadb.Event{event("a", "SLAVESIDE_DISABLED"), event("b", "DISABLED"), late, event("c", "ENABLED")}
	remedy := "; enable those that should run, each with its own definer, as in ALTER DEFINER=`root`@`localhost` EVENT "
	f.drive(run, nil)
	require.Equal(t, operation.Done, run.Record.Outcome)
	require.Equal(t, []string{
		"s2: these events are left disabled, because they are overdue and may have run on the former primary: db.late" +
			remedy + "`db`.`late` ENABLE",
		"s2: these events are left disabled, because their status on the former primary is unknown: db.a" + remedy + "`db`.`a` ENABLE",
	}, run.Record.Warnings)
	require.Equal(t, []mariadb.Event{event("a", "SLAVESIDE_DISABLED"), event("b", "DISABLED"), late, event("c", "ENABLED")}, f.events["s2"])
}

// TestEventsThatFail: one that cannot be altered stops neither the others nor the
// switchover; one that is gone is no problem.
func TestEventsThatFail(t *testing.T) {
	t.Parallel()
	f, run := switchover(t)
	f.events["s1"] = append(f.events["s1"], event("c", "ENABLED"), event("d", "ENABLED"))
	f.events["s2"] = append(f.events["s2"], event("c", "SLAVESIDE_DISABLED"))
	f.rule(rule{server: "s1", sql: "`a`", answer: Answer{Known: true, Err: errTest}})
	f.rule(rule{server: "s1", sql: "`d`", answer: Answer{Known: true, Err: errors.New("unknown event"), Code: mariadb.ErrEventMissing}})
	f.drive(run, nil)
	require.Equal(t, operation.Done, run.Record.Outcome)
	require.Equal(t, "disable events on s1: db.a: no luck", run.Record.Warnings[0])
	require.Equal(t, operation.Warned, run.Record.Steps[0].Outcome)
	require.Contains(t, f.log, "s1: event c DISABLE ON SLAVE")
	require.Contains(t, f.log, "s2: event a ENABLE")
	require.Contains(t, f.log, "s2: event c ENABLE")
	require.NotContains(t, f.log, "s2: event b ENABLE")
}

// TestNoEventScheduler: a server that runs no events has none to move.
func TestNoEventScheduler(t *testing.T) {
	t.Parallel()
	f, run := switchover(t)
	f.rule(rule{sql: "information_schema.EVENTS", answer: Answer{Known: true, Err: errTest, Code: mariadb.ErrEventsDisabled}})
	f.drive(run, nil)
	require.Equal(t, operation.Done, run.Record.Outcome)
	require.Len(t, run.Record.Warnings, 1, "the connection that was ended")
}

func TestConnectionsAreEndedInBoundedRounds(t *testing.T) {
	t.Parallel()
	f, run := switchover(t)
	f.immortal = true
	f.sessions["s1"] = []uint64{7, 8}
	f.rule(rule{server: "s1", sql: "CONNECTION 8", answer: Answer{Known: true, Err: errTest, Code: 1094}})
	f.drive(run, nil)
	require.Equal(t, operation.Done, run.Record.Outcome)
	kills := slices.DeleteFunc(slices.Clone(f.log), func(l string) bool { return !strings.Contains(l, "KILL") })
	require.Len(t, kills, 2*(5+3), "five rounds, and three more when the target has caught up")
	for i, l := range f.log {
		if strings.HasSuffix(l, "CONNECTION 7") {
			require.Equal(t, []string{"s1: privileged?", "verify"}, f.log[i-2:i])
		}
	}
	require.Len(t, run.Record.Warnings, 2*(5+3)+2)
	require.Contains(t, run.Record.Warnings[16], "connection 7 reconnects whenever it is killed, and may write there")
}

func TestConnectionsThatCannotBeListed(t *testing.T) {
	t.Parallel()
	f, run := switchover(t)
	f.rule(rule{server: "s1", sql: "PROCESSLIST", answer: Answer{Known: true, Err: errTest}})
	f.drive(run, nil)
	require.Equal(t, operation.Done, run.Record.Outcome)
	require.Equal(t, operation.Warned, run.Record.Steps[2].Outcome)
	require.Equal(t, "connections could not be listed: no luck", run.Record.Steps[2].Detail)
}

// TestRolesThatCannotBeRead: a GRANT that waits to commit keeps the server from showing who may write
// through a role. What it shows is ended, and the GRANT with it; then it is asked again.
func TestRolesThatCannotBeRead(t *testing.T) {
	t.Parallel()
	f, run := switchover(t)
	gaveUp := func(sql string, ids ...string) {
		rows := [][]string{{"ID", "USER", "HOST"}}
		for _, id := range ids {
			rows = append(rows, []string{id, "root", "localhost"})
		}
		f.rule(rule{server: "s1", sql: sql, times: 1, answer: Answer{Known: true, Tables: text(rows...), Err: errTest, Code: 1205}})
	}
	gaveUp("USER_PRIVILEGES")
	f.drive(run, run.Turned)
	require.Equal(t, operation.Warned, run.Record.Steps[2].Outcome)
	require.Equal(t, "cannot determine which accounts may write there through a role: no luck", run.Record.Steps[2].Detail)
	n := len(f.log)
	gaveUp("backup lock", "8")
	f.committing = []uint64{7}
	f.drive(run, nil)
	require.Equal(t, operation.Done, run.Record.Outcome)
	require.Equal(t, []string{"verify", "s1: blocked?", "verify", "s1: KILL SOFT CONNECTION 8", "s1: blocked?", "verify", "s1: KILL SOFT CONNECTION 7", "s1: gone?", "s1: BACKUP STAGE END"}, f.log[n+2:n+11], "after the repointing of s3")
	require.NotContains(t, strings.Join(run.Record.Warnings, "\n"), "through a role")

	f, run = switchover(t)
	f.drive(run, run.Turned)
	gaveUp("backup lock")
	f.drive(run, nil)
	require.Equal(t, operation.Done, run.Record.Outcome)
	require.Contains(t, run.Record.Warnings, "s1: cannot determine which accounts may write there through a role: no luck")
}

// TestConnectionsOfMonitorsAreKept: those of accounts that are named are not listed.
func TestConnectionsOfMonitorsAreKept(t *testing.T) {
	t.Parallel()
	for kind, servers := range map[operation.Kind][]topology.Server{
		operation.Switchover: list(server(1), replica(2, 1)),
		operation.Failover:   list(server(1, probedAs(topology.WriteFailed)), replica(2, 1)),
	} {
		f := newFake(t, servers...)
		run := f.start(policy(func(p *operation.Policy) { p.KeepConnections = []string{"backup"} }), Request{Kind: kind})
		f.drive(run, nil)
		require.Equal(t, operation.Done, run.Record.Outcome)
		i := slices.IndexFunc(f.batches, func(b []Call) bool { return strings.HasPrefix(b[0].SQL, "SELECT ID, USER, HOST FROM") })
		require.Contains(t, f.batches[i][0].SQL, "'backup'")
		require.True(t, f.batches[i][0].Reads)
		require.Equal(t, kind == operation.Switchover, strings.Contains(f.batches[i][0].SQL, "USER_PRIVILEGES"),
			"a primary that cannot write has all its clients ended")
	}
}

// TestAsideSteps: a statement whose source does not answer is waited for by
// looking, and counts as done when it is seen.
func TestAsideSteps(t *testing.T) {
	t.Parallel()
	f := newFake(t, append(silentCluster(), replica(5, 1, acknowledges))...) // s3 is repointed after the promotion
	run := f.start(policy(func(p *operation.Policy) { p.LeaveEvents = true }), Request{Kind: operation.Failover})
	slow := func(name, sql string, times int) {
		f.rule(rule{server: name, sql: sql, times: times, answer: Answer{Err: errTest}})
	}
	slow("s2", "STOP SLAVE '' IO_THREAD", 1)
	slow("s3", "STOP SLAVE '' IO_THREAD", 2)
	f.drive(run, at(run, "wait for IO thread to stop"))
	require.Equal(t, []bool{true, true}, []bool{f.batches[0][0].Aside, f.batches[0][1].Aside})
	require.Equal(t, asyncPatience, f.batches[0][0].Patience)
	require.Equal(t, asyncLimit, f.batches[0][0].Limit)
	began := f.at
	f.drive(run, func() bool { return f.at > began+2*second })
	require.Equal(t, "wait for IO thread to stop", run.Plan.Steps[run.main.next].Name)
	f.server("s2").Replication[0].IO = "No"
	f.drive(run, run.Turned)
	require.Equal(t, []string{"wait for other IO threads to stop on s1: s3 may still receive"}, run.Record.Warnings, "others hold it up no longer than their limit")
	slow("s3", "CHANGE MASTER", 1)
	turnedAt := f.at
	f.drive(run, func() bool { return f.at > turnedAt+5*second })
	require.False(t, run.Ended(), "it may still be at work")
	f.drive(run, nil)
	require.Equal(t, operation.Done, run.Record.Outcome)
	require.Greater(t, f.at, turnedAt+asyncLimit)
	require.Len(t, run.Record.Warnings, 1, "the second attempt was seen")
}

// TestSemiSyncOffOfOldVersions: where it takes seconds to turn the primary side of
// semi-sync off, the lock connection is not kept waiting for that.
func TestSemiSyncOffOfOldVersions(t *testing.T) {
	t.Parallel()
	for text, aside := range map[string]bool{"10.5.23-MariaDB": true, "10.11.18-MariaDB": false} {
		f := newFake(t, server(1, strong, version(text)), replica(2, 1, acknowledges, version(text)))
		run := f.start(policy(), Request{Kind: operation.Switchover})
		f.drive(run, nil)
		require.Equal(t, operation.Done, run.Record.Outcome, run.Record.Detail)
		i := slices.IndexFunc(f.batches, func(b []Call) bool { return strings.Contains(b[0].SQL, mariadb.SemiSyncPrimaryOff) })
		require.Equal(t, aside, f.batches[i][0].Aside, text)
	}
}

func TestRejoinRuns(t *testing.T) {
	t.Parallel()
	f := newFake(t, server(1, func(s *topology.Server) { s.ServerID = 11 }), server(2)) // no member has the ID that s2 has logged
	c := f.look()
	c.Servers[1].DoneAt -= second
	plan, err := PlanRejoin(c, policy(), Request{Kind: operation.Rejoin, To: "s2"}, History{Known: true})
	require.NoError(t, err)
	run := Start("op-1", plan, policy(), Request{Kind: operation.Rejoin}, f)
	f.drive(run, nil)
	require.Equal(t, operation.Done, run.Record.Outcome)
	require.Equal(t, []string{"verify", "s2: " + toReadOnly, "s2: clients?", "verify", "s2: events?", "s2: clients?", "verify",
		"s2: STOP SLAVE ''; SET GLOBAL gtid_slave_pos=@@global.gtid_binlog_pos; CHANGE MASTER 10.0.0.1; START SLAVE ''"}, f.log)
	require.Nil(t, run.Record.TurnedAt)
	require.False(t, run.Turned())
}

func TestResetRuns(t *testing.T) {
	t.Parallel()
	f := newFake(t, server(1, strong), replica(2, 1))
	f.rule(rule{server: "s2", sql: "RESET MASTER", effect: true, times: 1, answer: Answer{Err: errTest}})
	run := f.start(policy(leaveEvents), Request{Kind: operation.ResetReplication, To: "s2"})
	f.drive(run, nil)
	require.Equal(t, operation.Done, run.Record.Outcome)
	require.Equal(t, []string{"s1: " + toReadOnly,
		"s2: " + brief(strings.Join(stopIO(*f.server("s2"), "").sql, ";")),
		"s1: SET GLOBAL rpl_semi_sync_master_enabled=0; SET GLOBAL rpl_semi_sync_slave_enabled=1",
		"s1: RESET MASTER; SET GLOBAL gtid_slave_pos=''",
		"s2: STOP SLAVE ''; RESET SLAVE '' ALL; RESET MASTER; SET GLOBAL gtid_slave_pos=''"}, f.sent(0)[:5])
	require.Equal(t, topology.No, f.server("s2").ReadOnly)
	require.Equal(t, topology.Yes, f.server("s1").ReadOnly)
	require.True(t, f.server("s2").SemiSync.PrimaryOn)
	require.False(t, f.server("s1").SemiSync.PrimaryOn)
	require.Equal(t, "10.0.0.2", f.server("s1").Replication[0].Host)
	require.Less(t, f.at, start+time.Minute)
}

// TestConnectionsThatWaitToCommit are ended, and have gone, before they may: what they commit on
// the former primary is on nobody else.
func TestConnectionsThatWaitToCommit(t *testing.T) {
	t.Parallel()
	for _, looks := range []int{1, 3, 0} { // 0: it never goes
		f, run := switchover(t)
		f.committing = []uint64{9, 11}
		f.rule(rule{server: "s1", sql: "COMMAND='Killed'", times: looks, answer: Answer{Known: true, Tables: text([]string{"ID", "USER", "HOST"}, []string{"9", "app", "10.1.1.1:5000"})}})
		f.drive(run, nil)
		require.Equal(t, operation.Done, run.Record.Outcome)
		i := slices.Index(f.log, "s1: gone?")
		require.Equal(t, []string{"verify", "s1: blocked?", "verify", "s1: KILL SOFT CONNECTION 9", "s1: KILL SOFT CONNECTION 11"}, f.log[i-5:i])
		require.Contains(t, run.Record.Warnings, "s1: ended app@10.1.1.1:5000, connection 11")
		end := slices.Index(f.log, "s1: BACKUP STAGE END")
		asked := len(slices.DeleteFunc(slices.Clone(f.log[:end]), func(l string) bool { return l != "s1: gone?" }))
		const left = "s1: a killed connection is still open, and its pending commit may exist on this server only: app@10.1.1.1:5000, connection 9"
		if looks > 0 {
			require.Equal(t, looks+1, asked)
			require.NotContains(t, run.Record.Warnings, left)
		} else {
			require.Contains(t, run.Record.Warnings, left)
		}
	}
}

// TestCommitsAreNotBlockedAnyMore where the session that blocked them is gone.
func TestCommitsAreNotBlockedAnyMore(t *testing.T) {
	t.Parallel()
	f, run := switchover(t)
	f.rule(rule{server: "s1", sql: mariadb.UnblockCommits, answer: Answer{Known: true, Err: errTest, Code: mariadb.ErrNotBlocked}})
	f.drive(run, nil)
	require.Equal(t, operation.Done, run.Record.Outcome, "%+v", run.Record)

	f, run = switchover(t)
	f.rule(rule{server: "s1", sql: mariadb.UnblockCommits, answer: Answer{Known: true, Err: errTest, Code: mariadb.ErrNotBlocked}})
	f.frozen, f.server("s1").BinlogPos = true, position("0-1-107")
	f.drive(run, at(run, "catch up"))
	require.True(t, run.Cancel())
	f.drive(run, nil)
	require.Equal(t, operation.Cancelled, run.Record.Outcome)
	require.False(t, run.Left())
	require.Equal(t, topology.No, f.server("s1").ReadOnly)
}

// TestCommitsCannotBeBlocked: what an account commits that may write to a read-only server would be
// lost. Without the privilege to block them, or overridden, the switchover goes on.
func TestCommitsCannotBeBlocked(t *testing.T) {
	t.Parallel()
	for _, x := range []struct {
		code    uint16
		force   bool
		outcome string
	}{{1205, false, operation.Undone}, {0, false, operation.Undone}, {1205, true, operation.Done}, {1227, false, operation.Done}} {
		f := newFake(t, server(1), replica(2, 1), replica(3, 1))
		run := f.start(policy(), Request{Kind: operation.Switchover, Force: x.force})
		f.rule(rule{server: "s1", sql: "BACKUP STAGE BLOCK_COMMIT", answer: Answer{Known: x.code != 0, Err: errTest, Code: x.code}})
		f.drive(run, nil)
		require.Equal(t, x.outcome, run.Record.Outcome, "%+v", run.Record)
		require.Contains(t, f.log, "s1: BACKUP STAGE END", "it may have begun")
		if x.outcome == operation.Done {
			require.Contains(t, run.Record.Warnings, "block commits on s1: no luck")
		} else {
			require.Equal(t, topology.No, f.server("s1").ReadOnly)
		}
		if x.code == 1205 && !x.force {
			require.Contains(t, run.Record.Detail, "a backup or a statement prevents blocking commits: wait until it has ended, or override")
		}
	}
}

// TestStopThatAwaitsConnecting: from MariaDB 11 on an IO thread goes on trying to connect to a
// host that has gone away, though it was told to stop.
func TestStopThatAwaitsConnecting(t *testing.T) {
	t.Parallel()
	newer := func(s *topology.Server) { version("11.8.9-MariaDB")(s); s.StopTakes = time.Minute }
	begin := func() (*fake, *Run) {
		f := newFake(t, server(1, down, newer), replica(2, 1, newer), replica(3, 1, newer))
		f.rule(rule{sql: "STOP SLAVE '' IO_THREAD", answer: Answer{Err: errTest}})
		return f, f.start(policy(leaveEvents), Request{Kind: operation.Failover})
	}
	f, run := begin()
	f.drive(run, func() bool { return f.at > start+50*second })
	require.Equal(t, "wait for IO thread to stop", run.Plan.Steps[run.main.next].Name)
	require.True(t, f.batches[0][0].Aside, "the lock connection does not wait for it")
	require.Equal(t, asyncLimit+time.Minute, f.batches[0][0].Limit)
	f.server("s2").Replication[0].IO, f.server("s3").Replication[0].IO = "No", "No"
	f.drive(run, nil)
	require.Equal(t, operation.Done, run.Record.Outcome, run.Record.Detail)
	require.Empty(t, run.Record.Warnings)

	f, run = begin()
	f.drive(run, nil)
	require.Equal(t, operation.Undone, run.Record.Outcome, run.Record.Detail)
	last := f.batches[len(f.batches)-1][0]
	require.Equal(t, "START SLAVE '' IO_THREAD", last.SQL)
	require.True(t, last.Aside, "it waits behind what it takes back")
}

// TestTakeOverForgetsThePrimary: a server that was promoted already, or made writable by a
// person, is set to replicate from the former primary still, and may be started again.
func TestTakeOverForgetsThePrimary(t *testing.T) {
	t.Parallel()
	stopped := func(s *topology.Server) {
		s.ReadOnly, s.Replication[0].IO, s.Replication[0].SQL = topology.No, "No", "No"
	}
	f := newFake(t, server(1, down), replica(2, 1, stopped), replica(3, 1))
	run := f.start(policy(leaveEvents), Request{Kind: operation.Failover})
	require.Contains(t, run.Record.Reason, "promoted already")
	f.server("s2").Replication[0].IO, f.server("s2").Replication[0].SQL = "Yes", "Yes" // by a person
	f.drive(run, nil)
	require.Equal(t, operation.Done, run.Record.Outcome, run.Record.Detail)
	require.Empty(t, f.server("s2").Replication)
	require.Equal(t, "10.0.0.2", f.server("s3").Replication[0].Host)
}

// TestSoftStepOfALane fails, is reported, and keeps nothing from being done after it.
func TestSoftStepOfALane(t *testing.T) {
	t.Parallel()
	feed := func(s *topology.Server) { acknowledges(s); external("feed")(s) }
	f := newFake(t, server(1, down), replica(2, 1, lost), replica(3, 1, lost, feed))
	p := policy(leaveEvents)
	run := f.start(p, Request{Kind: operation.Failover, To: "s2"})
	f.rule(rule{server: "s3", sql: "STOP SLAVE 'feed'", answer: Answer{Known: true, Err: errTest}})
	f.drive(run, nil)
	require.Equal(t, []string{"restart external channels on s3: no luck"}, run.Record.Warnings)
	last := run.Record.Steps[len(run.Record.Steps)-2] // before the check for data loss
	require.Equal(t, []string{"s3", "confirm replication", operation.Done}, []string{last.Server, last.Name, last.Outcome})
}

func TestEachKillStepHasItsOwnRounds(t *testing.T) {
	t.Parallel()
	locked := func(s *topology.Server) { s.Locked = true }
	f := newFake(t, server(1, probedAs(topology.WriteFailed)), replica(2, 1, locked))
	f.sessions["s1"], f.sessions["s2"], f.immortal = []uint64{7}, []uint64{8}, true
	run := f.start(policy(), Request{Kind: operation.Failover})
	f.drive(run, nil)
	require.Equal(t, operation.Done, run.Record.Outcome, run.Record.Detail)
	for _, kill := range []string{"s2: KILL SOFT CONNECTION 8", "s1: KILL SOFT CONNECTION 7"} {
		require.Len(t, slices.DeleteFunc(f.sent(0), func(l string) bool { return l != kill }), killRounds, kill)
	}
}

// No probe shows that the feeds have restarted, so a slow server needs time to answer.
func TestRestartOfFeedsIsRepeatedWithMorePatience(t *testing.T) {
	t.Parallel()
	feed := func(s *topology.Server) { acknowledges(s); external("feed")(s) }
	f := newFake(t, server(1, down), replica(2, 1, lost), replica(3, 1, lost, feed))
	run := f.start(policy(leaveEvents), Request{Kind: operation.Failover, To: "s2"})
	f.rule(rule{server: "s3", sql: "STOP SLAVE 'feed'", answer: Answer{Err: errTest}})
	f.drive(run, nil)
	var waited []time.Duration
	for _, batch := range f.batches {
		for _, c := range batch {
			if strings.Contains(c.SQL, "STOP SLAVE 'feed'") {
				waited = append(waited, c.Patience)
			}
		}
	}
	require.Equal(t, []time.Duration{asyncPatience, time.Second}, waited, "the limit of the step allows two attempts")
}
