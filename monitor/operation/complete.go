package operation

import (
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/monitor/internal/receipts"
	"github.com/lockstep-ha/lockstep/topology"
)

// Refusals of a failover that cannot be shown to keep every acknowledged commit.
const (
	codeAcknowledgerDown = "acknowledger_down"
	codeRelayLogLost     = "relay_log_lost"
	codeUnacknowledged   = "unacknowledged_commits"
)

const acceptLoss = "or accept the possible loss: lockstepctl call failover --force"

// proveComplete refuses a failover unless the donor can be shown to have what the primary's settings promise:
// every acknowledged commit under semi-sync that never falls back, and otherwise all but max_loss.
func (pl planner) proveComplete(k *checks, donor int) {
	if id, primary := pl.c.lacking(donor, pl.c.Unacknowledged), pl.c.Servers[pl.c.Primary].Name; id != "" {
		k.doubt("unacknowledged_commits", "let a replica fetch them from "+primary+", "+acceptLoss,
			"%s has confirmed commits without an acknowledgement, as after a KILL, and no replica has its transactions up to %s", primary, id)
	}
	for _, f := range pl.unproven(donor) {
		if f.Code == codeAcknowledgerDown {
			k.doubt("acknowledger_down", f.Remedy, "%s", f.Text)
		} else {
			k.doubt("relay_log_lost", f.Remedy, "%s", f.Text)
		}
	}
}

// stillComplete repeats proveComplete before the promotion: a replica can fail while the donor applies its relay log.
func (pl planner) stillComplete(donor, primary string) condition {
	return func(c Cluster, _ time.Duration) (bool, string) {
		if pl.forced {
			return true, ""
		}
		if faults := newPlanner(c.withPrimary(primary), pl.p).unproven(c.Index(donor)); len(faults) > 0 {
			return false, faults[0].Text
		}
		return true, ""
	}
}

// unproven returns a fault for each replica that may have had commits which the donor lacks.
func (pl planner) unproven(donor int) (faults []topology.Fault) {
	copies := pl.guaranteedCopies()
	if copies == 0 {
		return pl.unknownLoss(donor)
	}
	if pl.hasAllOfRestartedPrimary(donor) {
		return nil
	}
	for j := range pl.c.Servers {
		if f := pl.gapFault(j, donor); f.Code != "" {
			faults = append(faults, f)
		}
	}
	if len(faults) < copies {
		return nil // each commit is also on a replica that shows it
	}
	return faults
}

// hasAllOfRestartedPrimary reports whether the primary is back with every confirmed commit, and the donor has them too.
// Absent replicas get failover_timeout to return, because one that has more, though unconfirmed, will need a rebuild.
func (pl planner) hasAllOfRestartedPrimary(donor int) bool {
	p := &pl.c.Servers[pl.c.Primary]
	back := p.Evidence == topology.Outdated && p.ReadOnly == topology.Yes && p.Durability.KeepsCommits()
	if !back || receipts.Rivals(pl.c.Gaps, pl.primarySemiSync()) != nil {
		return false
	}
	return pl.c.Now >= p.StartedAt+pl.p.FailoverTimeout && pl.c.lacking(donor, p.BinlogPos) == ""
}

// guaranteedCopies is how many replicas have received each confirmed commit. If the primary's settings are not
// known, semi-sync replicas suggest that it waited for one.
func (pl planner) guaranteedCopies() int {
	settings := pl.primarySemiSync()
	switch {
	case settings.Waits() && !settings.FellBack:
		return settings.Acknowledgements()
	case pl.c.Servers[pl.c.Primary].EverSeen, pl.c.SemiSync.Known:
	case slices.ContainsFunc(pl.c.Servers, func(s topology.Server) bool { return s.SemiSync.ReplicaOn }):
		return 1
	}
	return 0
}

// gapFault says why server j may have acknowledged commits that the donor lacks.
func (pl planner) gapFault(j, donor int) topology.Fault {
	c := pl.c
	s, primary := &c.Servers[j], c.Servers[c.Primary].Name
	gap, ok := c.Gaps[s.Name]
	if !ok || !gap.Acknowledges || s.SameAs != "" {
		return topology.Fault{}
	}
	if gap.Cause == receipts.Bounded {
		// A forecast gives the donor until its next probe to receive what the primary has just reported.
		if inFlight := pl.crash != nil && c.connected(donor) && c.Servers[donor].SentAt <= gap.At; inFlight || c.lacking(donor, gap.UpTo) == "" {
			return topology.Fault{}
		}
	}
	waitForPrimary := "bring " + primary + " back, which has them, " + acceptLoss
	awaited := primary + " or " + s.Name
	if c.Servers[c.Primary].Evidence.Reachable() {
		awaited = s.Name
	}
	switch {
	case !s.Up():
		return topology.Fault{Code: codeAcknowledgerDown, Remedy: "bring " + awaited + " back, " + acceptLoss,
			Text: fmt.Sprintf("%s does not answer (%s) and may be the only replica that received the last commits of %s", s.Name, s.Evidence, primary)}
	case gap.Cause == receipts.Unproven:
		return topology.Fault{Code: codeRelayLogLost, Remedy: waitForPrimary,
			Text: fmt.Sprintf("no monitor has seen %s catch up since it started: it may have acknowledged commits of %s that no replica has now", s.Name, primary)}
	}
	return topology.Fault{Code: codeRelayLogLost, Remedy: waitForPrimary,
		Text: fmt.Sprintf("%s has restarted or discarded its relay log: it may have acknowledged commits of %s that no replica has now", s.Name, primary)}
}

// unknownLoss enforces max_loss for a monitor that never saw the primary. It cannot tell how far behind a
// replica was that has lost its relay log.
func (pl planner) unknownLoss(donor int) []topology.Fault {
	c := pl.c
	primary := &c.Servers[c.Primary]
	kept := func(j int) bool { return c.Servers[j].Up() && c.Gaps[c.Servers[j].Name].Cause != receipts.Discarded }
	if primary.EverSeen || pl.p.MaxLoss <= 0 || kept(donor) || slices.ContainsFunc(c.Graph.Replicas(c.Primary, false), kept) {
		return nil
	}
	return []topology.Fault{{Code: codeRelayLogLost, Remedy: "bring " + primary.Name + " back, " + acceptLoss,
		Text: fmt.Sprintf("every replica has restarted or discarded its relay log, and this monitor has never seen %s: "+
			"more than max_loss may be missing", primary.Name)}}
}
