package watch

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/presence"
	"github.com/lockstep-ha/lockstep/locks"
)

func TestTooManyMonitors(t *testing.T) {
	rows := []locks.Row{{Server: "s1"}}
	require.Empty(t, tooManyMonitors(rows, []presence.Roster{{Peers: make([]presence.Peer, 200)}}))
	faults := tooManyMonitors(rows, []presence.Roster{{Peers: make([]presence.Peer, 251), Full: true}})
	require.Len(t, faults, 1)
	require.Contains(t, faults[0].Text, "more than 250")
}
