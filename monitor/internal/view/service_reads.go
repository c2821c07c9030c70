package view

import (
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/replica"
	"github.com/lockstep-ha/lockstep/topology"
)

// A monitor cannot tell dead replicas from a partition. A primary that it no longer publishes, or on which it has no read lease,
// may therefore have been replaced. That primary serves the read port for lag_limit, as a replica may be that far behind, and
// afterwards only while no other server can be confirming writes.

// latestPrimary is what a view remembers about the server that is or was last the primary.
type latestPrimary struct {
	// address is that of the published primary, or else of the only server that has acted as one since; "" for none.
	// A reload can rename a server.
	address string
	// currentUntil is the last instant at which its data is certainly current; zero for never. lagLimit is negative for none.
	currentUntil, lagLimit time.Duration
	// seenAt is the instant of View.TakenAt.
	seenAt time.Duration
}

// disputed stands for the latest primary once two servers have been seen in that role. It is no address.
const disputed = "?"

// TrackPrimary carries the latest primary from view to view. lagLimit is negative for none.
func TrackPrimary(v *View, previous *View, now, lagLimit time.Duration) {
	v.measureReadLease(now)
	l := previous.latest
	l.lagLimit, l.seenAt = lagLimit, now
	for i := range v.Servers {
		switch s := &v.Servers[i]; {
		case v.isPrimary(s):
			l.address, l.currentUntil = s.Address, v.currentUntil()
		case v.Primary != nil, s.Address == l.address, !s.actsAsPrimary() && !v.hasAcknowledger(s):
		case l.address == "":
			l.address = s.Address
		default:
			l.address = disputed
		}
	}
	v.latest = l
}

// currentUntil is the instant until which no successor of the primary confirms a write.
func (v *View) currentUntil() time.Duration {
	if end := v.facts.ReadLease; end != nil {
		return min(*end, v.facts.Deadline)
	}
	return v.facts.Deadline
}

func (v *View) readsOf(s *ServerView) replica.Reads {
	problems := replica.FromLabels(s.State).ForReaders(s.LastResort)
	r := replica.Reads{Closed: problems.Has(replica.Draining | replica.Offline | replica.Maintenance | replica.Rebuilding)}
	switch {
	case v.isPrimary(s):
		r.For, r.Primary = millis(v.ValidForMS), true
	case v.stranded(s):
		r.For, r.Primary = v.freshFor(s), true
	case problems.HealthyExcept(replica.Draining):
		r.For = v.freshFor(s)
		return r
	}
	if l := v.latest; l.address != "" && l.address == s.Address && l.lagLimit >= 0 && !v.othersClosed(s) {
		var left time.Duration
		if l.currentUntil > 0 {
			left = max(l.currentUntil+l.lagLimit-v.now, 0)
		}
		// A replica that has just been promoted keeps its readers, although its first read lease may take a moment.
		awaitsFirstLease := v.isPrimary(s) && millis(v.HeldMS) < l.lagLimit
		r.For, r.Outdated = min(r.For, left), left == 0 && !awaitsFirstLease
	}
	return r
}

// freshFor is how soon the last answer of a server is a lease old.
func (v *View) freshFor(s *ServerView) time.Duration {
	if s.ProbeAgeMS < 0 {
		return 0
	}
	return millis(max(v.Monitor.Timing.LeaseMS-s.ProbeAgeMS, 0))
}

// stranded reports whether s is a primary that is no longer published because its replicas are gone. The read port
// rejects no writes, so s must be unable to confirm any by itself.
func (v *View) stranded(s *ServerView) bool {
	if v.Primary != nil || v.Operations.Running != nil || s.Address != v.latest.address {
		return false
	}
	return s.actsAsPrimary() && s.Unfit == "" && s.SemiSync.Lossless && !v.hasAcknowledger(s)
}

// othersClosed reports whether every other server with data is read-only or refuses connections.
func (v *View) othersClosed(primary *ServerView) bool {
	return !slices.ContainsFunc(v.Servers, func(s ServerView) bool {
		readOnly := s.Evidence == topology.Answered.String() && s.ReadOnly != nil && *s.ReadOnly
		closed := readOnly || s.Evidence == topology.Refused.String() || slices.Contains(s.State, topology.LabelWitness)
		return s.Name != primary.Name && !closed
	})
}

func (v *View) hasAcknowledger(s *ServerView) bool { return v.acknowledgers(s.Name) > 0 }

// actsAsPrimary reports whether a server answers, is writable and follows no member.
func (s *ServerView) actsAsPrimary() bool {
	writable := s.ReadOnly != nil && !*s.ReadOnly
	unused := slices.Contains(s.State, topology.LabelMaintenance) || slices.Contains(s.State, topology.LabelWitness)
	return s.SemiSync != nil && writable && s.Source == "" && !unused
}
