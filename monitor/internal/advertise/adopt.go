package advertise

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/topology"
)

// adopt replaces the choice of an unreachable primary by the server that another tool has promoted, once no monitor
// can still advertise the old one. A monitor that has not led looks at the topology afresh anyway: see chooseByTopology.
func (m *memory) adopt(s Input, c topology.Choice) (_ topology.Choice, adopted bool) {
	old := s.Index(c.Name)
	if old >= 0 && s.Servers[old].Up() {
		m.rivalled = hasRival(s.Servers, s.Graph, old)
	}
	if old < 0 || c.Name != m.current || !m.led || s.Moving || !unreachable(&s.Servers[old]) {
		return c, false
	}
	i := promotedByOthers(s, old)
	if i < 0 {
		return c, false
	}
	name := s.Servers[i].Name
	if defects := topology.Unfit(s.Servers, s.Graph, old, i); len(defects) > 0 {
		c.Reason += fmt.Sprintf("; %s is not adopted: %s; to accept that, run lockstepctl failover %[1]s --force", name, defects[0].Text)
		return c, false
	}
	if m.rivalled && !topology.HasAll(s.Servers, i, old) {
		c.Reason += fmt.Sprintf("; %s is not adopted: it was detached while %s still ran, and lacks its later transactions", name, c.Name)
		return c, false
	}
	locksGone := max(s.Servers[old].LockSentAt+s.Timing.StaleAfter(), s.Election.Since+s.Timing.TakeoverAfter())
	if wait := locksGone - s.Now; wait > 0 {
		c.Reason += fmt.Sprintf("; another tool has promoted %s, which is adopted in %v, when the locks on %s must be gone",
			name, wait.Round(time.Second), c.Name)
		return c, false
	}
	reason := fmt.Sprintf("another tool has promoted %s in place of %s, and all live replicas follow it", name, c.Name)
	return topology.Choice{Name: name, Usable: true, Reason: reason}, true
}

// keepCommits keeps a primary that an operator has set read-only against a successor that lacks some of its transactions.
func keepCommits(s Input, c topology.Choice) topology.Choice {
	old, successor := s.Index(s.StoppedByHand), s.Index(c.Name)
	if old < 0 || successor < 0 || old == successor || c.Name == s.Successor || topology.HasAll(s.Servers, successor, old) {
		return c
	}
	return topology.Choice{Name: s.StoppedByHand,
		Reason: fmt.Sprintf("the primary %s is read-only; %s is not adopted: it lacks transactions of %[1]s", s.StoppedByHand, c.Name)}
}

// awaitConfirmation keeps the recorded primary against a server that may be a copy for a trial. The record can lag behind a
// primary that has clients already.
func (m *memory) awaitConfirmation(s Input, c topology.Choice) topology.Choice {
	successor, recorded := s.Server(c.Name), s.Server(cmp.Or(s.Recorded, s.StoppedByHand))
	switch {
	case successor == nil, c.Name == m.advertised, c.Name == m.promoted:
		return c
	case successor.Unconfirmed && recorded != nil:
		return topology.Choice{Name: recorded.Name,
			Reason: fmt.Sprintf("%s is the recorded primary; %s is not adopted: no other member follows it", recorded.Name, c.Name)}
	case s.Unread && recorded == nil && c.Usable && leadsNobody(s, s.Index(c.Name)):
		return topology.Choice{Reason: "no other member follows " + c.Name + ", and the state table has not been read yet"}
	}
	return c
}

// leadsNobody reports whether server i has no running replica, while another server answers that could be the recorded primary.
func leadsNobody(s Input, i int) bool {
	for j := range s.Servers {
		if sv := &s.Servers[j]; j != i && sv.Up() && sv.SameAs == "" && !sv.Witness && !s.Graph.IsReplica(j) {
			return len(s.Graph.Replicas(i, true)) == 0
		}
	}
	return false
}

// unreachable excludes a server that runs and merely rejects the monitor.
func unreachable(sv *topology.Server) bool { return sv.Evidence.Down() && !sv.Evidence.Reachable() }

// promotedByOthers returns the only writable server if all live replicas have left the old primary for it, or -1.
// There must be at least one: a server that has merely restarted writable proves no promotion.
func promotedByOthers(s Input, old int) int {
	fresh := topology.ChoosePrimary(s.Servers, s.Graph, "")
	i := s.Index(fresh.Name)
	if !fresh.Usable || len(s.Graph.Follows(i)) > 0 || topology.FollowsOutside(s.Servers, s.Graph, i) != "" {
		return -1
	}
	followers := s.Graph.Below(i, true)
	for j := range s.Servers {
		sv, sources := &s.Servers[j], s.Graph.Sources(j)
		switch {
		case j == i, sv.SameAs != "", unreachable(sv):
		case !sv.Up(), !sv.ReplicationKnown, sv.ReadOnly != topology.Yes:
			return -1
		case slices.Contains(sources, old), len(sources) > 0 && !slices.Contains(followers, j):
			return -1
		}
	}
	if len(followers) == 0 || evidence.AheadBefore(s.Servers, s.previous, i) != "" {
		return -1
	}
	return i
}
