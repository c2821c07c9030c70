package watch

import (
	"cmp"
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/internal/presence"
	"github.com/lockstep-ha/lockstep/topology"
)

// A daemon cannot tell a broken path from a server that is down. So it announces both, and each reader believes what stays
// announced while the server answers that reader.
const (
	// announceAfter keeps a failover or a quick restart from changing the announcement.
	announceAfter = 10 * time.Second
	// believeAfter, beyond the time for a daemon to reconnect and be read, covers the retry of a failed login.
	believeAfter = 10 * time.Second
)

// reach is what the daemons know about the paths from their hosts to the servers.
type reach struct {
	// own is what this monitor announces.
	own presence.Reach
	// daemons are all that take part in elections, with the failures that are believed. It is nil while none announces any.
	daemons []daemon
	// reachedBy names, for each server that this monitor cannot reach, another daemon that can.
	reachedBy                    map[string]string
	failing, announced, unshared streaks
}

// daemon is one monitor, and its paths by the positions of the servers. Those of an older release are all zero.
type daemon struct {
	name      string
	instance  uint32
	failsOver bool
	paths     []presence.Path
	// sameRelease is true if it has this monitor's version, and its paths have been read.
	sameRelease bool
}

// route names the path from a daemon to a server.
type route struct {
	instance uint32
	server   string
}

// streaks says since when a condition has held for each route in every tick.
type streaks map[route]time.Duration

// extend carries a streak over from the last tick, or begins one, and returns its length.
func (s *streaks) extend(last streaks, r route, now time.Duration) time.Duration {
	since, held := last[r]
	if !held {
		since = now
	}
	if *s == nil {
		*s = streaks{}
	}
	(*s)[r] = since
	return now - since
}

// ReachedBy names another daemon that reaches a server which this monitor does not; "" if none is known to.
func (p *Parts) ReachedBy(server string) string { return p.reach.reachedBy[server] }

// trackReach updates this monitor's paths and those of its peers. local names the servers on this host.
func (p *Parts) trackReach(servers []topology.Server, local []string, now time.Duration) {
	if p.Config.Passive {
		p.reach = reach{}
		return
	}
	own := make([]presence.Path, len(servers))
	for i := range servers {
		s := &servers[i]
		sameAddress := cmp.Or(s.PrivateAddress, s.Address) == s.Address && p.Servers[i].Dial == nil
		if own[i] = p.Checks.Logins.PathTo(s, sameAddress); slices.Contains(local, s.Name) {
			own[i] |= presence.SameHost
		}
	}
	p.reach.announce(own, servers, now)
	self, rounds := p.Config.announcement(p.instance), 0
	self.Reach = p.reach.own
	for _, r := range p.Rosters {
		rounds = max(rounds, r.Rounds())
	}
	travels := 2*p.Timing.Timeout + time.Duration(2+2*rounds)*p.Timing.Interval
	daemons := listDaemons(self, p.Rosters, len(servers))
	p.reach.compare(daemons, servers, now, announceAfter+travels)
	p.reach.believe(daemons, servers, now, believeAfter+travels)
}

// compare finds the servers whose failure another daemon would have announced by now, and has not.
func (r *reach) compare(daemons []daemon, servers []topology.Server, now, after time.Duration) {
	var unshared streaks
	r.reachedBy = map[string]string{}
	for i := range servers {
		s := &servers[i]
		if s.Up() || !r.own.To(i).Has(presence.MonitorFails) {
			continue
		}
		for _, d := range daemons {
			if d.reaches(i) && unshared.extend(r.unshared, route{d.instance, s.Name}, now) >= after {
				r.reachedBy[s.Name] = cmp.Or(r.reachedBy[s.Name], d.name)
			}
		}
	}
	r.unshared = unshared
}

// reaches is false for a daemon that may announce no paths, as a passive monitor or an older release.
func (d daemon) reaches(server int) bool {
	announces := d.failsOver && d.sameRelease || slices.ContainsFunc(d.paths, func(p presence.Path) bool { return p != 0 })
	return announces && !d.paths[server].Has(presence.MonitorFails)
}

// announce keeps the failures of this monitor that have lasted.
func (r *reach) announce(paths []presence.Path, servers []topology.Server, now time.Duration) {
	var failing streaks
	for i, path := range paths {
		if path.Broken() && failing.extend(r.failing, route{server: servers[i].Name}, now) < announceAfter {
			paths[i] &= presence.SameHost
		}
	}
	r.own, r.failing = presence.Reach(paths), failing
}

// believe keeps the announced failures that have lasted while their servers answered.
func (r *reach) believe(daemons []daemon, servers []topology.Server, now, after time.Duration) {
	var announced streaks
	for _, d := range daemons {
		for i, path := range d.paths {
			s := &servers[i]
			if !path.Broken() || !s.Up() || announced.extend(r.announced, route{d.instance, s.Name}, now) < after {
				d.paths[i] &= presence.SameHost
			}
		}
	}
	r.daemons, r.announced = daemons, announced
}

// listDaemons merges the rosters of all servers. It returns nil if no daemon announces a failure.
func listDaemons(self presence.Announcement, rosters []presence.Roster, servers int) (daemons []daemon) {
	hasFailure := func(r presence.Roster) bool {
		return slices.ContainsFunc(r.Peers, func(p presence.Peer) bool { return p.Reach.Broken() })
	}
	if !self.Reach.Broken() && !slices.ContainsFunc(rosters, hasFailure) {
		return nil
	}
	paths := map[uint32][]presence.Path{}
	add := func(p presence.Peer) {
		if paths[p.Instance] == nil {
			paths[p.Instance] = make([]presence.Path, servers)
			daemons = append(daemons, daemon{name: p.Name, instance: p.Instance, failsOver: p.Flags.Has(presence.AutoFailover),
				paths: paths[p.Instance], sameRelease: p.Version == self.Version && p.Reach != ""})
		}
		for i := 0; i < servers && !p.OtherList; i++ {
			paths[p.Instance][i] |= p.Reach.To(i)
		}
	}
	add(presence.Peer{Announcement: self})
	for _, r := range rosters {
		for _, p := range r.Peers {
			add(p)
		}
	}
	slices.SortStableFunc(daemons, func(a, b daemon) int { return cmp.Compare(a.name, b.name) })
	return daemons
}

// annotate tells each server which others it could not replicate from.
func (r *reach) annotate(servers []topology.Server) {
	for _, d := range r.daemons {
		for from := range servers {
			for to, path := range d.paths {
				if from != to && d.paths[from].Has(presence.SameHost) && path.Has(presence.ReplicaFails) {
					servers[from].CannotReach = append(servers[from].CannotReach, servers[to].Name)
				}
			}
		}
	}
}
