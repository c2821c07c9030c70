package checks

import (
	"slices"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/internal/base/acks"
	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/internal/base/members"
	"github.com/lockstep-ha/lockstep/monitor/internal/env"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/topology"
)

const withDropIns = " --drop-ins DIR, and install the drop-ins as it says"

// reportSemiSync names the parts of semi-sync that prepare would set up.
func reportSemiSync(e *env.Env, s *snapshot.Snapshot, primary int, r *Report) {
	if primary < 0 || e.Policy.LeaveSemiSync || r.Transient || !s.Servers[primary].Writable() {
		return
	}
	p := &s.Servers[primary]
	if !p.SemiSync.PrimaryOn {
		reportAsynchronous(e, s, primary, r)
		return
	}
	for i := range s.Servers {
		if sv := &s.Servers[i]; sv.SemiSync.NoPlugin && sv.Promotion != topology.MustNot && acks.Fit(s.Servers, s.Graph, primary, i) {
			text := sv.Name + " lacks a semi-sync plugin, so it cannot be promoted"
			if !sv.SemiSync.ReplicaOn {
				text += " and acknowledges no commit"
			}
			r.fault("semi_sync_plugin", sv.Name, text, pluginRemedy(e, s, primary, sv))
		}
	}
}

// pluginRemedy asks for drop-ins only where prepare sets semi-sync up. Elsewhere it only installs the plugins,
// and its drop-ins have no semi-sync lines.
func pluginRemedy(e *env.Env, s *snapshot.Snapshot, primary int, sv *topology.Server) string {
	p := &s.Servers[primary]
	switch enough, _ := semiSyncReplicas(e, s, primary); {
	case enough && p.SemiSync.Waits():
		return "run this command, and install the drop-ins as it says: " + prepareLike(s, p) + " --drop-ins DIR"
	case sv.SemiSync.ReplicaOn || e.Policy.Acknowledgers(s.Servers).Bars(p, sv):
		return prepareLike(s, p) + ", and keep the present drop-ins"
	}
	return prepareLike(s, p) + ", and keep the present drop-ins; then turn rpl_semi_sync_replica_enabled (or _slave_enabled) on for " +
		sv.Name + ", in its my.cnf too, and restart its IO thread"
}

// semiSyncReplicas reports whether there are enough replicas for lossless semi-sync, and whether their side of it is on.
func semiSyncReplicas(e *env.Env, s *snapshot.Snapshot, primary int) (enough, on bool) {
	p, rule := &s.Servers[primary], e.Policy.Acknowledgers(s.Servers)
	fit, allowed, setUp := 0, 0, 0
	for i := range s.Servers {
		if !acks.Fit(s.Servers, s.Graph, primary, i) {
			continue
		}
		fit++
		if !rule.Bars(p, &s.Servers[i]) {
			allowed++
		}
		if s.Servers[i].SemiSync.ReplicaOn {
			setUp++
		}
	}
	needed := max(p.SemiSync.WaitCount, 1)
	spare := fit > needed || acks.Partner(s.Servers, primary) >= 0 // the primary of a pair goes on alone instead
	return spare && allowed >= needed, setUp >= min(needed+1, allowed)
}

// grewFromPair reports whether a cluster still has a pair's quorum, or has more than two servers with data only by additions.
func grewFromPair(quorum election.Mode, list []members.Member) bool {
	original := slices.DeleteFunc(slices.Clone(list), func(m members.Member) bool { return m.Added || m.Witness })
	return quorum == election.MajorityOfRunning || len(list) > 0 && len(original) <= 2
}

// reportAsynchronous is for a cluster with enough replicas for lossless semi-sync. It is a fault if the servers are set up
// for semi-sync, or if the configuration relies on it and the operator has had no choice yet. Beginning without it is a choice.
func reportAsynchronous(e *env.Env, s *snapshot.Snapshot, primary int, r *Report) {
	p := &s.Servers[primary]
	enough, setUp := semiSyncReplicas(e, s, primary)
	explained := slices.ContainsFunc(r.Faults, func(f snapshot.Fault) bool {
		return f.Code == evidence.CodeSuspended || f.Code == "semi_sync_lost"
	})
	if !enough || explained || s.MayBeAsync {
		return
	}
	if acks.Partner(s.Servers, primary) >= 0 {
		reportAsynchronousPair(e, s, primary, r)
		return
	}
	turnedOn := p.SemiSync
	turnedOn.PrimaryOn = true
	if setUp && turnedOn.Waits() {
		r.fault("semi_sync_off", p.Name, "semi-sync is set up, but is off on "+p.Name+": a failover can lose the last commits",
			"SET GLOBAL "+p.SemiSync.Prefix()+"enabled=1 on "+p.Name+"; to stay asynchronous, set move_semi_sync = false")
		return
	}
	if !e.Policy.AutoFailover || len(s.Graph.External[primary]) > 0 {
		return
	}
	if e.Policy.SilentPrimaryDelay <= 0 || setUp || !grewFromPair(s.Election.Tally.Mode, r.Members) {
		r.Notes = append(r.Notes, "the cluster has enough replicas for lossless semi-sync: to turn it on, run "+prepareCommand+withDropIns)
		return
	}
	r.fault("semi_sync_off", p.Name, "semi-sync is not set up, although the cluster has enough replicas: "+
		"a failover can lose the last commits, and silent_primary_delay has no effect",
		prepareCommand+withDropIns+", before any change of quorum; "+
			"to stay asynchronous, remove silent_primary_delay from the configuration")
}

// reportAsynchronousPair is a fault if failovers are automatic and prepare would set semi-sync up now.
func reportAsynchronousPair(e *env.Env, s *snapshot.Snapshot, primary int, r *Report) {
	const text, remedy = "the pair replicates asynchronously: a failover can lose the last commits", prepareCommand + withDropIns
	switch {
	case len(s.Graph.External[primary]) > 0:
	case s.ForeignMonitor != "":
		r.Notes = append(r.Notes, text+"; prepare cannot change that while "+s.ForeignMonitor)
	case e.Policy.StateSchema == "-":
		r.Notes = append(r.Notes, text+"; for lossless semi-sync, set state_schema and run "+remedy)
	case !e.Policy.AutoFailover:
		r.Notes = append(r.Notes, text+"; for lossless semi-sync, run "+remedy)
	default:
		r.fault("semi_sync_off", s.Servers[primary].Name, text, remedy+"; to stay asynchronous, add --async")
	}
}
