package watch

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/presence"
	"github.com/lockstep-ha/lockstep/locks"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/topology"
)

func TestForeignMonitorIsRemembered(t *testing.T) {
	const settle = 5 * time.Second
	var o foreignMonitor
	s := &snapshot.Snapshot{Timing: locks.Timing{Settle: settle}, Servers: make([]topology.Server, 2)}
	tick := func(second locks.Row, roster presence.Roster, trusted ...string) string {
		second.Server = "s2"
		s.Now, s.Rows = s.Now+settle/2, []locks.Row{{Answered: true}, second}
		o = o.after(s, []presence.Roster{{}, roster}, trusted)
		return o.text
	}
	up, nobody := locks.Row{Answered: true}, presence.Roster{}
	forgotten := func() {
		t.Helper()
		require.NotEmpty(t, tick(up, nobody))
		require.NotEmpty(t, tick(up, nobody))
		require.Empty(t, tick(up, nobody))
	}

	require.Empty(t, tick(locks.Row{}, presence.Roster{Incomplete: true}), "none has been seen")

	foreign := locks.Row{Answered: true, Peer: locks.PeerNoLockstep}
	require.Empty(t, tick(foreign, nobody), "any account can take a lock")
	foreign.ServerLock.Holder.Trusted = true
	seen := tick(foreign, nobody)
	require.Contains(t, seen, "has held the lock on s2")
	for range 5 {
		require.Equal(t, seen, tick(locks.Row{}, nobody), "its server is gone too")
	}
	for range 5 {
		require.Equal(t, seen, tick(up, presence.Roster{Incomplete: true}))
	}
	tick(up, nobody)
	tick(up, nobody)
	require.Equal(t, seen, tick(locks.Row{}, nobody), "the time begins again")
	forgotten()

	require.Contains(t, tick(up, nobody, "maxscale"), "trusted_lock_users")
	forgotten()
}
