package watch

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/presence"
	"github.com/lockstep-ha/lockstep/monitor/internal/follower"
)

func TestMonitorsProbeOftenAroundARestart(t *testing.T) {
	peer := func(s presence.Status) []presence.Roster {
		return []presence.Roster{{Peers: []presence.Peer{{Announcement: presence.Announcement{Status: s}}}}}
	}
	staying, leaving := peer(presence.Status{Known: true}), peer(presence.Status{Known: true, Carries: true, Leaving: true})

	var watcher restarts
	require.Zero(t, watcher.follow(staying, true, time.Second))
	require.Zero(t, watcher.follow(staying, false, 2*time.Second), "it has had a primary")
	require.Equal(t, follower.DrainPoll, watcher.follow(leaving, true, time.Minute))
	require.Equal(t, follower.DrainPoll, watcher.follow(nil, true, time.Minute+watchTime-1))
	require.Zero(t, watcher.follow(staying, true, time.Minute+watchTime))

	var started, alone restarts
	require.Equal(t, follower.DrainPoll, started.follow([]presence.Roster{{Incomplete: true}}, false, time.Second))
	require.Equal(t, follower.DrainPoll, started.follow(staying, false, watchTime))
	require.Zero(t, started.follow(staying, false, time.Second+watchTime))
	require.Zero(t, alone.follow(nil, false, time.Second))
	require.False(t, alone.hasPeers.Load())
}

func TestAMonitorThatStartsInACrowdProbesAFewTimes(t *testing.T) {
	var r restarts
	crowd := []presence.Roster{{Unread: 59, Incomplete: true}}
	var pauses []time.Duration
	for now := time.Second; now < time.Second+watchTime; now += pauses[len(pauses)-1] {
		pauses = append(pauses, r.follow(crowd, false, now))
		require.Positive(t, pauses[len(pauses)-1])
	}
	require.Len(t, pauses, 8)
	require.Equal(t, follower.DrainPoll, pauses[1], "a single restart finds the primary as soon as in a small cluster")
}
