package watch

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/presence"
	"github.com/lockstep-ha/lockstep/locks"
)

func TestTooManyMonitors(t *testing.T) {
	for name, tc := range map[string]struct {
		peers, older, leader uint64
		full                 bool
		want                 string
	}{
		"many":                    {peers: 200, older: 15, leader: 200},
		"beyond the limit":        {peers: 251, full: true, want: "more than 250"},
		"an older leader of 16":   {peers: 15, older: 1, leader: 1},
		"an older leader of 17":   {peers: 16, older: 1, leader: 1, want: "at most 16"},
		"older ones in all slots": {peers: 20, older: 16, leader: 20, want: "at most 16"},
	} {
		roster := presence.Roster{Full: tc.full}
		for i := range tc.peers {
			roster.Peers = append(roster.Peers, presence.Peer{Connection: i + 1, Legacy: i < tc.older})
		}
		rows := []locks.Row{{ServerLock: locks.Lock{State: locks.Other, Holder: locks.Holder{ConnectionID: tc.leader}}}}
		faults := tooManyMonitors(rows, []presence.Roster{roster})
		if tc.want == "" {
			require.Empty(t, faults, name)
			continue
		}
		require.Len(t, faults, 1, name)
		require.Contains(t, faults[0].Text, tc.want, name)
	}
}
