package prepare

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/lockstep-ha/lockstep/internal/base/attach"
	"github.com/lockstep-ha/lockstep/topology"
)

// resume plans what the recovery of a killed run would have done, and reports whether there is any such step. It needs no
// graph, because a MariaDB channel forgets the ID of its source when it is changed.
func (p *planner) resume() bool {
	for i := range p.facts {
		if s := &p.facts[i]; !s.Maintenance && s.Up() {
			p.resumeStop(s)
			p.removeTrialChannel(s)
		}
	}
	if p.resumes = len(p.Steps) > 0; p.resumes {
		p.Flavor = p.named(p.Steps[0].Server).Flavor
		p.note("An earlier run of prepare was interrupted. With --apply, prepare carries out these steps, and then plans and makes " +
			"the remaining changes.")
	}
	return p.resumes
}

// named returns nil for an unknown server.
func (p *planner) named(name string) *Facts {
	if i := slices.IndexFunc(p.facts, func(s Facts) bool { return s.Name == name }); i >= 0 {
		return &p.facts[i]
	}
	return nil
}

func (p *planner) resumeStop(s *Facts) {
	for i := range p.facts {
		holder := &p.facts[i]
		var r StopRecord
		if json.Unmarshal([]byte(holder.StopRecords[s.Name]), &r) != nil || !p.stillApplies(s, r) {
			continue
		}
		step, needed := resumeAppliers(s, r)
		if r.Source != "" {
			step, needed = p.resumeChannel(s, r)
		}
		if needed {
			step.Server, step.Purpose = s.Name, "start the replication that an interrupted run has stopped"
			step.Actions = slices.Concat([]Action{verifyOwnStop(r)}, step.Actions, []Action{p.forgetStop(holder, s.Name)})
			step.checks++
			p.Primary, p.Steps = holder.Name, append(p.Steps, step)
			return
		}
	}
}

// tlsOption keeps other text in the state table, which the monitor's account can write, out of an administrator's statement.
var tlsOption = regexp.MustCompile(`^(MASTER|SOURCE)_(SSL|TLS)\w*=([01]|'[^'\\]*')$`)

// stillApplies is false once an operator, a monitor or an error has stopped the server, or a server has another source.
func (p *planner) stillApplies(s *Facts, r StopRecord) bool {
	for name, sources := range r.Sources {
		if other := p.named(name); other == nil || other.Up() && !slices.Equal(sourcesOf(other), sources) {
			return false
		}
	}
	for i := 0; s.ReplicaStatus != nil && i < len(s.ReplicaStatus.Rows); i++ {
		if s.ReplicaStatus.Row(i).String("Until_Condition") != "None" { // such a thread stops without a statement
			return false
		}
	}
	failed := slices.ContainsFunc(s.Replication, func(link topology.Replication) bool { return link.SQLErrno != 0 })
	return !failed && s.StopCounts.onlyOwnSince(r.Before)
}

func verifyOwnStop(r StopRecord) Action {
	return Action{"-- verify that nobody else has stopped its replication", func(ctx context.Context, s *session) error {
		now, err := s.stopCounts(ctx)
		if err == nil && !now.onlyOwnSince(r.Before) {
			return errStopped
		}
		return err
	}}
}

func resumeAppliers(s *Facts, r StopRecord) (step Step, needed bool) {
	for _, link := range s.Replication {
		if link.SQL == "No" && slices.Contains(r.Appliers, link.Name) {
			step.restart = append(step.restart, restartApplier(s, link.Name))
		}
	}
	step.Actions = step.restart
	return step, len(step.restart) > 0
}

func (p *planner) resumeChannel(s *Facts, r StopRecord) (step Step, needed bool) {
	source := p.named(r.Source)
	if source == nil || len(s.Replication) != 1 {
		return step, false
	}
	link := &s.Replication[0]
	onTrial := r.FormerUser != "" && r.FormerUser != link.User
	if link.Running() && !onTrial {
		return step, false
	}
	c := channel{name: link.Name, replica: s, source: source, writable: r.Writable}
	for _, name := range r.StandIns {
		if other := p.named(name); other != nil && other.Up() && len(other.Replication) > 0 {
			c.standIns = append(c.standIns, other)
		}
	}
	if len(c.standIns) < len(r.StandIns) && attach.StartDiscards(&s.Server.Server, link) {
		return step, false // the relay log may be the only second copy now
	}
	step.Actions = append([]Action{c.verify()}, c.verifyRefetch()...)
	step.stops, step.checks = &c, len(step.Actions)
	if onTrial { // which the receiver forgets when it stops
		step.Actions = append(step.Actions, ownStop(s.dialect().StopReceiving(c.name)))
	}
	if len(r.FormerTLS) > 0 && !slices.ContainsFunc(r.FormerTLS, func(option string) bool { return !tlsOption.MatchString(option) }) {
		step.Actions = append(step.Actions, c.tryTLS(c.start(), r.FormerTLS))
	} else {
		step.Actions = append(step.Actions, c.start(), awaitReplication())
	}
	step.Actions = append(step.Actions, awaitReceiving()) // so that the next plan sees whether it acknowledges
	return step, true
}

// verifyRefetch is for a MariaDB replica that replaces its relay log when it starts. The step stopped both threads only
// because other servers had those transactions, and that has to hold still.
func (c channel) verifyRefetch() []Action {
	link := &c.replica.Replication[0]
	if !attach.StartDiscards(&c.replica.Server.Server, link) {
		return nil
	}
	resends := Action{"-- verify that " + c.source.Name + " has all transactions of its relay log", func(context.Context, *session) error {
		if only := link.Received.Without(c.source.BinlogState); !only.IsEmpty() {
			return fmt.Errorf("%s lacks %s, which starting the replica would discard; "+
				"see docs/runbooks/relay-log.md#applying-a-relay-log", c.source.Name, only)
		}
		return nil
	}}
	checks := []Action{resends, verifyBinlogKept(c.source)}
	for _, other := range c.standIns {
		checks = append(checks, on(other, awaitReceived(c.source, other.Replication[0].Name)))
	}
	return checks
}

// removeTrialChannel is for the channel of a loginTrial. Its account is locked or does not exist, so it has received nothing.
func (p *planner) removeTrialChannel(s *Facts) {
	if len(s.Replication) != 1 || !strings.HasPrefix(s.Replication[0].User, trialPrefix) {
		return
	}
	p.step(s, "remove the trial connection of an interrupted run", []Action{forgetTrial(s)})
	for i := range p.facts {
		if p.facts[i].peerAddress() == s.Replication[0].Address() {
			p.Primary = p.facts[i].Name
		}
	}
}

// forgetStops removes the records that no longer apply, and those of steps that have recovered by themselves.
func (p *planner) forgetStops() {
	for _, holder := range p.members {
		for _, server := range slices.Sorted(maps.Keys(holder.StopRecords)) {
			p.localStep(holder, "remove the record of an earlier stop of "+server, statements(deleteRow(stateTable(p.cfg), stopRow+server)))
		}
	}
}
