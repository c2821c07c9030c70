package watch

import (
	"os"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/internal/base/lockconn"
	"github.com/lockstep-ha/lockstep/internal/base/report"
	"github.com/lockstep-ha/lockstep/internal/planning"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/topology"
)

// otherSite is the round trip from which a server cannot be taken for a nearby one that is a little busier.
const otherSite = 10 * time.Millisecond

// placement is where this monitor runs, relative to the servers.
type placement struct {
	host   string
	meters map[string]lockconn.RoundTripMeter
}

func (p *placement) measure(servers []topology.Server) {
	if p.host == "" {
		p.host, _ = os.Hostname() // without a name it matches no server
	}
	meters := make(map[string]lockconn.RoundTripMeter, len(servers))
	for i := range servers {
		s := &servers[i]
		m := p.meters[s.Name]
		if s.Up() {
			m.Add(s.DoneAt - s.SentAt)
		}
		meters[s.Name] = m
	}
	p.meters = meters
}

func (p *placement) roundTripTo(s *topology.Server) time.Duration {
	m := p.meters[s.Name]
	return m.RoundTrip()
}

func (p *placement) onHostOf(s *topology.Server) bool {
	return strings.HasPrefix(s.Instance, p.host+":")
}

// localServers names the servers on this host. A host name that servers at different addresses share, such as localhost, says nothing.
func (p *placement) localServers(servers []topology.Server) (names []string) {
	var ip string
	for i := range servers {
		switch s := &servers[i]; {
		case !p.onHostOf(s):
		case names != nil && s.PeerIP != ip:
			return nil
		default:
			names, ip = append(names, s.Name), s.PeerIP
		}
	}
	return names
}

// leader describes the monitor that would replace a primary. site is this monitor's, if that is configured. A secondary
// that has no report assumes that the primary monitor is as far from the replicas as it is itself.
func (p *placement) leader(s *snapshot.Snapshot, primary int, site string, reported *report.Report) planning.Leader {
	switch {
	case primary < 0:
		return planning.Leader{}
	case s.Election.Role != election.Secondary:
		return planning.Leader{RoundTrip: p.roundTrip(s, primary), BesidePrimary: !s.Lockless() && p.beside(s, primary, site),
			Settling: s.Election.Role == election.Settling && !s.Election.Quick}
	case reported != nil:
		return planning.Leader(reported.Leader)
	}
	return planning.Leader{RoundTrip: p.roundTrip(s, primary)}
}

// roundTrip is that to the second nearest replica: a commit needs the successor, and a replica that acknowledges.
func (p *placement) roundTrip(s *snapshot.Snapshot, primary int) time.Duration {
	var all []time.Duration
	for _, i := range s.Graph.Replicas(primary, false) {
		if s.Servers[i].Up() {
			all = append(all, p.roundTripTo(&s.Servers[i]))
		}
	}
	if len(all) == 0 {
		return 0
	}
	slices.Sort(all)
	return all[min(1, len(all)-1)]
}

// beside reports whether this monitor shares a host or a site with the primary, and a replica is elsewhere.
func (p *placement) beside(s *snapshot.Snapshot, primary int, site string) bool {
	for i := range s.Servers {
		if site == "" && p.onHostOf(&s.Servers[i]) && !p.onHostOf(&s.Servers[primary]) {
			site = s.Servers[i].Site
		}
	}
	return slices.ContainsFunc(s.Graph.Replicas(primary, false), func(i int) bool {
		switch source, replica := &s.Servers[primary], &s.Servers[i]; {
		case p.onHostOf(source) && !p.onHostOf(replica):
			return true
		case site != "":
			return source.Site == site && replica.Site != site
		default:
			return p.roundTripTo(source) == 0 && p.roundTripTo(replica) >= otherSite
		}
	})
}
