package watch

import (
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/internal/base/report"
	"github.com/lockstep-ha/lockstep/internal/presence"
	"github.com/lockstep-ha/lockstep/internal/util/human"
	"github.com/lockstep-ha/lockstep/locks"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/monitor/internal/view"
	"github.com/lockstep-ha/lockstep/monitor/readiness"
	"github.com/lockstep-ha/lockstep/topology"
)

// mostPaths is how many broken paths one message names.
const mostPaths = 3

// brokenPaths collects the paths for one message.
type brokenPaths struct{ texts, remedies []string }

func (b *brokenPaths) add(d daemon, servers []topology.Server, to int) {
	who, s := "the monitor "+d.name, &servers[to]
	if hosted := d.hosted(servers); hosted != nil {
		who += " on the host of " + human.List(hosted, "and")
	}
	text := who + " cannot connect to " + s.Name
	remedy := "let every daemon and server reach the database port of every server. On that host, lockstepctl check shows the error"
	switch path := d.paths[to]; {
	case path.Has(presence.BadCertificate | presence.ReplicaFails):
		text = who + " cannot verify the certificate of " + s.Name + " as a replica would"
		remedy = "correct the file replication_tls_ca on that host, or the certificate and its host names; see docs/operate/certificates.md"
	case path.Has(presence.BadCertificate):
		text += " over TLS"
		remedy = "correct the file tls_ca on that host, or the certificate; lockstepctl check there shows the error"
	}
	if b.texts = append(b.texts, text); !slices.Contains(b.remedies, remedy) {
		b.remedies = append(b.remedies, remedy)
	}
}

func (b *brokenPaths) text() string {
	if more := len(b.texts) - mostPaths; more > 0 {
		return fmt.Sprintf("%s (and %d more)", strings.Join(b.texts[:mostPaths], "; "), more)
	}
	return strings.Join(b.texts, "; ")
}

func (b *brokenPaths) remedy() string { return strings.Join(b.remedies, "; ") }

// hosted names the servers on a daemon's host.
func (d daemon) hosted(servers []topology.Server) (names []string) {
	for i, path := range d.paths {
		if path.Has(presence.SameHost) {
			names = append(names, servers[i].Name)
		}
	}
	return names
}

// addBrokenPaths adds a fault for each server that a database host cannot reach. The path from any other host gets a note:
// the cluster does not depend on it, and that daemon warns by itself.
func addBrokenPaths(v *view.View, daemons []daemon, servers []topology.Server) {
	for to := range servers {
		var fault, note brokenPaths
		for _, d := range daemons {
			switch {
			case !d.paths[to].Broken():
			case d.hosted(servers) != nil:
				fault.add(d, servers, to)
			default:
				note.add(d, servers, to)
			}
		}
		if fault.texts != nil {
			v.Faults = append(v.Faults,
				view.FaultView{Code: report.CodeNoPath, Server: servers[to].Name, Text: fault.text(), Remedy: fault.remedy()})
		}
		if note.texts != nil {
			v.Notes = append(v.Notes, note.text())
		}
	}
}

// strandedPorts says which daemons would have no primary if server to were promoted; the zero value for none.
func strandedPorts(daemons []daemon, servers []topology.Server, to int) topology.Fault {
	var cut brokenPaths
	for _, d := range daemons {
		if d.paths[to].Has(presence.MonitorFails) {
			cut.add(d, servers, to)
		}
	}
	if cut.texts == nil {
		return topology.Fault{}
	}
	return topology.Fault{Code: report.CodeNoPath, Remedy: cut.remedy(),
		Text: cut.text() + ", so applications cannot write through the ports there while " + servers[to].Name + " is the primary"}
}

// TakeoverBlockers reports broken paths that leave no daemon with a majority once the primary's host is lost.
func (b *Builder) TakeoverBlockers(s *snapshot.Snapshot, primary int) []readiness.Blocker {
	daemons := b.reach.daemons
	if daemons == nil || primary < 0 {
		return nil
	}
	name, all := s.Servers[primary].Name, Voters(s.Servers, s.Rows)
	suffice := func(reached []election.Server) bool {
		t := election.TallyWithout(s.Election.Tally.Mode, reached, name)
		return t.Free >= t.Needed
	}
	var causes brokenPaths
	for _, d := range daemons {
		if !d.failsOver || d.paths[primary].Has(presence.SameHost) {
			continue
		}
		reached := slices.Clone(all)
		for i, path := range d.paths {
			if i != primary && path.Has(presence.MonitorFails) {
				reached[i].Row = locks.Row{}
				causes.add(d, s.Servers, i)
			}
		}
		if suffice(reached) {
			return nil
		}
	}
	if causes.texts == nil || !suffice(all) { // the paths are not the cause
		return nil
	}
	return []readiness.Blocker{{Code: report.CodeNoPath, Remedy: causes.remedy(),
		Text: "without the host of " + name + " no monitor could hold a majority: " + causes.text()}}
}
