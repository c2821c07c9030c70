package presence

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestAvoidedIsADrainOnlyForRoutersAndOlderVersions(t *testing.T) {
	for _, connections := range []int{0, 1<<16 - 1} {
		avoided, drained := Status{Known: true, Avoided: true, Connections: connections}, Status{Known: true, Drain: true}
		w := avoided.encode()
		require.Equal(t, avoided, (w & (1<<w.width() - 1)).decode())
		require.Equal(t, drained, (w & (1<<bitConnected - 1)).decode(), "the bits that a router reads")

		d, peer := &Directory{}, &entry{status: w}
		require.False(t, d.awaits(peer, avoided), "nobody waits for the sessions of an avoided replica")
		require.True(t, d.awaits(peer, drained), "the peer has yet to follow drain set")
	}
}
