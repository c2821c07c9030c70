package monitor

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/internal/util/human"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/monitor/internal/view"
	"github.com/lockstep-ha/lockstep/topology"
)

// tooFew is the fault of a monitor that reaches fewer servers than a majority takes.
func (p *parts) tooFew(s *snapshot.Snapshot) []FaultView {
	t := s.Election.Tally
	seesNone := t.Mode == election.MajorityOfRunning && t.Running+t.Full == 0
	if !seesNone && (t.Mode != election.MajorityOfAll || t.Running >= t.Needed) {
		return nil
	}
	var silent, running []string
	unresolved := false
	for i := range s.Servers {
		switch sv := &s.Servers[i]; {
		case sv.Votes == 0, s.Rows[i].Answered:
		case sv.Evidence == topology.NotAsked:
			return nil
		case sv.Evidence == topology.NameResolution:
			unresolved = true
		case sv.Evidence == topology.AccessDenied:
		case p.ReachedBy(sv.Name) != "":
			running = append(running, sv.Name)
		default:
			silent = append(silent, sv.Name)
		}
	}
	remedy := "let the monitor log in to the servers that deny it access"
	switch {
	case unresolved:
		remedy = view.UnresolvedRemedy + "; see docs/runbooks/majority-lost.md"
	case len(running) > 0: // a recovery would make a second primary
		remedy = "repair the network from this host to " + human.List(running, "and") + ", which another monitor reaches"
		if len(silent) > 0 {
			remedy += ", and check whether " + human.List(silent, "or") + " has stopped"
		}
	case len(silent) > 0:
		remedy = "start " + toStart(silent, p.lastPrimary(s), t.Needed-t.Running) + ", or repair the network. " + view.RecoverRemedy
	}
	return []FaultView{{Code: view.CodeTooFewServers, Remedy: remedy,
		Text: fmt.Sprintf("%d of %d votes can be reached from here, and a majority "+
			"needs %d: this monitor cannot publish a primary", t.Running, t.Total, t.Needed)}}
}

// lastPrimary is the server that is or was last the primary; "" if that is unknown.
func (p *parts) lastPrimary(s *snapshot.Snapshot) string {
	return cmp.Or(s.Primary.Current, p.Store.State().Primary)
}

// toStart names the silent servers that bring writes back. A majority is enough only beside a running primary: one that
// has stopped may have commits that the others lack, and after its restart it may wait for any of its replicas.
func toStart(silent []string, primary string, missingVotes int) string {
	switch i := slices.Index(silent, primary); {
	case i >= 0:
		return human.List(slices.Concat([]string{primary}, silent[:i], silent[i+1:]), "and")
	case primary == "":
		return human.List(silent, "and")
	}
	return enough(silent, missingVotes)
}

// enough says how many of some servers are needed.
func enough(servers []string, n int) string {
	switch {
	case n == 1:
		return human.List(servers, "or")
	case n < len(servers):
		return fmt.Sprintf("%d of %s", n, human.List(servers, "and"))
	}
	return human.List(servers, "and")
}
