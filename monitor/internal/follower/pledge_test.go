package follower

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/locks"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot/snapshottest"
	"github.com/lockstep-ha/lockstep/topology"
)

// pledgedLook is the first look at a healthy cluster. The probe of s3 is the oldest.
func pledgedLook() *snapshot.Snapshot {
	s := snapshottest.New(election.Secondary)
	held := locks.Lock{State: locks.Other, Holder: locks.Holder{ConnectionID: 9, Checked: true, Trusted: true}}
	for i := range s.Rows {
		s.Rows[i].ServerLock, s.Rows[i].Peer, s.Rows[i].Pledged = held, locks.PeerAgrees, true
	}
	s.Rows[0].PrimaryLock = held
	return s
}

func choose(tr *Tracker, s *snapshot.Snapshot) Choice {
	evidence := tr.Observe(s.Servers, s.Rows, s.Now, s.Timing)
	return Select(Input{Now: s.Now, Timing: s.Timing, Servers: s.Servers, Rows: s.Rows, Tally: s.Election.Tally, Evidence: evidence})
}

// notReplicas are the ways in which s3 can fail to be a read-only replica of s1.
var notReplicas = map[string]func(*topology.Server){
	"writable":           func(sv *topology.Server) { sv.ReadOnly = topology.No },
	"silent":             func(sv *topology.Server) { sv.Evidence, sv.ReplicationKnown = topology.TimedOut, false },
	"without a channel":  func(sv *topology.Server) { sv.Replication = nil },
	"IO thread stopped":  func(sv *topology.Server) { sv.Replication[0].IO = "No" },
	"reconnecting":       func(sv *topology.Server) { sv.Replication[0].IO = "Connecting" },
	"of another source":  func(sv *topology.Server) { sv.Replication[0].Host, sv.Replication[0].SourceServerID = "10.0.0.9", 9 },
	"another name of s2": func(sv *topology.Server) { sv.SameAs = "s2" },
	"channels not shown": func(sv *topology.Server) { sv.Replication, sv.ReplicationKnown = nil, false },
}

func TestPledgeCountsFromTheOldestProbe(t *testing.T) {
	t.Parallel()
	s := pledgedLook()
	c := choose(&Tracker{Passive: true}, s)
	require.Zero(t, c.Server, c.Reason)
	require.Equal(t, s.Rows[2].SentAt+1485*time.Millisecond, c.Until)
	require.LessOrEqual(t, c.Again, (c.Until-s.Now)/2)

	s.Now = c.Until
	require.True(t, choose(&Tracker{Passive: true}, s).Verifying, "the answers were read too late")
}

func TestPledgeNeedsEveryServer(t *testing.T) {
	t.Parallel()
	refused := func(name string, change func(*snapshot.Snapshot)) {
		s := pledgedLook()
		change(s)
		require.True(t, choose(&Tracker{Passive: true}, s).Verifying, name)
	}
	for name, change := range notReplicas {
		refused(name, func(s *snapshot.Snapshot) { change(&s.Servers[2]) })
	}
	refused("none on the primary", func(s *snapshot.Snapshot) { s.Rows[0].Pledged = false })
	refused("none on a replica", func(s *snapshot.Snapshot) { s.Rows[2].Pledged = false })
	refused("its holder is late", func(s *snapshot.Snapshot) { s.Rows[0].Idle = s.Timing.Interval * 3 / 2 })
	refused("forged", func(s *snapshot.Snapshot) { s.Rows[2].ServerLock.Holder.Trusted = false })
}

func TestPledgeOutlastsALookWithoutIt(t *testing.T) {
	t.Parallel()
	tr, s := &Tracker{Passive: true}, pledgedLook()
	until := choose(tr, s).Until
	s.Rows[2].Pledged = false
	require.Equal(t, until, choose(tr, s).Until)

	s.Rows[0].ServerLock.Holder.ConnectionID, s.Rows[0].PrimaryLock.Holder.ConnectionID = 10, 10
	require.Zero(t, tr.Observe(s.Servers, s.Rows, s.Now, s.Timing)["s1"].PledgedUntil, "it was another publisher's")
}

func TestOnlyASettledIdlePublisherPledges(t *testing.T) {
	t.Parallel()
	sight := func(change func(*snapshot.Snapshot)) *Sight {
		s := snapshottest.New(election.Primary)
		s.Rows[0].PrimaryLock.State = locks.Self
		change(s)
		return &Sight{Timing: s.Timing, Servers: s.Servers, Rows: s.Rows, Graph: topology.NewGraph(s.Servers)}
	}
	healthy := sight(func(*snapshot.Snapshot) {})
	require.Equal(t, healthy.Servers[0].SentAt+healthy.Timing.PledgeAge(), PledgeUntil(healthy, 0, election.Primary, false))
	require.Zero(t, PledgeUntil(healthy, -1, election.Primary, false), "no primary")
	require.Zero(t, PledgeUntil(healthy, 0, election.Settling, false), "settling")
	require.Zero(t, PledgeUntil(healthy, 0, election.Primary, true), "an operation runs")
	unpublished := sight(func(s *snapshot.Snapshot) { s.Rows[0].PrimaryLock.State = locks.Free })
	require.Zero(t, PledgeUntil(unpublished, 0, election.Primary, false), "unpublished")
	for name, change := range notReplicas {
		require.Zero(t, PledgeUntil(sight(func(s *snapshot.Snapshot) { change(&s.Servers[2]) }), 0, election.Primary, false), name)
	}
}

func TestPledgeEndsBeforeAnyWaitForTheLocks(t *testing.T) {
	t.Parallel()
	durations := []time.Duration{10 * time.Millisecond, 300 * time.Millisecond, time.Second, 2 * time.Second, 10 * time.Second}
	for _, interval := range durations {
		for _, timeout := range durations {
			timing, err := locks.Derive(locks.Settings{Interval: interval, Timeout: timeout})
			require.NoError(t, err)
			followed := timing.PledgeAge() + timing.Lease + timing.Pledged()
			require.LessOrEqual(t, followed, min(timing.SilentAfter(), timing.StaleAfter()), "%+v", timing)
			require.Greater(t, timing.PledgeAge(), interval, "the next tick keeps the pledge: %+v", timing)
		}
	}
}
