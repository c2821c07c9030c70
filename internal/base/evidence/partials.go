package evidence

import (
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// Partials is the stored list of the stopped MariaDB replicas whose relay logs hold nothing unapplied but a part of a transaction.
// A part is never acknowledged, so a failover loses nothing by discarding such a log. Without this record, the empty relay log
// would look like a loss of acknowledged commits. If the failover is rolled back, the IO thread runs again: a monitor that starts
// only then cannot rule out that the replica has connected, and refuses with relay_log_lost.
type Partials struct {
	Primary string `json:"primary,omitempty"`
	// Applied is the GTID position of each replica.
	Applied map[string]string `json:"applied,omitempty"`
	// At is when the list was stored.
	At time.Duration `json:"-"`
}

// vouchedFor reports whether the record is about the present state of a replica.
func (s *entry) vouchedFor(p Partials, primary string, sv *topology.Server) bool {
	applied, listed := p.Applied[sv.Name]
	unchanged := applied == sv.SlavePos.String() && s.connectedAt <= p.At+recordError && BootOf(sv).RanAtRecord(p.At)
	return listed && p.Primary == primary && unchanged
}

// excusePartial ends the gap that a failover's own step has opened. A secondary may read the record long after that step.
func (s *entry) excusePartial(in Tick, sv *topology.Server, link *topology.Replication) {
	if link != nil && link.IO == "Yes" {
		s.connectedAt = sv.SentAt
	}
	empty := link != nil && link.RelayLogEmpty
	if watched := s.link != nil && s.away == nil; watched {
		s.stillEmpty = empty && (s.stillEmpty || !s.link.RelayLogEmpty)
	} else {
		s.stillEmpty = empty && link.IO == "No" // otherwise it may have connected, and discarded another relay log
	}
	if s.stillEmpty && s.vouchedFor(in.Partials, in.Servers[in.Primary].Name, sv) {
		s.lost, s.upTo = Bounded, gtid.Position{}
	}
}

// Outdated reports whether a record has to end, because a replica may acknowledge again. That the primary serves is no reason:
// the next monitor tries to rejoin the replicas before it finds the primary cut off, and that discards their parts too.
func (l *Ledger) Outdated(p Partials, servers []topology.Server) bool {
	return slices.ContainsFunc(servers, func(sv topology.Server) bool {
		_, listed := p.Applied[sv.Name]
		s := l.servers[sv.Name]
		return listed && (s == nil || s.away != nil || s.link == nil || s.link.IO == "Yes" || !s.vouchedFor(p, l.primary, &sv))
	})
}

// Partials returns the record that follows a stored one, and whether it says something new.
func (l *Ledger) Partials(servers []topology.Server, stored Partials) (Partials, bool) {
	next, news := Partials{Primary: l.primary, Applied: map[string]string{}}, false
	for i := range servers {
		s := l.servers[servers[i].Name]
		if s == nil || s.link == nil || s.away != nil || s.last.Flavor != topology.MariaDB || s.gap().open() {
			continue
		}
		vouched := s.vouchedFor(stored, l.primary, &s.last)
		if s.link.IO == "No" && s.link.UsesGTID && s.last.HasPart() || s.stillEmpty && vouched {
			next.Applied[s.last.Name], news = s.last.SlavePos.String(), news || !vouched
		}
	}
	return next, news
}
