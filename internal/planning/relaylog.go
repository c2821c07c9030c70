package planning

import (
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/topology"
)

// This file answers what would be lost with a relay log, for the operations that delete one while no failover runs.

// hasBacklog reports whether a channel has received something that the server has not applied. Without GTIDs only the
// positions in the source's binary log show that.
func hasBacklog(s topology.Server, link topology.Replication) bool {
	return s.Unapplied(&link) > 0 || !link.UsesGTID && link.ReadAhead
}

// checkRelayLogs refuses to delete the relay logs of some channels of server i while they have what the primary lacks.
func (c Cluster) checkRelayLogs(k *checks, i int, links ...topology.Replication) {
	s, primary := c.Servers[i], c.Servers[c.Primary]
	for _, link := range links {
		if direct := c.linkFrom(i, c.Primary); direct != nil && direct.Name == link.Name {
			continue
		}
		if id := evidence.OnlyInRelayLog(s, link, primary); id != "" {
			k.doubt("relay_log", "let "+s.Name+" apply its relay log and save what you need (docs/runbooks/errant.md), or override",
				"%s has received %s from %s and has not applied it, and %s lacks it: it is deleted with the relay log",
				s.Name, id, link.Address(), primary.Name)
		}
	}
}

// backlogApplied holds when a new probe shows that a server has applied all that one of its channels has received.
func backlogApplied(server, channel string) condition {
	return func(c Cluster, since time.Duration) (bool, string) {
		s, _ := c.server(server)
		i := slices.IndexFunc(s.Replication, func(l topology.Replication) bool { return l.Name == channel })
		switch {
		case !resettable(s) || s.SentAt < since:
			return false, fmt.Sprintf("%s has not answered since (%s)", server, s.Why())
		case i < 0:
			return false, "somebody else has removed the replication channel of " + server
		}
		link := s.Replication[i]
		return !hasBacklog(s, link), fmt.Sprintf("%s has yet to apply its relay log (received %s, applied %s); SQL thread: %s %s",
			server, link.Received, s.CurrentPos, link.SQL, link.SQLError)
	}
}
