package prepare

import (
	"cmp"
	"slices"
	"strconv"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/acks"
	"github.com/lockstep-ha/lockstep/topology"
)

// Timeouts of semi-sync.
const (
	never   = 30 * 24 * time.Hour // from which on monitors count it as lossless
	trialMS = "2000"
)

var neverMS = strconv.FormatInt(never.Milliseconds(), 10)

// chooseAcknowledgers sets semi-sync up for a pair, or if the primary can still commit after any one server has failed.
func (p *planner) chooseAcknowledgers() {
	if p.StandbyOf != "" { // the source's cluster must not count on an acknowledgement from here
		p.note("The cluster is a standby of %s, so it stays read-only and semi-sync is left as it is. "+
			"Run prepare again after its promotion; see docs/setup/standby.md.", p.StandbyOf)
		return
	}
	if p.staysAsync {
		p.note("The cluster stays asynchronous, because the servers remember --async. A failover can lose the last commits. " +
			"To turn lossless semi-sync on, run prepare with --async=false.")
		return
	}
	if p.options.Async && (p.partner == nil || p.alone() == "") || p.cfg.Operations.LeaveSemiSync {
		p.note("Semi-sync is left as it is (--async or move_semi_sync = false). Without it a failover can lose the last commits.")
		if p.options.Async && p.partner == nil && p.cfg.Operations.SilentPrimaryDelay > 0 && !p.primary.waitsForReplicas() {
			p.note("silent_primary_delay has no effect without semi-sync. To stay asynchronous, remove it from the configuration: " +
				"in a cluster that has grown from two servers, the monitors report it as a fault.")
		}
		return
	}
	if p.partner != nil {
		p.choosePair()
		return
	}
	complete := slices.DeleteFunc(slices.Clone(p.replicas()), p.isPartial)
	promotable := slices.DeleteFunc(slices.Clone(complete), func(s *Facts) bool { return s.Promotion == topology.MustNot })
	if p.cfg.Operations.CrossSiteSemiSync {
		promotable = complete // the loss of a site may leave only a must_not server to acknowledge
	}
	for _, group := range [][]*Facts{promotable, complete} {
		p.acknowledgers = append(group, p.primary)
		if len(p.below(p.primary, group)) > p.primary.acksNeeded() && p.wanted() >= p.primary.acksNeeded() {
			return
		}
	}
	p.acknowledgers = nil
	p.note("Semi-sync is left as it is: it needs %d direct replicas without delay or filters, or one failure would block all commits. "+
		"Without it a failover can lose the last commits.", p.primary.acksNeeded()+1)
}

// wanted counts the direct replicas that should acknowledge for the present primary.
func (p *planner) wanted() int {
	return len(slices.DeleteFunc(p.below(p.primary, p.acknowledgers), func(s *Facts) bool { return !p.acknowledgesNow(s) }))
}

// isPartial reports whether a replica should not acknowledge commits, because a failover could not get them from it.
func (p *planner) isPartial(s *Facts) bool {
	switch _, r := p.link(s); {
	case len(s.Replication) > 1 || acks.Partial(&p.primary.Server.Server, &s.Server.Server):
		return true
	case !r.Filtered || s.Acknowledges: // a cluster keeps the semi-sync that it has
		return false
	}
	defects := topology.Unfit(p.servers, p.graph, p.index(p.primary), p.index(s))
	return slices.ContainsFunc(defects, func(f topology.Fault) bool { return f.Code == "filtered" })
}

// below returns those of a group that replicate directly from source.
func (p *planner) below(source *Facts, group []*Facts) []*Facts {
	return slices.DeleteFunc(slices.Clone(group), func(s *Facts) bool {
		from, _ := p.link(s)
		return from != source
	})
}

// indispensable reports whether commits would wait if a replica disconnected, even after the others have begun to acknowledge.
func (p *planner) indispensable(s *Facts) bool {
	source, _ := p.link(s)
	return s.Acknowledges && source.waitsForReplicas() && len(p.standIns(s)) < source.acksNeeded()
}

// standIns are the replicas that acknowledge while another replica of their source reconnects.
func (p *planner) standIns(s *Facts) []*Facts {
	source, _ := p.link(s)
	return slices.DeleteFunc(p.below(source, p.members), func(o *Facts) bool {
		return o == s || !o.Acknowledges && !p.acknowledgesNow(o)
	})
}

// primaryWrites plans the two steps that log a transaction. It changes no data.
func (p *planner) primaryWrites() {
	s := p.primary
	weak := len(p.acknowledgers) > 0 && s.SemiSync.Weakness() != ""
	switch source, _ := p.link(s); {
	case p.StandbyOf != "":
	case !s.Writable() && source == nil && len(s.Replication) > 0 && s.Replication[0].Name == "":
		p.manual("%s is read-only, and its replication from %s is stopped. If the cluster is a standby, start that replication. "+
			"To promote the cluster, run lockstepctl recover.", s.Name, s.Replication[0].Address())
	case !s.Writable():
		p.manual("The primary %s is read-only. Start lockstepd with enforce_writable set, or run SET GLOBAL read_only=0 there.", s.Name)
	case source == nil && len(s.Replication) > 0:
		if weak { // if its source is the real primary, a transaction here would be errant
			p.manual("%s replicates from %s. If that is the primary, add it to the configuration. "+
				"If not, turn semi-sync on yourself: docs/special/prepare.md.", s.Name, s.Replication[0].Address())
		}
	case weak && p.partner != nil && p.alone() != "":
		p.note("%s confirms commits alone for now. lockstepd turns semi-sync on again once the other server is in service "+
			"and has caught up.", p.alone())
	case weak && p.partner != nil && p.partner.Maintenance: // no trial commit could be acknowledged
	case weak:
		p.enableSemiSync()
		p.recordSemiSync(lossless(s))
	case slices.ContainsFunc(p.replicas(), p.lacksHistory):
		p.step(s, "log one transaction, so that the replicas' new binary logs record the primary's position", []Action{marker(p.cfg)})
		for _, r := range slices.Backward(p.replicas()) {
			if source, link := p.link(r); p.lacksHistory(r) {
				p.step(r, "apply that transaction", []Action{catchUp(source, link.Name)})
			}
		}
	}
	if len(p.acknowledgers) > 0 && !weak && s.Writable() {
		p.recordSemiSync(s.SemiSync)
	}
}

// lossless is what enableSemiSync leaves on a primary.
func lossless(s *Facts) topology.SemiSync {
	settings := topology.SemiSync{Known: true, PrimaryOn: true, Timeout: never, WaitPoint: "AFTER_SYNC", WaitNoReplica: true}
	if s.mySQL() {
		settings.WaitCount = s.acksNeeded()
	}
	return settings
}

// lacksHistory reports whether a MariaDB replica has logged nothing since log_slave_updates was turned on.
// If it were promoted, the old primary's transactions would look errant.
func (p *planner) lacksHistory(s *Facts) bool {
	domain, id := uint32(p.primary.DomainID), uint32(p.primary.ServerID)
	_, written := p.primary.BinlogState.Get(domain, id)
	_, logged := s.BinlogState.Get(domain, id)
	_, r := p.link(s)
	return written && !logged && s.LogBin == topology.Yes && s.LogReplicaWrites == topology.Yes && r.Delay == 0 && !r.Filtered
}

// enableSemiSync raises the timeout only after a commit has been acknowledged, so that a mistake cannot block the primary.
// Without an acknowledgement, commits wait once, for the short first timeout.
func (p *planner) enableSemiSync() {
	s := p.primary
	set := func(name, value string) string { return "SET GLOBAL " + s.semiSync(name) + "=" + value }
	var actions []Action
	var recovery []string
	if !s.waitsForReplicas() {
		actions = statements(set("master_timeout", trialMS))
		recovery = []string{set("master_enabled", "OFF"), set("master_timeout", cmp.Or(s.Variables[s.semiSync("master_timeout")], "DEFAULT"))}
	}
	actions = append(actions, statement(set("master_wait_point", "AFTER_SYNC")), statement(set("master_enabled", "ON")),
		awaitAcknowledgers(s, min(s.acksNeeded()+1, p.wanted())), marker(p.cfg), awaitStatus(s.semiSync("master_status"), "ON"),
		statement(set("master_wait_no_slave", "ON")), statement(set("master_timeout", neverMS)))
	p.step(s, "turn on lossless semi-sync, after a trial commit", actions, recovery...)
}
