package planning

import (
	"net"
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/topology"
)

// An IO thread looks up its source's name when it reconnects, and with semi-sync on MariaDB once more when it stops. No
// statement interrupts that, and a rollback would only begin further lookups, so a failover waits for them. So does a
// switchover that cannot turn back.

// lookupLimit covers both lookups with glibc's defaults: three name servers, two attempts of 5 s, with and without a search domain.
const lookupLimit = 2 * time.Minute

// mayLookUp reports whether the IO thread of a channel may be waiting for a name server.
func mayLookUp(link *topology.Replication) bool {
	return link != nil && link.IO != "No" && net.ParseIP(link.Host) == nil
}

// outwaitsLookup reports whether a wait continues beyond its limit. A lock or a full disk is a likelier cause than a
// lookup, and the next plan deals with it.
func (w wait) outwaitsLookup(x *execution) bool {
	if x.s.Now()-x.lane.attempt.began > x.step.limit()+lookupLimit {
		return false
	}
	return slices.ContainsFunc(w.nudges, func(n nudge) bool {
		s, _ := x.c.server(n.Server)
		undecided := !n.tookEffect(x.c) || s.SentAt < x.lane.sent
		return n.awaitsLookup && undecided && s.Up() && !occupied(&s) && !s.NoSpace
	})
}
