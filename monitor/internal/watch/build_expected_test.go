package watch

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/topology"
)

func TestSumDelays(t *testing.T) {
	t.Parallel()
	var servers []topology.Server
	for _, delay := range []uint64{1, 20, 300, 0} {
		servers = append(servers, topology.Server{Replication: []topology.Replication{{Delay: delay}}})
	}
	chain := topology.Graph{Links: []topology.Link{{Replica: 1, Source: 0}, {Replica: 2, Source: 1}, {Replica: 3, Source: 2}}}
	require.Equal(t, 320*time.Second, sumDelays(servers, chain, 3, 0), "the primary's own channel does not count")
	require.Equal(t, 321*time.Second, sumDelays(servers, chain, 3, -1), "that of a standby does")
	pair := topology.Graph{Links: []topology.Link{{Replica: 1, Source: 0}, {Replica: 0, Source: 1}}}
	require.Equal(t, 21*time.Second, sumDelays(servers, pair, 1, -1))
}
