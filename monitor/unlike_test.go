package monitor

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/topology"
)

// TestWaits: a replica that is at its first attempt to connect is left alone.
func TestWaits(t *testing.T) {
	t.Parallel()
	for errno, want := range map[uint64]bool{0: false, 2003: true, 1045: false} {
		require.Equal(t, want, waits(&topology.Replication{IO: "Connecting", SQL: "Yes", IOErrno: errno}))
	}
	require.False(t, waits(&topology.Replication{IO: "Connecting", SQL: "No", IOErrno: 2003}))
}
