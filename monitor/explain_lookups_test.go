package monitor

import (
	"context"
	"net"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/util/dialer"
	"github.com/lockstep-ha/lockstep/monitor/readiness"
	"github.com/lockstep-ha/lockstep/topology"
)

func TestFailingLookupsAreOneWarning(t *testing.T) {
	t.Parallel()
	names := &dialer.Resolver{LookupHost: func(context.Context, string) ([]string, error) { return nil, &net.DNSError{IsTimeout: true} }}
	var servers []topology.Server
	for _, host := range []string{"db1", "db2", "db3"} {
		servers = append(servers,
			topology.Server{Address: host + ":3306", Evidence: topology.Answered})
	}
	servers[2].Evidence = topology.NameResolution
	for range 2 {
		require.Empty(t, lookupFaults(names, "m1", servers))
		for i := range servers {
			_, err := names.Targets(t.Context(), "tcp", servers[i].Address)
			require.Error(t, err)
		}
	}
	faults := lookupFaults(names, "m1", servers)
	require.Len(t, faults, 1)
	require.Contains(t, faults[0].Text, "m1 uses the last known addresses of db1 and db2, because name lookups fail")

	blockers := lookupBlockers(faults, servers)
	require.Len(t, blockers, 1)
	require.Equal(t, readiness.Unknown, readiness.Blocked(blockers...).State)
	for i := range servers {
		servers[i].PrivateAddress = "10.0.0.1:3306"
	}
	require.Empty(t, lookupBlockers(faults, servers), "replicas need no name server")
}
