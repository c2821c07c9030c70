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

func TestOlderMonitorIsRemembered(t *testing.T) {
	const settle = 5 * time.Second
	var o olderMonitor
	s := &snapshot.Snapshot{Timing: locks.Timing{Settle: settle}, Servers: make([]topology.Server, 2)}
	tick := func(second locks.Row, roster presence.Roster, trusted ...string) string {
		second.Server = "s2"
		s.Now, s.Rows = s.Now+settle/2, []locks.Row{{Answered: true}, second}
		o = o.after(s, []presence.Roster{{}, roster}, trusted)
		return o.text
	}
	with := func(a presence.Announcement) presence.Roster {
		return presence.Roster{Peers: []presence.Peer{{Announcement: a}}}
	}
	up, nobody := locks.Row{Answered: true}, presence.Roster{}
	forgotten := func() {
		t.Helper()
		require.NotEmpty(t, tick(up, nobody))
		require.NotEmpty(t, tick(up, nobody))
		require.Empty(t, tick(up, nobody))
	}

	var cfg Config
	cfg.Policy.ReplicationUser = "repl"
	require.Empty(t, tick(up, with(cfg.announcement(1))), "this release")
	require.Empty(t, tick(up, with(presence.Announcement{Name: "db2"})), "it cannot promote")
	require.Empty(t, tick(locks.Row{}, presence.Roster{Incomplete: true}), "none has been seen")

	const earlier = "the monitor db2 runs an earlier release"
	require.Equal(t, earlier, tick(up, with(presence.Announcement{Name: "db2", Flags: presence.Operates})))
	for range 5 {
		require.Equal(t, earlier, tick(locks.Row{}, nobody), "its server is gone too")
	}
	for range 5 {
		require.Equal(t, earlier, tick(up, presence.Roster{Incomplete: true}))
	}
	tick(up, nobody)
	tick(up, nobody)
	require.Equal(t, earlier, tick(locks.Row{}, nobody), "the time begins again")
	forgotten()

	require.Contains(t, tick(up, nobody, "maxscale"), "trusted_lock_users")
	forgotten()

	foreign := locks.Row{Answered: true, Peer: locks.PeerNoLockstep}
	require.Empty(t, tick(foreign, nobody), "any account can take a lock")
	foreign.ServerLock.Holder.Trusted = true
	require.Contains(t, tick(foreign, nobody), "has held the lock on s2")
	forgotten()
}
