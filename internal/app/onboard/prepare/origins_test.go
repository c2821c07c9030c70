package prepare

import (
	"net/netip"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/topology"
)

func TestOriginMatches(t *testing.T) {
	one, other := netip.MustParseAddr("10.0.0.2"), netip.MustParseAddr("10.1.0.2")
	address, name := Origin{Host: "10.0.0.2"}, Origin{Host: "db2.example"}
	resolved := Origin{Host: "db2.example", Addresses: []netip.Addr{one}}
	twice := Origin{Host: "db2.example", Addresses: []netip.Addr{one, other}}
	for _, test := range []struct {
		peer    Origin
		pattern string
		want    topology.Tri
	}{
		{Origin{}, "%", topology.Yes}, {Origin{}, "10.%", topology.Unknown}, {Origin{}, "db%", topology.Unknown},
		{address, "10.0.%", topology.Yes}, {address, "10.9.%", topology.No}, {address, "db2%", topology.No},
		{address, "10.0.0.0/255.255.0.0", topology.Yes}, {address, "10.0.0.1/255.255.0.0", topology.No},
		{address, "10.0.0.0/8", topology.No}, {Origin{Host: "10.0.0.2", cidr: true}, "10.0.0.0/8", topology.Yes},
		{name, "DB_.%", topology.Yes}, {name, "db3", topology.No}, {name, "10.%", topology.Unknown}, {name, "%.2", topology.Unknown},
		{resolved, "10.0.%", topology.Yes}, {resolved, "10.1.%", topology.No},
		{twice, "10.%", topology.Yes}, {twice, "10.0.%", topology.Unknown},
	} {
		require.Equal(t, test.want, test.peer.matches(test.pattern), "%v %s", test.peer, test.pattern)
	}
}
