package watch

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/internal/planning"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/topology"
)

func TestPlacement(t *testing.T) {
	t.Parallel()
	const near, far = time.Millisecond, 40 * time.Millisecond
	local, beside := [3]time.Duration{near, near, near}, planning.Leader{BesidePrimary: true}
	// Each server has one letter in hosts and in sites. The primary is first, and the monitor runs on host m.
	for name, x := range map[string]struct {
		hosts, sites, site string
		roundTrips         [3]time.Duration
		want               planning.Leader
	}{
		"a host of its own":    {"abc", "xxx", "x", local, planning.Leader{}},
		"one host for all":     {"mmm", "xyz", "", local, planning.Leader{}},
		"the primary's host":   {"mbc", "xxx", "", local, beside},
		"a neighbor's host":    {"amc", "xxy", "", local, beside},
		"the primary's site":   {"abc", "xyz", "x", local, beside},
		"another site":         {"abc", "xyz", "y", local, planning.Leader{}},
		"close to the primary": {"abc", "xxx", "", [3]time.Duration{near, far, far}, planning.Leader{RoundTrip: far, BesidePrimary: true}},
		"busy replicas":        {"abc", "xxx", "", [3]time.Duration{4 * near, 6 * near, 6 * near}, planning.Leader{RoundTrip: 6 * near}},
		"close to a replica":   {"abc", "xxx", "", [3]time.Duration{far, near, far}, planning.Leader{RoundTrip: far}},
	} {
		s, p := &snapshot.Snapshot{Servers: make([]topology.Server, 3)}, placement{host: "m"}
		for i, id := range []uint64{1, 2, 3} {
			s.Servers[i] = topology.Server{Name: fmt.Sprint("s", id), Site: x.sites[i : i+1],
				ServerID: id,
				Evidence: topology.Answered, EverSeen: true, Instance: fmt.Sprintf("%c:%d", x.hosts[i], id), DoneAt: x.roundTrips[i]}
			if i > 0 {
				s.Servers[i].Replication = []topology.Replication{{SourceServerID: 1, IO: "Yes", SQL: "Yes"}}
			}
		}
		s.Graph, s.Election.Role = topology.NewGraph(s.Servers), election.Primary
		for range 3 {
			p.measure(s.Servers)
		}
		require.Equal(t, x.want, p.leader(s, 0, x.site, nil), name)
	}
}

func TestLocalServers(t *testing.T) {
	t.Parallel()
	// Each server has a letter for its host name, and a digit for its address.
	for layout, want := range map[string][]string{"a1b2c3": nil, "a1m2c3": {"s2"}, "m1m1c3": {"s1", "s2"}, "m1m2m3": nil} {
		servers, p := make([]topology.Server, 3), placement{host: "m"}
		for i := range servers {
			s := &servers[i]
			s.Name = fmt.Sprint("s", i+1)
			s.Instance, s.PeerIP = fmt.Sprintf("%c:3306", layout[2*i]), fmt.Sprintf("10.0.0.%c", layout[2*i+1])
		}
		require.Equal(t, want, p.localServers(servers), layout)
	}
}
