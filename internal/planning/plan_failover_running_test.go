package planning

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

func runningPrimary(changes ...change) []topology.Server {
	changes = append([]change{probedAs(topology.WriteFailed), strong}, changes...)
	return list(server(1, changes...), replica(2, 1, acknowledges), replica(3, 1, acknowledges))
}

func TestFailoverSaysWhatItCanLose(t *testing.T) {
	t.Parallel()
	const lossless = "no confirmed commit is lost"
	diskFull := func(s *topology.Server) { s.NoSpace = true }
	for name, x := range map[string]struct {
		servers []topology.Server
		unknown bool
		exposed bool
		policy  func(*operation.Policy)
		request Request
		want    string
	}{
		"lossless":          {servers: runningPrimary(), want: lossless},
		"refuses monitor":   {servers: runningPrimary(probedAs(topology.TooManyConnections)), want: lossless},
		"asynchronous":      {servers: runningPrimary(func(s *topology.Server) { s.SemiSync.PrimaryOn = false }), want: "enabled is OFF"},
		"semi-sync timeout": {servers: runningPrimary(func(s *topology.Server) { s.SemiSync.Timeout = second }), want: "timeout is 1s"},
		"was asynchronous":  {servers: runningPrimary(), exposed: true, want: "no replica has yet"},
		"unknown client":    {servers: runningPrimary(), unknown: true, want: "not all semi-sync clients"},
		"replica is down":   {servers: append(runningPrimary(), replica(4, 1, acknowledges, down)), want: "s4 does not answer"},
		"four servers":      {servers: append(runningPrimary(), replica(4, 1, acknowledges)), want: lossless},
		"replica is stuck":  {servers: append(runningPrimary(), replica(4, 1, acknowledges, diskFull)), want: "s4 cannot be repointed"},
		"relay log is lost": {servers: runningPrimary(), policy: func(p *operation.Policy) { p.RelayLog = operation.RelayLogProceed },
			want: "proceed"},
		"overridden": {servers: runningPrimary(), request: Request{Force: true}, want: "overridden"},
	} {
		c, p := cluster(x.servers...), policy()
		c.SemiSync, c.Workload.Exposed = runningPrimary()[0].SemiSync, x.exposed // the record proves nothing
		if c.Revocation.AcknowledgersKnown = !x.unknown; x.policy != nil {
			p = policy(x.policy)
		}
		plan, err := PlanFailover(c, p, x.request)
		require.NoError(t, err, name)
		require.Len(t, plan.Notes, 1, name)
		require.Contains(t, plan.Notes[0], x.want, name)
		require.Equal(t, x.want != lossless, strings.Contains(plan.Notes[0], "CAN BE LOST"), name)
		if x.want == lossless { // every other replica leaves before the promotion
			early := slices.DeleteFunc(slices.Clone(plan.Steps), func(s Step) bool { return !s.repointsEarly() })
			require.Len(t, early, len(x.servers)-2, name)
		}
	}
}

func TestClientsOfAWritablePrimaryAreNotKilled(t *testing.T) {
	t.Parallel()
	for name, x := range map[string]struct {
		commitsRun, asynchronous, rollover, killed bool
		unknownClients                             int
	}{
		"read-only":            {killed: true},
		"commits run":          {commitsRun: true},
		"no commit ever waits": {commitsRun: true, asynchronous: true, killed: true},
		"commits may not wait": {commitsRun: true, rollover: true, killed: true},
		"another acknowledger": {commitsRun: true, unknownClients: 1, killed: true},
	} {
		f := newFake(t, runningPrimary(func(s *topology.Server) {
			s.SemiSync.PrimaryOn, s.SemiSync.Rollover = !x.asynchronous, x.rollover
		})...)
		f.sessions["s1"] = []uint64{8}
		if x.commitsRun {
			f.rule(rule{server: "s1", sql: "read_only=1", answer: Answer{Known: true, Code: 1205, Err: errTest}})
		}
		c, r := f.look(), Request{Kind: operation.Failover, Automatic: true}
		c.Workload.UnknownAcknowledgers = x.unknownClients
		plan, err := PlanFailover(c, policy(), r)
		require.NoError(t, err, name)
		run := Start("op-1", plan, policy(), r, f)
		for n := 0; n < 100 && run.main.next < 2; n++ {
			f.at += pollPause
			f.server("s1").SeenAt = f.at
			run.Advance(t.Context(), f.look(), f)
		}
		require.GreaterOrEqual(t, run.main.next, 2, name)
		require.Equal(t, x.killed, slices.ContainsFunc(f.log, func(l string) bool { return strings.HasPrefix(l, "s1: KILL") }), name)
	}
}

func TestAbandonedReplicaDoesNotHoldUpTheRepointing(t *testing.T) {
	t.Parallel()
	deadEnd := replica(4, 1, logsOnlyItsOwn, received("0-1-101"))
	c := cluster(append(runningPrimary(logged("0-1-101")), deadEnd)...)
	c.Servers[0].SeenAt, c.AsynchronousSince = start, map[string]gtid.Position{"s4": position("0-1-100")}
	for i := 1; i <= 2; i++ {
		c.Servers[i].Replication[0].IO = "No"
	}
	plan, err := PlanFailover(c, policy(), Request{})
	require.NoError(t, err)
	require.Contains(t, plan.Reason, "s4 has received transactions that no client saw committed")

	c.Servers[2].Replication[0] = replica(3, 2).Replication[0]
	c.Graph = topology.NewGraph(c.Servers)
	check := plan.Steps[slices.IndexFunc(plan.Steps, func(s Step) bool { return s.Name == "confirm replicas have left" })]
	w, waits := check.action.(wait)
	require.True(t, waits)
	holds, why := w.until(c, 0)
	require.True(t, holds, why)
}
