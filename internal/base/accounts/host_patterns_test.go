package accounts

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/topology"
)

func TestCovers(t *testing.T) {
	t.Parallel()
	const yes, no, unknown = topology.Yes, topology.No, topology.Unknown
	address, local := Peer{IPs: []string{"10.1.2.3"}}, Peer{IPs: []string{"127.0.0.1"}}
	name, both := Peer{Name: "db2.example.com"}, Peer{Name: "db2.example.com", IPs: address.IPs}
	twice := Peer{Name: "db2", IPs: []string{"10.1.2.3", "10.2.2.3"}}
	for _, x := range []struct {
		pattern             string
		peer                Peer
		resolving, skipping topology.Tri
	}{
		{"%", Peer{}, yes, yes},
		{"", address, yes, yes},
		{"10.1.2.3", address, yes, yes},
		{"10.1.2.30", address, no, no},
		{"10.1.%", address, yes, yes},
		{"10.1.2._", address, yes, yes},
		{"10.2.%", address, no, no},
		{"10.1.0.0/255.255.0.0", address, yes, yes},
		{"10.1.0.1/255.255.0.0", address, no, no},
		{"10.0.2.0/255.0.255.0", address, yes, yes},
		{"10.1.0.0/16", address, yes, yes},
		{"10.1.0.5/16", address, no, no},
		{"0.0.0.0/0", address, no, no},
		{"0.0.0.0/0.0.0.0", address, no, no},
		{"10.%", twice, yes, yes},
		{"10.1.%", twice, unknown, unknown},
		{"127.0.0.1", name, no, unknown},
		{"%.2", name, unknown, unknown},
		{"10.2.0.0/16", address, no, no},
		{"fd00::%", Peer{IPs: []string{"fd00::2"}}, yes, yes},
		{"fd00::%", address, no, no},
		{"localhost", address, no, no},
		{"localhost", name, no, no},
		{"localhost", local, yes, no},
		{"db%", local, no, no},
		{"%.example.com", address, unknown, no},
		{"%.EXAMPLE.com", name, yes, no},
		{"%.example.org", name, no, no},
		{"monitor.example.com", name, no, no},
		{"db2", name, unknown, no},
		{"db2.example.com", Peer{Name: "db2"}, unknown, no},
		{"10.2.%", name, unknown, unknown},
		{"10.2.%", both, no, no},
		{"10.1.%", both, yes, yes},
		{"10.1.%", Peer{}, unknown, unknown},
	} {
		h := HostRules{Resolves: true, CIDR: true}
		require.Equal(t, x.resolving, h.Covers([]string{x.pattern}, x.peer), "%q, %+v", x.pattern, x.peer)
		h.Resolves = false
		require.Equal(t, x.skipping, h.Covers([]string{x.pattern}, x.peer), "%q, %+v, skip_name_resolve", x.pattern, x.peer)
	}
	require.Equal(t, no, HostRules{}.Covers([]string{"10.1.0.0/16"}, address))
	require.Equal(t, yes, HostRules{Resolves: true}.Covers([]string{"db%", "10.1.%", "10.2.%"}, address))
}
