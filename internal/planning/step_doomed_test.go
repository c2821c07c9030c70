package planning

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/base/workload"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

var stopHook = Request{Kind: operation.Switchover, From: "s1"}

// besideBatch has a long write on s1, which never ends by itself.
func besideBatch(t *testing.T) *fake {
	t.Helper()
	f := newFake(t, server(1), replica(2, 1))
	f.running = [][]string{{"9", "app", "h", "Updating", "60000", "UPDATE t SET v=1"}}
	f.rule(rule{sql: "SHOW GRANTS", answer: Answer{Known: true, Tables: text([]string{"Grants"}, []string{"GRANT SELECT ON *.* TO m"})}})
	f.rule(rule{sql: "SHOW OPEN TABLES", answer: Answer{Known: true}})
	f.rule(rule{sql: "LOCK WAIT", answer: Answer{Known: true}})
	f.rule(rule{sql: "AND TIME>=1", answer: Answer{Known: true, Tables: slices.Concat(
		text([]string{"ID", "USER", "HOST", "STATE", "ms", "head"}, f.running[0]), text([]string{"ID"}, []string{"9"}))}})
	return f
}

func TestStopHookAwaitsARollbackWhileClientsWrite(t *testing.T) {
	t.Parallel()
	f := besideBatch(t)
	plan, err := planned(f.look(), policy(), stopHook)
	require.NoError(t, err)
	run := Start("op-1", plan, policy(), stopHook, f)
	f.drive(run, func() bool { return f.at > start+2*operation.DefaultSwitchoverTimeout })
	require.Contains(t, f.log, "s1: KILL SOFT CONNECTION 9")
	require.True(t, f.server("s1").Writable())

	f.running = nil
	f.drive(run, nil)
	require.Equal(t, operation.Done, run.Record.Outcome)
	require.NotNil(t, run.Record.WritesStoppedAt)
	f.requireVerified()
}

func TestStopHookKillsARetriedWriteAsItStopsWrites(t *testing.T) {
	t.Parallel()
	for heldUp, outcome := range map[int]string{readOnlyAttempts - 1: operation.Done, readOnlyAttempts: operation.Undone} {
		f := besideBatch(t)
		f.rule(rule{sql: "read_only=1", times: heldUp, answer: Answer{Known: true, Code: 1205, Err: errTest}})
		run := f.start(policy(), stopHook)
		f.drive(run, nil)
		require.Equal(t, outcome, run.Record.Outcome)
		require.Equal(t, readOnlyAttempts, strings.Count(strings.Join(f.log, "\n"), "KILL SOFT CONNECTION 9; SET GLOBAL read_only=1"))
		f.requireVerified()
	}
}

func TestStopHookKillsNoWriteWithoutAnAcknowledger(t *testing.T) {
	t.Parallel()
	f := besideBatch(t)
	plan, err := planned(f.look(), policy(), stopHook)
	require.NoError(t, err)
	strong(f.server("s1"))
	run := Start("op-1", plan, policy(), stopHook, f)
	f.drive(run, nil)
	require.NotContains(t, strings.Join(f.log, "\n"), "KILL")
	require.Contains(t, run.Record.Detail, "too few replicas acknowledge commits")
}

func TestStopHookIsNotRefusedForWorkThatWouldEndAnyway(t *testing.T) {
	t.Parallel()
	c := cluster(server(1), replica(2, 1, func(s *topology.Server) { s.Locked = true }))
	c.Workload = workload.Workload{Copies: []string{"db._t_new"},
		Running: []workload.Client{{ID: 7, Kind: workload.OnlineCopy}, {ID: 8, Kind: workload.SchemaChange, Running: time.Hour}}}
	plan, err := PlanSwitchover(c, policy(), stopHook)
	require.NoError(t, err)
	require.Contains(t, plan.String(), "leave its triggers and db._t_new")
	require.Contains(t, plan.Reason, "s1 is about to stop")
}

func TestStopHookFreesTheRemainingAcknowledger(t *testing.T) {
	t.Parallel()
	for from, left := range map[string][]uint64{"s1": {}, "": {7}} {
		f := newFake(t, server(1, strong), replica(2, 1, acknowledges), replica(3, 1, acknowledges))
		f.sessions["s3"] = []uint64{7}
		f.rule(rule{server: "s3", sql: "CHANGE MASTER", answer: Answer{Err: context.DeadlineExceeded}})
		f.rule(rule{sql: "rpl_semi_sync_master_enabled=1", effect: true, answer: Answer{Known: true},
			before: func() { strong(f.server("s2")) }})
		f.drive(f.start(policy(), Request{Kind: operation.Switchover, From: from}), nil)
		require.Equal(t, left, f.sessions["s3"], from)
	}
}

func TestStopHookEnlistsAnAcknowledgerThatStays(t *testing.T) {
	t.Parallel()
	c := cluster(server(1, strong), replica(2, 1, acknowledges), replica(3, 1, func(s *topology.Server) { s.SemiSync.Known = true }))
	plan, err := PlanSwitchover(c, policy(), Request{From: "s1", To: "s2"})
	require.NoError(t, err)
	require.True(t, slices.ContainsFunc(slices.Concat(plan.Then...), func(st Step) bool {
		return st.Server == "s3" && strings.Contains(st.Statement, "rpl_semi_sync_slave_enabled=1")
	}))
}

func TestStopHookGivesWayToAFailoverThatSuspendsSemiSync(t *testing.T) {
	t.Parallel()
	c, p := cluster(server(1, strong), replica(2, 1, acknowledges)), policy(func(p *operation.Policy) { p.AutoFailover = true })
	_, err := PlanSwitchover(c, p, stopHook)
	require.NoError(t, err, "commits would hang after a failover too")
	p.NoAcknowledger = operation.NoAcknowledgerAsync
	_, err = PlanSwitchover(c, p, stopHook)
	require.ErrorContains(t, err, "would hang")
	_, err = PlanSwitchover(c, p, Request{})
	require.NoError(t, err)
}
