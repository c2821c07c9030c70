package planning

import (
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

// Revocation is what a monitor knows, beyond a probe, about fencing the primary by taking its replicas
// away. The package comment has the argument.
type Revocation struct {
	// AcknowledgersKnown is set if all semi-sync clients of the primary were configured replicas at the last count.
	AcknowledgersKnown bool
	// ForeignMonitors is set if another program, such as MaxScale, may be among the monitors.
	ForeignMonitors bool
	// StartsWritable is set if the primary's my.cnf is known to lack read_only.
	StartsWritable bool
	// StorageFailed is set if a full disk, stalled storage or the loss of all replicas has kept the primary from committing
	// for SilentPrimaryDelay.
	StorageFailed bool
}

// stopPatience is how long the STOP statements are awaited. The intent is stored while they run.
const stopPatience = 30 * time.Millisecond

// unrevocable says why taking the replicas away might not keep the primary from confirming commits, "" if it does.
func (s Sight) unrevocable() string {
	p := &s.Servers[s.Primary]
	switch weak := p.SemiSync.Weakness(); {
	case weak != "":
		return "on " + p.Name + " " + weak
	case s.Mode == election.None:
		return "quorum is none"
	case s.Revocation.ForeignMonitors:
		return "another program, such as MaxScale, may be monitoring the cluster"
	case s.Revocation.StartsWritable:
		return p.Name + " did not start with read_only=1 from its my.cnf, or a persisted value overrides it"
	case s.Now-p.SeenAt > s.Timing.TakeoverAfter()+s.Timing.WaitTimeout:
		return "this monitor has not seen the settings of " + p.Name + " recently"
	}
	for i := range s.Servers {
		if r := &s.Servers[i]; i != s.Primary && r.SameAs == "" && (!r.Up() || !r.ReplicationKnown) {
			return r.Name + " cannot be queried, and might acknowledge commits"
		}
	}
	if !s.Revocation.AcknowledgersKnown {
		return "not all semi-sync clients of " + p.Name + " are known"
	}
	return ""
}

// revocation says from when on SilentPrimaryDelay applies to a failed primary (zero for never), and whether it does now.
// note ends the verdict's reason if something prevents it.
func (d *Detector) revocation(s Sight) (at time.Duration, now bool, note string) {
	delay, evidence := s.Policy.SilentPrimaryDelay, s.Servers[s.Primary].Evidence
	cannotCommit := evidence == topology.WriteFailed && s.Revocation.StorageFailed
	if delay <= 0 || evidence.Reachable() && !cannotCommit {
		return 0, false, ""
	}
	if why := s.unrevocable(); why != "" {
		return 0, false, "; silent_primary_delay does not apply: " + why
	}
	if cannotCommit { // it still sends heartbeats
		return d.downSince, true, ""
	}
	heard, observed := max(d.downSince, s.Servers[s.Primary].PingedAt), s.Now
	for _, i := range s.Graph.Replicas(s.Primary, false) {
		heard, observed = max(heard, d.sources[s.Servers[i].Name].at), min(observed, s.Servers[i].SentAt)
	}
	return heard + delay, observed >= heard+delay, ""
}

// cannotRevoke says why the replicas cannot all be moved to a successor before it is promoted, "" if they can.
func (pl planner) cannotRevoke(s succession) string {
	c := pl.c
	if s.to != s.donor {
		return c.Servers[s.to].Name + " has to catch up from " + c.Servers[s.donor].Name
	}
	if pl.p.RelayLog == operation.RelayLogProceed {
		return "relay_log is proceed"
	}
	for _, i := range c.Graph.Replicas(c.Primary, false) {
		switch r := &c.Servers[i]; {
		case len(r.Replication) > 1:
			return r.Name + " has several replication channels"
		case r.Replication[0].SQL != "Yes":
			return "the SQL thread of " + r.Name + " is stopped"
		case i != s.to && occupied(r):
			return "a lock or a long statement keeps the SQL thread of " + r.Name + " from stopping"
		case i != s.to && c.applierMayWait(i) && r.SemiSync.Blocks() && !mayUnblockApplier(r):
			return r.Name + " is writable, and its SQL thread may be waiting for a semi-sync acknowledgement"
		case i != s.to && (!pl.willFollow(i, s.to) || pl.facts().Behind(s.to, i)):
			return r.Name + " cannot follow " + c.Servers[s.to].Name + " at once"
		}
	}
	return ""
}

func (k *checks) cannotRevoke(why string) error {
	k.refuse("cannot_revoke", "the failover starts when the primary's locks have expired", "silent_primary_delay does not apply: %s", why)
	return k.err()
}

// withoutPreference promotes the donor where the catch-up is optional.
func (s succession) withoutPreference(c Cluster) succession {
	if !s.optional {
		return s
	}
	return succession{to: s.donor, donor: s.donor, reason: c.Servers[s.donor].Name + " has received and applied the most"}
}

// revoked waits until no server can acknowledge to the primary of a planned cluster, and the moved ones have no channel to it.
func revoked(planned Cluster, moved []string) condition {
	primary := planned.Servers[planned.Primary].Name
	return func(c Cluster, since time.Duration) (bool, string) {
		for i := range c.Servers {
			s, link := &c.Servers[i], c.linkFrom(i, c.Index(primary))
			before, _ := planned.server(s.Name)
			switch {
			case s.Name == primary || s.SameAs != "":
			case !s.Up() || !s.ReplicationKnown || s.SentAt < since:
				return false, fmt.Sprintf("%s has not answered since (%s)", s.Name, s.Why())
			case !evidence.BootOf(s).Same(evidence.BootOf(&before)):
				return false, s.Name + " has restarted, and may have acknowledged commits since"
			case link == nil:
			case link.IO != "No":
				return false, s.Name + " still receives from " + primary
			case slices.Contains(moved, s.Name) || planned.linkFrom(planned.Index(s.Name), planned.Primary) == nil:
				return false, s.Name + " is set to replicate from " + primary
			}
		}
		return true, ""
	}
}
