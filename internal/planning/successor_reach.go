package planning

import (
	"cmp"
	"slices"

	"github.com/lockstep-ha/lockstep/internal/base/report"
	"github.com/lockstep-ha/lockstep/internal/util/human"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

// Server.CannotReach is a prediction, and can be wrong. It therefore decides only between servers that could both be
// promoted, and is never the reason for a catch-up or a refused failover.

// lacksPath reports whether server i would need a new connection to a source, and is known not to get one.
func (pl planner) lacksPath(i, source int) bool {
	if link := pl.c.linkFrom(i, source); link != nil && link.IO != "No" {
		return link.IO == "Connecting"
	}
	return slices.Contains(pl.c.Servers[i].CannotReach, pl.c.Servers[source].Name)
}

// outOfReach says that the commits of server to would hang, because replicas that they need cannot connect to it.
func (pl planner) outOfReach(to int) topology.Fault {
	c, settings := pl.c, pl.semiSyncAfter(to)
	if !settings.Blocks() || !slices.ContainsFunc(c.Servers, func(s topology.Server) bool { return s.CannotReach != nil }) {
		return topology.Fault{}
	}
	var cut []string
	chosen, left := pl.acknowledgers(to).chosen, 0
	for _, x := range pl.candidatesFor(to) {
		s := &c.Servers[x.Index]
		acknowledges := slices.Contains(chosen, x.Index) || x.Acknowledges && !pl.rule().Bars(&c.Servers[to], s)
		switch {
		case !acknowledges || pl.refusesToFollow(x.Index):
		case pl.lacksPath(x.Index, to):
			cut = append(cut, s.Name)
		case x.Index != c.Primary: // a switchover does not rely on the old primary
			left++
		}
	}
	if cut == nil || left >= settings.Acknowledgements() {
		return topology.Fault{}
	}
	return noPath("commits on "+c.Servers[to].Name+" would hang if it were promoted", human.List(cut, "and"), c.Servers[to].Name)
}

// strandedWarning says which daemons lose the primary by a switchover to a server; "" for none. It is no refusal, because
// a primary that is about to stop would leave all of them without one.
func strandedWarning(to *topology.Server) string {
	for _, f := range to.Faults {
		if f.Code == report.CodeNoPath {
			return also(f.Text, f.Remedy)
		}
	}
	return ""
}

// brokenTLS says that server i offers no TLS, or names an expired certificate, if replicas may need that to connect to it.
func (pl planner) brokenTLS(i int) topology.Fault {
	for _, f := range pl.c.Servers[i].Faults {
		if (f.Code == report.CodeCertificateExpiry || f.Code == report.CodeTLSNotOffered) && pl.c.TLS {
			return f
		}
	}
	return topology.Fault{}
}

// donorOutOfReach says that a successor could not fetch the transactions that it must have.
func (pl planner) donorOutOfReach(s succession) topology.Fault {
	if s.optional || !pl.lacksPath(s.to, s.donor) {
		return topology.Fault{}
	}
	to := pl.c.Servers[s.to].Name
	return noPath(to+" could not catch up in a failover", to, pl.c.Servers[s.donor].Name)
}

func noPath(consequence, from, to string) topology.Fault {
	return topology.Fault{Code: report.CodeNoPath, Text: consequence + ", because " + from + " cannot connect to " + to,
		Remedy: "repair the network or the certificate files between their hosts; if a switchover has found this, " +
			"the warning stays for ten minutes, or until you repeat the switchover"}
}

// withinReach replaces a successor that is out of reach with the best other one that is of no worse grade and that fits.
func (sel selector) withinReach(s succession, candidates []candidate, fits func(i int) bool) succession {
	if s.to < 0 {
		return s
	}
	obstacle := sel.outOfReach
	if obstacle(s.to).Code == "" {
		obstacle = func(i int) topology.Fault { return cmp.Or(sel.outOfReach(i), sel.brokenTLS(i)) }
	}
	fault := obstacle(s.to)
	if fault.Code == "" {
		return s
	}
	others, worst := slices.Clone(candidates), candidates[s.to].grade
	for i, o := range others {
		if o.grade > worst || o.relay >= 0 || obstacle(i).Code != "" || !fits(i) {
			others[i].grade = ineligible
		}
	}
	best := sel.rank(others, worst).Best
	if i := sel.c.Index(best); i >= 0 {
		return succession{to: i, donor: i, reason: best + " ranks first: " + fault.Text}
	}
	return s
}

// reachableSuccessor is withinReach for a failover. The other server must have received as much, be ready about as soon, and
// pass every check of a server that an operator names without force.
func (f *failoverPlanner) reachableSuccessor(s succession, candidates []candidate) succession {
	if f.r.To != "" {
		return s
	}
	sel := selector{f.pl}
	return sel.withinReach(s, candidates, func(i int) bool {
		applies := f.pl.p.RelayLog == operation.RelayLogWait && sel.nearlyLevel(i, s.donor) && !occupied(&f.c.Servers[i])
		if sel.facts().Behind(i, s.donor) || f.c.backlog(i) > 0 && !applies {
			return false
		}
		_, err := newFailover(f.pl, Request{To: f.c.Servers[i].Name, Automatic: f.r.Automatic}, &checks{kind: operation.Failover}).plan()
		return err == nil
	})
}

// reachableTarget is withinReach for a switchover, whose target only has to be close.
func (sel selector) reachableTarget(to int, reason string, candidates []candidate) (int, string) {
	s := sel.withinReach(succession{to: to, reason: reason}, candidates, func(i int) bool {
		return sel.facts().Connected(i) && sel.nearlyLevel(i, to) && !occupied(&sel.c.Servers[i])
	})
	return s.to, s.reason
}
