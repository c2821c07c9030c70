package recovery

import (
	"encoding/json"
	"fmt"
	"slices"

	"github.com/lockstep-ha/lockstep/internal/base/acks"
	"github.com/lockstep-ha/lockstep/internal/base/attach"
	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/internal/base/statetable"
	"github.com/lockstep-ha/lockstep/topology"
)

// writer is the name under which the rows are written.
const writer = "lockstepctl"

// endedRows describe the former primary and its operations. Every release reads null as the empty value of a row.
var endedRows = []string{
	statetable.PauseName, statetable.MoveName, statetable.HandoffName, statetable.EpochName,
	statetable.OverdueName, statetable.RelocatedName, statetable.StandbyName,
}

// stored makes a row that outranks those of all earlier terms. A later step gives a higher step number.
func stored[T any](p *Plan, name string, step uint64, value T) statetable.Row {
	text, err := json.Marshal(value)
	if err != nil {
		panic(err) // it has only strings, numbers and booleans
	}
	return statetable.Row{Name: name, Value: string(text), Version: p.list.Version + step, Writer: writer}
}

// beginTerm decides what the state table says when the new term begins. Marks about the data of other servers stay.
func (p *planner) beginTerm() {
	plan, v := &p.Plan, p.sight
	last := row[statetable.Primary](v, statetable.PrimaryName)
	// The row is only as recent as the last change of the primary.
	p.tls, p.verification = attach.UsesTLS(v.probes(), last.TLS), attach.ObserveVerification(v.probes(), last.Verification)
	p.checks = attach.Checks(last.Checks).Observe(v.probes())
	if p.semiSync = row[statetable.SemiSync](v, statetable.SemiSyncName).Wanted(); !p.semiSync.PrimaryOn {
		p.semiSync = p.target.SemiSync
	}
	p.enlist()
	p.rows = append(plan.semiSyncRow(0, p.acknowledgers(v, false)),
		stored(plan, statetable.ClosedName, 0, statetable.Closed{Recovering: p.Server, WasWritable: p.target.Writable()}),
		stored(plan, statetable.PrimaryName, 0, statetable.Primary{
			Server: p.Server, TLS: p.tls, Verification: p.verification, Checks: p.checks,
		}),
		stored(plan, statetable.IntentName, 0, statetable.Events{Pending: p.Server}), // a monitor enables the scheduled events
		plan.stopsRow(0, v),
		stored(plan, statetable.SuspectsName, 0, p.suspects()))
	ended := append(slices.Clone(endedRows), statetable.RebuildPrefix+p.Server, statetable.OverridePrefix+p.Server)
	for i := range v {
		ended = append(ended, statetable.DeposedPrefix+v[i].Name)
	}
	for _, name := range ended {
		p.rows = append(p.rows, stored(plan, name, 0, json.RawMessage("null")))
	}
}

// enlist chooses acknowledgers under cross_site_semi_sync, with which neighbors and restarted replicas do not acknowledge.
func (p *planner) enlist() {
	policy := p.cluster.Policy
	if !policy.CrossSiteSemiSync || policy.LeaveSemiSync || !p.semiSync.PrimaryOn {
		return
	}
	var servers []topology.Server
	var complete, partial []acks.Candidate
	for i, s := range p.sight.servers(append([]string{p.Server}, p.Replicas...)) {
		member, _ := p.list.Find(s.Name)
		servers = append(servers, s.Server)
		servers[i].Site = member.Site
		c := acks.Candidate{Index: i, Acknowledges: s.SemiSync.ReplicaOn, Fixed: !s.SemiSync.Known,
			Reserve: acks.Partial(&p.target.Server, &s.Server)}
		switch {
		case i == 0:
		case c.Reserve:
			partial = append(partial, c)
		default:
			complete = append(complete, c)
		}
	}
	need := max(p.semiSync.Acknowledgements(), 1)
	for _, i := range policy.Acknowledgers(servers).Choose(servers, 0, need, append(complete, partial...)).Enlist {
		p.enlisted = append(p.enlisted, servers[i].Name)
	}
}

// suspects names the servers that may later have other transactions than the new primary under the same GTIDs. That
// takes a new primary which has forgotten transactions of its own, in a restore or a crash.
func (p *planner) suspects() []string {
	names := slices.DeleteFunc(row[[]string](p.sight, statetable.SuspectsName), func(name string) bool { return name == p.Server })
	mayHaveForgotten := p.closed().Restored != "" || len(p.target.Replication) == 0 && !p.target.Writable()
	for _, name := range p.Diverged {
		if !slices.Contains(p.unattached, name) {
			names = append(names, name)
		}
	}
	if mayHaveForgotten {
		names = append(names, p.Silent...)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// acknowledgers names the replicas that are set to acknowledge commits; with connected, only those that replicate now.
func (p *Plan) acknowledgers(v Sight, connected bool) []string {
	return slices.DeleteFunc(slices.Clone(p.Replicas), func(name string) bool {
		s := v.server(name)
		on := s.SemiSync.ReplicaOn || !connected && slices.Contains(p.enlisted, name)
		return !s.Up() || !on || connected && !p.follows(v, s)
	})
}

func (p *Plan) follows(v Sight, s *Server) bool {
	return slices.ContainsFunc(s.Replication, func(link topology.Replication) bool {
		runs := link.Running() || link.IO == "Yes" && slices.Contains(p.receiveOnly, s.Name)
		return runs && v.source(s, link) == p.Server
	})
}

// waits reports whether commits are to wait for these acknowledgers.
func (p *Plan) waits(acknowledgers []string) bool {
	return p.semiSync.PrimaryOn && len(acknowledgers) >= max(p.semiSync.Acknowledgements(), 1)
}

// semiSyncRow keeps the monitors from restoring the settings of the former primary, which would block every commit.
// They do so once there are enough replicas again.
func (p *Plan) semiSyncRow(step uint64, acknowledgers []string) []statetable.Row {
	if p.cluster.Policy.LeaveSemiSync {
		return nil
	}
	record := statetable.SemiSyncOf(p.Server, p.semiSync)
	record.On = p.waits(acknowledgers)
	record.Suspended = p.semiSync.PrimaryOn && !record.On
	return []statetable.Row{stored(p, statetable.SemiSyncName, step, record)}
}

// serviceRow is the record by which a monitor notices a restore. The recovery has outdated the last one, and the next
// backup may be taken before any monitor has written another.
func (p *Plan) serviceRow(v Sight) statetable.Row {
	record := evidence.Service{Primary: p.Server, Traces: map[string]evidence.Trace{}}
	versions := map[string]uint64{}
	for _, s := range p.kept(v) {
		if !slices.Contains(p.Maintenance, s.Name) {
			record.Traces[s.Name] = evidence.TraceOf(&s.Server, statetable.StampedMember(s.Stamp) == s.Name)
		}
		for name, r := range s.Rows {
			versions[name] = max(versions[name], r.Version)
		}
	}
	for name, version := range versions {
		if statetable.CountsOperations(name) {
			record.Operations += version
		}
	}
	return stored(p, statetable.ServiceName, 1, record)
}

func (p *Plan) durability(acknowledgers []string) string {
	settings := p.semiSync
	switch {
	case p.cluster.Policy.LeaveSemiSync:
		return "semi-sync is left as it is (move_semi_sync = false)"
	case !p.waits(acknowledgers) && len(p.Replicas) == 0:
		return "semi-sync is off, and every commit exists only on " + p.Server
	case !p.waits(acknowledgers):
		return "semi-sync is off, so a failure of " + p.Server + " can lose the last commits"
	case settings.Weakness() != "":
		return "semi-sync is on, but " + settings.Weakness()
	case len(acknowledgers) == settings.Acknowledgements():
		return fmt.Sprintf("semi-sync is lossless, and commits wait if %s fails", acknowledgers[0])
	}
	return "semi-sync is lossless"
}
