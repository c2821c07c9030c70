package checks

import (
	"cmp"
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// change is a set of events that can make a fact about a server false.
type change uint8

const (
	// restarted means that another process answers. The first answer of a server counts too.
	restarted change = 1 << iota
	// rewound means that its GTIDs have gone backwards, so that they can come to name other transactions.
	rewound
	// restored means that its rebuild or flashback has ended.
	restored
	// resumed means that it answers after a gap in the probes, which may hide another event.
	resumed
	// newPrimary happens to every server, and demoted to the former primary.
	newPrimary
	demoted
	// replaced means that it has left the server list, or that its name now stands for another address.
	replaced
)

// changes finds those events in the probes, so that every monitor sees them, whoever has caused them.
type changes struct {
	servers []lastProbe
	primary string
}

// lastProbe is the last answer of a server.
type lastProbe struct {
	name, address, instance string
	// boot is from the first answer of the run, so that restarts in quick succession add up to a visible one.
	boot       evidence.Boot
	logged     gtid.State
	applied    gtid.Position
	rebuilding bool
	doneAt     time.Duration
	// missed is true if a probe has failed since.
	missed bool
}

// observe calls changed for each server to which something has happened. Probes that are more than maxPause apart have a gap.
func (c *changes) observe(in *Input, maxPause time.Duration, changed func(*topology.Server, change)) {
	c.servers = slices.DeleteFunc(c.servers, func(last lastProbe) bool {
		i := snapshot.Index(in.Servers, last.name)
		gone := i < 0 || in.Servers[i].Address != last.address
		if gone {
			changed(&topology.Server{Settings: topology.Settings{Name: last.name}}, replaced)
		}
		return gone
	})
	former := c.primary
	c.primary = cmp.Or(in.Primary, in.Recorded, former)
	for i := range in.Servers {
		s := &in.Servers[i]
		found := c.lastOf(s).advance(s, maxPause)
		if former != "" && former != c.primary {
			if found |= newPrimary; s.Name == former {
				found |= demoted
			}
		}
		if found != 0 {
			changed(s, found)
		}
	}
}

func (c *changes) lastOf(s *topology.Server) *lastProbe {
	i := slices.IndexFunc(c.servers, func(last lastProbe) bool { return last.name == s.Name })
	if i < 0 {
		i, c.servers = len(c.servers), append(c.servers, lastProbe{name: s.Name, address: s.Address})
	}
	return &c.servers[i]
}

// advance takes in a probe. One that has failed shows no event: a failover needs the facts about a dead primary.
func (p *lastProbe) advance(s *topology.Server, maxPause time.Duration) (found change) {
	if !s.Up() {
		p.missed = true
		return 0
	}
	if p.boot.Known() && (p.missed || s.DoneAt-p.doneAt > maxPause) {
		found |= resumed
	}
	if boot := evidence.BootOf(s); !p.boot.Known() || boot.RestartedSince(p.boot) || s.Instance != p.instance {
		found |= restarted
		p.boot, p.instance = boot, s.Instance
	}
	if p.isAheadOf(s) {
		found |= rewound
	}
	if p.rebuilding && s.Rebuilding == "" {
		found |= restored
	}
	p.logged, p.applied, p.rebuilding, p.doneAt, p.missed = s.BinlogState, s.SlavePos, s.Rebuilding != "", s.DoneAt, false
	return found
}

// isAheadOf reports whether a server has lost GTIDs. MariaDB resets what it has logged and what it has applied separately.
func (p *lastProbe) isAheadOf(s *topology.Server) bool {
	for was := range p.applied.All() {
		// Without gtid_strict_mode, the next transaction of another writer can have a lower number.
		if now, kept := s.SlavePos.Get(was.Domain); !kept || now.Server == was.Server && now.Seq < was.Seq {
			return true
		}
	}
	if p.logged.Equal(s.BinlogState) {
		return false
	}
	relation := gtid.CompareStates(p.logged, s.BinlogState)
	return relation == gtid.Ahead || relation == gtid.Diverged
}
