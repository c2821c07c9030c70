package planning

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

// withNamedPrimary is a fake whose replicas know s1 by a host name.
func withNamedPrimary(t *testing.T, servers ...topology.Server) *fake {
	servers[0].Address = "db1:3306"
	for _, s := range servers[1:] {
		s.Replication[0].Host = "db1"
	}
	return newFake(t, servers...)
}

// lookUp drives a run for a time in which no STOP ends on a replica. One that was sent takes effect afterwards.
func (f *fake) lookUp(run *Run, replica string, takes time.Duration) {
	end, sent := f.at+takes, false
	f.rule(rule{server: replica, sql: "STOP SLAVE", answer: Answer{Err: context.DeadlineExceeded}, before: func() { sent = true }})
	f.drive(run, func() bool { return f.at >= end })
	require.True(f.t, sent)
	f.rules, f.server(replica).Replication[0].IO = nil, "No"
}

func TestFailoverOutwaitsNameLookups(t *testing.T) {
	t.Parallel()
	semiSync := func() []topology.Server { return silentCluster()[:3] }
	for name, x := range map[string]struct {
		servers         []topology.Server
		slow            string
		revoke, proceed bool
	}{
		"successor":          {servers: semiSync(), slow: "s2"},
		"acknowledger":       {servers: semiSync(), slow: "s3"},
		"revocation":         {servers: silentCluster(), slow: "s4", revoke: true},
		"asynchronous":       {servers: list(server(1, down), replica(2, 1)), slow: "s2"},
		"behind its donor":   {servers: list(server(1, down), replica(2, 1), replica(3, 1, mustNot, received("0-1-101"))), slow: "s2"},
		"relay log given up": {servers: list(server(1, down), replica(2, 1, received("0-1-101"))), slow: "s2", proceed: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f, p := withNamedPrimary(t, x.servers...), policy()
			if f.frozen = x.proceed; x.proceed {
				p.RelayLog = operation.RelayLogProceed
			}
			run := f.start(p, Request{Kind: operation.Failover, Revoke: x.revoke})
			f.lookUp(run, x.slow, time.Minute)
			require.Equal(t, operation.Running, run.Record.Outcome, run.Record.Detail)
			require.False(t, run.Turned())
			ended := f.at
			f.drive(run, nil)
			require.Equal(t, operation.Done, run.Record.Outcome, run.Record.Detail)
			require.Equal(t, "s2", run.Record.To)
			require.Less(t, f.at-ended, second)
		})
	}
}

func TestWaitForNameLookupEnds(t *testing.T) {
	t.Parallel()
	for name, x := range map[string]struct {
		server  string
		change  change
		outcome string
		after   time.Duration
	}{
		"at its limit":         {"s2", lost, operation.Undone, asyncLimit + lookupLimit},
		"the replica is lost":  {"s2", silent, operation.Failed, 20 * second},
		"a lock is the cause":  {"s2", func(s *topology.Server) { s.Locked = true }, operation.Undone, 20 * second},
		"the primary recovers": {"s1", probedAs(topology.Answered), operation.Cancelled, 20 * second},
	} {
		f := withNamedPrimary(t, silentCluster()...)
		run := f.start(policy(), Request{Kind: operation.Failover, Automatic: true})
		f.rule(rule{server: "s2", sql: "STOP SLAVE", answer: Answer{Err: context.DeadlineExceeded}})
		f.drive(run, func() bool { return f.at >= start+20*second })
		x.change(f.server(x.server))
		f.drive(run, nil)
		require.Equal(t, x.outcome, run.Record.Outcome, name)
		require.InDelta(t, x.after.Seconds(), (f.at - start).Seconds(), 1, name)
	}
}

func TestLostStopIsNoNameLookup(t *testing.T) {
	t.Parallel()
	f := withNamedPrimary(t, silentCluster()...)
	run := f.start(policy(), Request{Kind: operation.Failover})
	f.rule(rule{server: "s2", sql: "STOP SLAVE", times: 1, answer: Answer{Err: errTest}})
	f.drive(run, nil)
	require.Equal(t, operation.Done, run.Record.Outcome)
	require.Less(t, f.at-start, asyncLimit)
}
