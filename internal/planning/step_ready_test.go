package planning

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/base/workload"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

var longUpdate = [][]string{{"9", "app", "h", "Updating", "3000", "UPDATE t SET v=1"}}

// unready starts a switchover with all its steps.
func unready(t *testing.T, force bool) (*fake, *Run) {
	t.Helper()
	f, r := newFake(t, server(1), replica(2, 1)), Request{Kind: operation.Switchover, Force: force}
	plan, err := planned(f.look(), policy(), r)
	require.NoError(t, err)
	return f, Start("op-1", plan, policy(), r, f)
}

func TestNothingChangesUntilTheSwitchoverIsReady(t *testing.T) {
	t.Parallel()
	for why, hold := range map[string]func(*fake, bool){
		"a write has been running on s1 for 3s, by app@h, connection 9: wait, or KILL 9": func(f *fake, on bool) {
			if f.running = nil; on {
				f.running = longUpdate
			}
		},
		"s2 has applied 0-1-100 of 0-1-101": func(f *fake, on bool) {
			f.frozen = on
			applied("0-1-101")(f.server("s1"))
		},
	} {
		f, run := unready(t, false)
		hold(f, true)
		f.drive(run, nil)
		require.Equal(t, operation.Failed, run.Record.Outcome)
		require.Contains(t, run.Record.Detail, why+"; no server was changed")
		require.Empty(t, f.sent(0))

		f, run = unready(t, false)
		hold(f, true)
		f.drive(run, func() bool { return f.at > start+operation.DefaultSwitchoverTimeout/2 })
		require.Empty(t, f.sent(0))
		hold(f, false)
		f.drive(run, nil)
		require.Equal(t, operation.Done, run.Record.Outcome)
	}
}

func TestForcedSwitchoverGoesOnUnready(t *testing.T) {
	t.Parallel()
	f, run := unready(t, true)
	f.running = longUpdate
	f.drive(run, nil)
	require.Equal(t, operation.Done, run.Record.Outcome)
	require.NotContains(t, f.log, "s1: running?")
}

func TestWaitForReadinessEndsWithThePrimary(t *testing.T) {
	t.Parallel()
	f, run := unready(t, false)
	f.server("s1").Evidence = topology.TimedOut
	run.Advance(context.Background(), f.look(), f)
	require.Equal(t, operation.Failed, run.Record.Outcome)
}

// The primary commits every millisecond, and the target applies each commit a fixed time later.
func TestSteadyLag(t *testing.T) {
	t.Parallel()
	for lag, want := range map[time.Duration][2]time.Duration{
		100 * time.Millisecond: {0, 200 * time.Millisecond},
		time.Second:            {3 * time.Second, 6 * time.Second},
		4 * time.Second:        {operation.DefaultSwitchoverTimeout, time.Hour},
	} {
		f, run := unready(t, false)
		f.frozen = true
		for len(f.sent(0)) == 0 && !run.Ended() {
			at := func(back time.Duration) string { return fmt.Sprint("0-1-", 10_000+(f.at-start-back).Milliseconds()) }
			applied(at(0))(f.server("s1"))
			applied(at(lag))(f.server("s2"))
			f.at += run.Advance(context.Background(), f.look(), f)
		}
		require.GreaterOrEqual(t, f.at-start, want[0], lag)
		require.Less(t, f.at-start, want[1], lag)
		require.Equal(t, want[0] == operation.DefaultSwitchoverTimeout, run.Ended(), lag)
	}
}

func TestNotesOfASwitchover(t *testing.T) {
	t.Parallel()
	behind := link(func(r *topology.Replication) { r.SecondsBehind, r.Seconds = topology.Yes, 3 })
	c := cluster(server(1), replica(2, 1, behind))
	admin := workload.Client{ID: 7, User: "dba", Host: "h"}
	c.Workload = workload.Workload{
		Running: []workload.Client{{ID: 8, User: "app", Host: "h", Kind: workload.Write, Running: 2 * time.Second}},
		Ended:   []workload.Client{admin}, Privileged: []workload.Client{admin, {ID: 10, User: "kept"}, admin},
	}
	plan, err := PlanSwitchover(c, policy(), Request{To: "s2"})
	require.NoError(t, err)
	require.Contains(t, plan.String(), `
  a write has been running on s1 for 2s, by app@h, connection 8: wait, or KILL 8
  s2 is 3 s behind
  would be killed on s1: dba@h, connection 7, unless it finishes first
  connected accounts that bypass read_only: dba, kept. Stop `)
}

func TestAutomaticSwitchoverIgnoresALeftoverCopy(t *testing.T) {
	t.Parallel()
	c := cluster(server(1), replica(2, 1))
	c.Workload.Copies = []string{"db._t_new"}
	_, err := PlanSwitchover(c, policy(), Request{Automatic: true})
	require.NoError(t, err)
}

func TestAutomaticSwitchoverWaitsOnlyForADumpThatItWouldKill(t *testing.T) {
	t.Parallel()
	c := cluster(server(1), replica(2, 1))
	c.Workload.Running = []workload.Client{{ID: 9, Kind: workload.Dump}}
	_, err := PlanSwitchover(c, policy(), Request{Automatic: true})
	require.NoError(t, err)
	c.Workload.Ended = c.Workload.Running
	_, err = PlanSwitchover(c, policy(), Request{Automatic: true})
	require.ErrorContains(t, err, "would be killed")
}

func TestTransactionPreparedSinceThePlan(t *testing.T) {
	t.Parallel()
	f := newFake(t, server(1, executed(oneUUID, oneUUID+":1-9")), myReplica(2, twoUUID, "", oneUUID+":1-9"))
	f.frozen = true
	run := f.start(policy(func(p *operation.Policy) { p.LeaveEvents = true }), Request{Kind: operation.Switchover})
	f.rule(rule{sql: "XA RECOVER", answer: Answer{Known: true, Tables: text([]string{"prepared"}, []string{"1"})}})
	status := text([]string{"Status"}, []string{"---TRANSACTION 8, ACTIVE (PREPARED) 3 sec recovered trx\n"})
	f.rule(rule{sql: "INNODB STATUS", answer: Answer{Known: true, Tables: status}})
	f.rule(rule{sql: "read_only", answer: Answer{Known: true}})
	f.drive(run, nil)
	require.Equal(t, operation.Undone, run.Record.Outcome)
	require.Contains(t, run.Record.Detail, "1 XA transactions are prepared")
}

func TestSwitchoverKillsTheBackupsOfAPrimaryThatIsAboutToStop(t *testing.T) {
	t.Parallel()
	c := cluster(server(1, func(s *topology.Server) { s.Locked = true }), replica(2, 1))
	c.Workload.Backup = true
	_, err := PlanSwitchover(c, policy(), Request{From: "s1"})
	require.ErrorContains(t, err, "has locked s1", "the holder is unknown")

	c.Workload.Running = []workload.Client{{ID: 7, Kind: workload.Dump}, {ID: 8}, {ID: 9, Kind: workload.Dump}}
	plan, err := PlanSwitchover(c, policy(), Request{From: "s1"})
	require.NoError(t, err)
	require.Contains(t, plan.Steps[0].Statement, "may belong to a backup (7,9)")
	ordinary, err := PlanSwitchover(cluster(server(1), replica(2, 1)), policy(), Request{From: "s1"})
	require.NoError(t, err)
	plan.Steps = plan.Steps[1:]
	require.Equal(t, ordinary.String(), plan.String(), "no check is overridden, and no step becomes optional")

	c.Servers[0].Locked = false
	plan, err = PlanSwitchover(c, policy(), Request{From: "s1"})
	require.NoError(t, err)
	require.Regexp(t, `(?s)set read-only.*kill backups.*block commits`, plan.String(), "no guess is killed while clients commit")
}
