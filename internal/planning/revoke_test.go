package planning

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

func silentCluster() []topology.Server {
	return list(server(1, silent, strong), replica(2, 1, acknowledges), replica(3, 1, acknowledges), replica(4, 1))
}

func TestWhenAPrimaryIsRevocable(t *testing.T) {
	t.Parallel()
	after := func(silence time.Duration, change func(*Sight)) (v Verdict) {
		var d Detector
		for _, now := range []time.Duration{start, start + silence} {
			s := Sight{Cluster: cluster(silentCluster()...), Timing: timing(t),
				Policy: policy(func(p *operation.Policy) { p.SilentPrimaryDelay = 3 * second })}
			s.Now, s.Servers[0].SeenAt = now, start-2*second
			for i := range s.Servers {
				s.Servers[i].SentAt = now
			}
			s.Revocation.AcknowledgersKnown = true
			change(&s)
			v = d.Look(s)
		}
		return v
	}
	require.True(t, after(3*second, func(*Sight) {}).Revocable)
	require.False(t, after(3*second-time.Millisecond, func(*Sight) {}).Revocable)
	require.False(t, after(3*second, func(s *Sight) { s.Policy.SilentPrimaryDelay = 0 }).Revocable)
	require.False(t, after(3*second, func(s *Sight) { s.Servers[3].Replication[0].Heartbeats = uint64(s.Now) }).Revocable)
	require.False(t, after(3*second, func(s *Sight) { s.Servers[0].PingedAt = start + 2*second }).Revocable)
	require.True(t, after(4*second, func(s *Sight) {
		s.Servers[3].Replication[0].Heartbeats, s.Servers[3].ReceivedAt = uint64(s.Now), start+second
	}).Revocable, "a probe between the ticks has dated the last heartbeat")
	answers := func(e topology.Evidence, storageFailed bool) func(*Sight) {
		return func(s *Sight) {
			s.Servers[0].Evidence, s.Revocation.StorageFailed = e, storageFailed
			s.Servers[3].Replication[0].Heartbeats = uint64(s.Now)
		}
	}
	require.True(t, after(second, answers(topology.WriteFailed, true)).Revocable)
	require.False(t, after(second, answers(topology.TimedOut, true)).Revocable)
	require.False(t, after(3*second, func(s *Sight) { s.Servers[0].Evidence = topology.WriteFailed }).Revocable)
	require.False(t, after(3*second, answers(topology.CrashLoop, true)).Revocable)
	for reason, change := range map[string]func(*Sight){
		"timeout is 10s":       func(s *Sight) { s.Servers[0].SemiSync.Timeout = 10 * second },
		"quorum is none":       func(s *Sight) { s.Mode = election.None },
		"MaxScale":             func(s *Sight) { s.Revocation.ForeignMonitors = true },
		"my.cnf":               func(s *Sight) { s.Revocation.StartsWritable = true },
		"semi-sync clients":    func(s *Sight) { s.Revocation.AcknowledgersKnown = false },
		"s4 cannot be queried": func(s *Sight) { down(&s.Servers[3]) },
		"recently":             func(s *Sight) { s.Servers[0].SeenAt = second },
	} {
		v := after(3*second, change)
		require.False(t, v.Revocable, reason)
		require.Contains(t, v.Reason, reason)
		require.False(t, after(3*second, func(s *Sight) { answers(topology.WriteFailed, true)(s); change(s) }).Revocable, reason)
	}
}

func sourcesOf(f *fake) (hosts []string) {
	for _, s := range f.servers {
		for _, r := range s.Replication {
			hosts = append(hosts, r.Host)
		}
	}
	return hosts
}

func TestRevocationIsStoredBeforeThePromotion(t *testing.T) {
	t.Parallel()
	f := newFake(t, silentCluster()...)
	run := f.start(policy(), Request{Kind: operation.Failover, Revoke: true, NotBefore: start + time.Minute})
	f.drive(run, run.Turned)
	require.Equal(t, []string{"10.0.0.2", "10.0.0.2"}, sourcesOf(f))
	require.Less(t, f.at, start+second)
	f.drive(run, nil)
	require.Equal(t, operation.Done, run.Record.Outcome)
	require.Empty(t, run.Record.Warnings)
}

func TestRevocationIsUndone(t *testing.T) {
	t.Parallel()
	for name, meanwhile := range map[string]func(*fake){
		"the primary returns":      func(f *fake) { f.server("s1").Evidence = topology.Answered },
		"a replica restarts":       func(f *fake) { f.server("s4").StartedAt = f.at },
		"a replica receives again": func(f *fake) { f.server("s4").Replication[0].IO = "Yes" },
	} {
		f := newFake(t, silentCluster()...)
		f.rule(rule{server: "s3", sql: "CHANGE MASTER", times: 1, effect: true, answer: Answer{Known: true}, before: func() { meanwhile(f) }})
		run := f.start(policy(), Request{Kind: operation.Failover, Automatic: true, Revoke: true})
		f.drive(run, nil)
		require.False(t, slices.ContainsFunc(f.log, func(l string) bool { return strings.Contains(l, "read_only=0") }), name)
		require.Equal(t, []string{"10.0.0.1", "10.0.0.1", "10.0.0.1"}, sourcesOf(f), name)
		require.False(t, slices.ContainsFunc(f.servers, ioStopped("")), name)
	}
}

func TestRevocablePrimaryIsNotAlive(t *testing.T) {
	t.Parallel()
	var d Detector
	look := func(now time.Duration, heartbeats uint64) Verdict {
		s := Sight{Cluster: cluster(silentCluster()...), Timing: timing(t),
			Policy: policy(func(p *operation.Policy) { p.SilentPrimaryDelay = second })}
		s.Now, s.Servers[0].SeenAt, s.Revocation.AcknowledgersKnown = now, start-second, true
		for i := range s.Servers {
			s.Servers[i].SentAt = now
		}
		s.Servers[1].Replication[0].Heartbeats = heartbeats
		return d.Look(s)
	}
	look(start, 1)
	require.True(t, look(start+second, 2).Alive)
	v := look(start+2*second, 2)
	require.True(t, v.Revocable)
	require.False(t, v.Alive)
	require.NotContains(t, v.Reason, "alive")
	require.Zero(t, v.At, "only a revocation may replace it yet")
}

func TestNoRevocationBesideAReplicaThatCannotStop(t *testing.T) {
	t.Parallel()
	for name, busy := range map[string]change{
		"backup lock":    func(s *topology.Server) { s.Locked = true },
		"table lock":     func(s *topology.Server) { s.Activity.Blocked = true },
		"long statement": func(s *topology.Server) { s.Activity.Applying = stuckAfter },
	} {
		servers := silentCluster()
		busy(&servers[2])
		_, err := PlanFailover(cluster(servers...), policy(), Request{Revoke: true})
		require.ErrorContains(t, err, "keeps the SQL thread of s3 from stopping", name)
	}
}

func TestNothingIsQueuedBehindARepointingThatHangs(t *testing.T) {
	t.Parallel()
	f := newFake(t, silentCluster()...)
	f.rule(rule{server: "s3", sql: "CHANGE MASTER", answer: Answer{Err: context.DeadlineExceeded}})
	run := f.start(policy(), Request{Kind: operation.Failover, Automatic: true, Revoke: true})
	f.drive(run, nil)
	require.Equal(t, operation.Failed, run.Record.Outcome)
	toS3 := slices.DeleteFunc(f.sent(0), func(l string) bool { return !strings.HasPrefix(l, "s3:") })
	require.Contains(t, toS3[len(toS3)-1], "CHANGE MASTER 10.0.0.2")
	require.Equal(t, "Yes", f.server("s2").Replication[0].IO, "the other replicas are restored")
}

// STOP REPLICA never returns while the applier waits for an acknowledgement, and every later repointing would queue behind it.
func TestRevocationBesideAWaitingMySQLApplier(t *testing.T) {
	t.Parallel()
	const all = oneUUID + ":1-9"
	servers := list(server(1, executed(oneUUID, all), semiSyncOn, silent), myReplica(2, twoUUID, all, all, acknowledges),
		myReplica(3, threeUUID, all, oneUUID+":1-8", semiSyncOn))
	request := Request{Kind: operation.Failover, Revoke: true}
	plan, err := PlanFailover(cluster(servers...), policy(), request)
	require.NoError(t, err)
	require.Regexp(t, `rpl_semi_sync_source_enabled=0;?\s*STOP REPLICA FOR`, plan.String())

	require.Contains(t, newPlanner(cluster(servers...), policy()).unblockApplier(2).sql[0], "@@global.read_only", "the probe may be old")

	servers[2].ReadOnly, servers[2].SuperReadOnly = topology.No, topology.No
	require.Empty(t, newPlanner(cluster(servers...), policy()).unblockApplier(2).sql)
	_, err = PlanFailover(cluster(servers...), policy(), request)
	require.ErrorContains(t, err, "s3 is writable, and its SQL thread may be waiting")
}
