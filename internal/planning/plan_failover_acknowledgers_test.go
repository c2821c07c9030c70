package planning

import (
	"context"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

func sqlThreadStopped(s *topology.Server) { s.Replication[0].SQL = "No" }

func TestNoPromotionBesideAnAcknowledger(t *testing.T) {
	t.Parallel()
	ioThreadStopped := func(s *topology.Server) { s.Replication[0].IO = "No" }
	for name, before := range map[string]topology.Server{
		"it had another source":  replica(3, 2, acknowledges),
		"it had no semi-sync":    replica(3, 1, ioThreadStopped),
		"its IO thread is stuck": replica(3, 1, acknowledges),
	} {
		f := newFake(t, server(1, silent, strong), replica(2, 1, acknowledges), before)
		f.rule(rule{server: "s3", sql: "STOP SLAVE", answer: Answer{Err: context.DeadlineExceeded}})
		run := f.start(policy(), Request{Kind: operation.Failover, To: "s2"})
		*f.server("s3") = replica(3, 1, acknowledges)
		f.drive(run, nil)
		require.Contains(t, run.Record.Detail, "s3 can still acknowledge commits of s1", name)
		require.Equal(t, topology.Yes, f.server("s2").ReadOnly, name)
	}
}

func TestReplicaWithAStoppedSQLThreadStopsAcknowledging(t *testing.T) {
	t.Parallel()
	f := newFake(t, server(1, silent, strong), replica(2, 1, acknowledges), replica(3, 1, acknowledges, sqlThreadStopped))
	run := f.start(policy(), Request{Kind: operation.Failover, To: "s2"})
	f.drive(run, func() bool { return f.server("s2").ReadOnly == topology.No })
	require.Equal(t, topology.No, f.server("s2").ReadOnly, "%+v", run.Record)
	channel := f.server("s3").Replication[0]
	require.False(t, channel.IO != "No" && channel.Host == "10.0.0.1", "s3 still receives from s1")
}

func TestWhoMayConfirm(t *testing.T) {
	t.Parallel()
	turnedOff := func(s *topology.Server) { s.SemiSync.ReplicaOn, s.SemiSync.ReplicaStatus = false, topology.Yes }
	refused := func(s *topology.Server) { s.Evidence = topology.Refused }
	for name, tc := range map[string]struct {
		primary, replica change
		dead, promotes   bool
	}{
		"a firewall can refuse connections":       {primary: refused, replica: acknowledges},
		"the IO thread began with semi-sync":      {primary: silent, replica: turnedOff},
		"the fence command has ended the primary": {primary: silent, replica: acknowledges, dead: true, promotes: true},
	} {
		f := newFake(t, server(1, tc.primary, strong), replica(2, 1, acknowledges), replica(3, 1, tc.replica))
		f.rule(rule{server: "s3", sql: "IO_THREAD", answer: Answer{Known: true, Err: ErrNotSent}})
		c, r := f.look(), Request{Kind: operation.Failover, To: "s2"}
		c.PrimaryDead = tc.dead
		plan, err := PlanFailover(c, policy(), r)
		require.NoError(t, err, name)
		run := Start("op-1", plan, policy(), r, f)
		f.drive(run, run.Turned)
		require.Equal(t, tc.promotes, run.Turned(), "%s: %s", name, run.Record.Detail)
	}
}

func TestUndoneFailoverRestartsTheIOThreadBesideAStoppedSQLThread(t *testing.T) {
	t.Parallel()
	f := newFake(t, server(1, silent, strong), replica(2, 1, acknowledges), replica(3, 1, acknowledges, sqlThreadStopped))
	run := f.start(policy(), Request{Kind: operation.Failover, Automatic: true})
	f.drive(run, func() bool { return f.server("s3").Replication[0].IO == "No" })
	f.server("s1").Evidence = topology.Answered
	f.drive(run, nil)
	require.Equal(t, operation.Cancelled, run.Record.Outcome)
	require.NotEqual(t, "No", f.server("s3").Replication[0].IO)
	require.Equal(t, "No", f.server("s3").Replication[0].SQL)
}

func TestRelayLogThatTheSuccessorLacksIsKept(t *testing.T) {
	t.Parallel()
	f := newFake(t, server(1, silent, strong), replica(2, 1, acknowledges), replica(3, 1, acknowledges, sqlThreadStopped))
	f.frozen = true
	run := f.start(policy(), Request{Kind: operation.Failover, To: "s2"})
	received("0-1-999")(f.server("s3"))
	f.drive(run, nil)
	require.Contains(t, run.Record.Detail, "s3 has received more than s2")
	require.False(t, slices.ContainsFunc(f.sent(0), func(l string) bool { return l[:3] == "s3:" }), f.sent(0))
}
