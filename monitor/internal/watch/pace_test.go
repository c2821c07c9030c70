package watch

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/internal/presence"
	"github.com/lockstep-ha/lockstep/locks"
	"github.com/lockstep-ha/lockstep/monitor/internal/advertise"
	"github.com/lockstep-ha/lockstep/monitor/internal/env"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/topology"
)

// probed has a server for each duration of a probe. A probe that took the timeout has failed.
func probed(took ...time.Duration) *snapshot.Snapshot {
	s := &snapshot.Snapshot{Now: time.Minute, Timing: locks.Timing{Interval: time.Second, Timeout: 2 * time.Second}}
	for _, d := range took {
		sv := topology.Server{Evidence: topology.Answered, SentAt: s.Now - d, DoneAt: s.Now}
		if d >= s.Timing.Timeout {
			sv.Evidence = topology.TimedOut
		}
		s.Servers = append(s.Servers, sv)
	}
	return s
}

// electorAmong is that of a secondary which has found some peers, and has read none of them.
func electorAmong(peers int) *elector {
	el := &elector{Parts: &Parts{Env: &env.Env{Clock: newRealClock()}, Rosters: []presence.Roster{{}, {Unread: peers, Incomplete: true}}}}
	el.countPeers([]locks.Row{{}, {Answered: true}})
	return el
}

func TestSecondariesOfACrowdHoldBackWhileAllServersAreSlow(t *testing.T) {
	const ms = time.Millisecond
	missing, slow := advertise.Offer{Again: 20 * ms}, probed(300*ms, 200*ms, 2*time.Second)
	el := electorAmong(59)
	require.Equal(t, 800*ms, el.offerPause(slow, missing))
	require.Zero(t, el.offerPause(slow, advertise.Offer{}))
	expiring := advertise.Offer{Name: "s1", Deadline: slow.Now + 600*ms, Again: 20 * ms}
	require.Equal(t, 300*ms, el.offerPause(slow, expiring), "it renews in time")
	require.Equal(t, missing.Again, el.offerPause(probed(2*time.Second, 0, 300*ms), missing), "one server is quick")
	require.Equal(t, missing.Again, el.offerPause(probed(80*ms, 80*ms, 80*ms), missing), "two round trips to distant servers")
	hasty := probed(80*ms, 80*ms, 80*ms)
	hasty.Timing.Timeout = 500 * ms
	require.Equal(t, missing.Again, el.offerPause(hasty, missing), "the same with a short timeout")
	require.Equal(t, missing.Again, electorAmong(2).offerPause(slow, missing))

	el.Rosters = make([]presence.Roster, 2)
	el.countPeers(make([]locks.Row, 2))
	require.Greater(t, el.offerPause(probed(2*time.Second, 2*time.Second), missing), time.Second, "no server answers")

	el.state.Role = election.Settling
	require.Equal(t, missing.Again, el.offerPause(slow, missing))
}

func TestDiscoveryPauseCountsUnreadPeers(t *testing.T) {
	quick, slow := probed(time.Millisecond), probed(time.Second)
	require.Equal(t, env.MinGap, electorAmong(2).discoveryPause(slow))
	el := electorAmong(59)
	require.Greater(t, el.discoveryPause(quick), quick.Timing.Interval/4)
	require.LessOrEqual(t, el.discoveryPause(quick), quick.Timing.Interval/2)
	require.Greater(t, el.discoveryPause(slow), slow.Timing.Interval)
	el.Rosters[1].LeaderUnread = true
	require.Equal(t, env.MinGap, el.discoveryPause(slow))
	el.Rosters[1].LeaderUnread, el.state.Role = false, election.Primary
	require.Equal(t, env.MinGap, el.discoveryPause(slow))
}
