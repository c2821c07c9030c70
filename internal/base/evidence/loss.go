package evidence

import (
	"slices"
	"strings"

	"github.com/lockstep-ha/lockstep/topology"
)

// LossStep names the last step in the record of a failover that has promoted a server. Its detail says whether a confirmed
// commit can have been lost. The name is stored in the history.
const LossStep = "check for data loss"

// UndoStep names the step of a flashback after which the transactions are only in the saved file.
const UndoStep = "undo transactions"

// The words with which a finding on data loss begins.
const (
	LossNone     = "none"
	LossPossible = "possible"
	LossUnknown  = "unknown"
)

// Loss describes the confirmed commits that a successor can lack although it has applied all that the replicas have received.
type Loss struct {
	// Unreplicated and Filtered are "" if there are no such commits.
	Unreplicated, Filtered string
}

// String is "" if nothing can be lost.
func (l Loss) String() string {
	if l.Unreplicated != "" && l.Filtered != "" {
		return l.Unreplicated + ", and " + l.Filtered
	}
	return l.Unreplicated + l.Filtered
}

// LossOf says what the replacement of a primary can lose, both for the forecast and for the record of a failover.
// exposed is true if the primary may have the only copy of a confirmed commit, whatever its settings are now.
func LossOf(servers []topology.Server, g topology.Graph, primary int, exposed bool) (l Loss) {
	p := &servers[primary]
	complete := func(i int) bool { return !servers[i].Omits(topology.LinkTo(servers, g, primary, i)) }
	rules := slices.Concat(p.Apply.Filters, p.Apply.Omissions)
	if len(rules) > 0 && slices.ContainsFunc(g.Replicas(primary, false), complete) {
		rules = nil
	}
	if p.Apply.BinlogFiltered {
		rules = append(rules, "the binary log filter of "+p.Name)
	}
	if len(rules) > 0 {
		l.Filtered = "what the replication filters leave out (" + strings.Join(rules, ", ") + ")"
	}
	weak := p.SemiSync.Weakness()
	if weak == "" && exposed {
		weak = "some may have been confirmed without an acknowledgement, as while semi-sync was off"
	}
	if weak != "" {
		l.Unreplicated = "commits that no replica has received (on " + p.Name + " " + weak + ")"
	}
	return l
}
