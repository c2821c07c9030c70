package planning

import (
	"fmt"
	"slices"

	"github.com/lockstep-ha/lockstep/internal/base/acks"
	"github.com/lockstep-ha/lockstep/internal/base/report"
	"github.com/lockstep-ha/lockstep/topology"
)

// A server that has lastingly refused to replicate will probably refuse the successor too. That is a prediction: it withdraws
// readiness, makes a failover enlist other replicas, and lets no_acknowledger = "async" apply. It never ranks a successor lower
// or refuses a failover, because the alternative could be the very server that cannot replicate.

// whyRefuses says why server i cannot start to replicate; "" if nothing is known against that.
func (pl planner) whyRefuses(i int) string {
	s := &pl.c.Servers[i]
	if slices.ContainsFunc(pl.c.Graph.Sources(i), func(source int) bool { return pl.c.linkFrom(i, source).RelayLogUnopened }) {
		return s.Name + " cannot open its relay log"
	}
	if k := slices.IndexFunc(s.Faults, func(f topology.Fault) bool { return f.Code == report.CodeRejoinFailed }); k >= 0 {
		return s.Faults[k].Text
	}
	return ""
}

func (pl planner) refusesToFollow(i int) bool { return pl.whyRefuses(i) != "" }

// acknowledgers finds enough servers that will follow server to and acknowledge its commits. It relies on a server that
// refuses only as the last resort.
func (pl planner) acknowledgers(to int) acknowledgers {
	all := pl.candidatesFor(to)
	refuses := func(c acks.Candidate) bool { return pl.refusesToFollow(c.Index) }
	willing := pl.chooseAcknowledgers(to, slices.DeleteFunc(slices.Clone(all), refuses))
	k := slices.IndexFunc(all, refuses)
	if k < 0 || willing.shortage.Code == "" {
		return willing
	}
	a := pl.chooseAcknowledgers(to, all)
	a.refusing = willing.missing - a.missing
	if i := all[k].Index; a.shortage.Code == "" {
		a.expectedShortage = topology.Fault{Code: codeNoAcknowledger, Remedy: "repair " + pl.c.Servers[i].Name + ", or add a replica",
			Text: fmt.Sprintf("commits on %s would hang if it were promoted, because %s", pl.c.Servers[to].Name, pl.whyRefuses(i))}
	}
	return a
}
