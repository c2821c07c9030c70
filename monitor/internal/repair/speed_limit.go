package repair

import (
	"slices"

	"github.com/lockstep-ha/lockstep/internal/base/acks"
	"github.com/lockstep-ha/lockstep/internal/base/throttle"
	"github.com/lockstep-ha/lockstep/monitor/internal/store"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

const speedRule = "limit_speed"

// LimitSpeed slows the acknowledgements of MariaDB replicas where the commit delay is not enough. It runs with DelayCommits.
var LimitSpeed = &Rule{Name: speedRule, Plan: planSpeedLimits}

// RemoveSpeedLimit takes back any monitor's limit that is no longer wanted. It runs with RemoveCommitDelay.
var RemoveSpeedLimit = &Rule{Name: "remove_speed_limit", Plan: planRemoveSpeedLimits}

func (in *Input) speedLimit(sv *topology.Server) throttle.SpeedLimit {
	return throttle.SpeedLimitOf(sv, in.State.SpeedLimits)
}

// mayLimit reports whether a speed limit may add to the commit delay of the primary.
func (in *Input) mayLimit(p *topology.Server) bool {
	switch {
	case p.Flavor != topology.MariaDB, !in.mayDelay(p), !throttle.CommitDelayOf(p, in.State.GroupCommit).Changed():
	case p.SemiSync.Weakness() != "": // commits might stop waiting, and be on no replica
	case !acks.CountsKills(p.Version): // the write ports would take the end of each long wait for a KILL
	case in.Holding: // read_only waits for every commit that has begun
	case in.MixedVersions: // an older monitor that takes over would never remove the limit
	default:
		return true
	}
	return false
}

// limitedReaders returns the replicas that acknowledge, if a limit on each of them would slow the primary's commits.
// Otherwise it returns none: a limit would only keep confirmed transactions from a replica.
func (in *Input) limitedReaders() []int {
	p, primary := in.livePrimary()
	if p == nil || !in.mayLimit(p) || !in.AcknowledgersKnown {
		return nil
	}
	readers := topology.Acknowledgers(in.Servers, in.Graph, primary)
	exempt := func(i int) bool { // the variable applies to all channels of a server
		return !in.available(&in.Servers[i]) || len(in.Servers[i].Replication) > 1
	}
	if slices.ContainsFunc(readers, exempt) {
		return nil
	}
	return readers
}

// wantedSpeedLimits has the bytes a second for each server that should have a limit.
func (in *Input) wantedSpeedLimits(readers []int) map[string]float64 {
	if len(readers) == 0 {
		return nil
	}
	p, _ := in.Current()
	r := throttle.Readers{DelaySpent: in.delaySpent(p), Draining: in.Moving}
	for _, i := range readers {
		sv := &in.Servers[i]
		lacks := gtid.Backlog(p.BinlogPos, sv.Replication[0].Received)
		r.All = append(r.All, throttle.Reader{Limit: in.speedLimit(sv).Added(), Lacks: lacks})
	}
	wanted := map[string]float64{}
	for n, limit := range in.Backlog.SpeedLimits(r) {
		wanted[in.Servers[readers[n]].Name] = limit
	}
	return wanted
}

// speedIsLimited reports whether a replica shows a monitor's limit.
func (in *Input) speedIsLimited() bool {
	return slices.ContainsFunc(in.limitedReaders(), func(i int) bool { return in.speedLimit(&in.Servers[i]).Changed() })
}

func planSpeedLimits(in *Input) (fixes []Fix) {
	readers := in.limitedReaders()
	if saves := in.saveSpeedLimits(readers); len(saves) > 0 || !in.SpeedLimitsShared {
		return saves
	}
	if in.PeersUnread && !in.speedIsLimited() {
		return nil
	}
	wanted := in.wantedSpeedLimits(readers)
	for _, i := range readers {
		sv := &in.Servers[i]
		s := in.speedLimit(sv)
		value := s.For(wanted[sv.Name])
		if value == s.Shown || value == s.Own {
			continue
		}
		fix := in.speedFix(sv, s.Set(value))
		if !s.Changed() {
			fix.Log = Log{Event: "speed_limit_set", Message: "replication is slowed, because the commit delay does not hold max_catch_up"}
		}
		fixes = append(fixes, fix)
	}
	return fixes
}

// saveSpeedLimits stores the operators' values as soon as commits are delayed, so that they are shared before a limit is due.
func (in *Input) saveSpeedLimits(readers []int) (fixes []Fix) {
	for _, i := range readers {
		name, own := in.Servers[i].Name, in.speedLimit(&in.Servers[i]).Own
		if saved, ok := in.State.SpeedLimits[name]; !ok || saved != own {
			fixes = append(fixes, Fix{Save: func(st *store.Store) { st.SpeedLimits.Record(name, own) }})
		}
	}
	return fixes
}

func planRemoveSpeedLimits(in *Input) (fixes []Fix) {
	if in.Policy.ReplicationUser == "" || len(in.State.SpeedLimits) == 0 {
		return nil
	}
	wanted := in.wantedSpeedLimits(in.limitedReaders())
	for i := range in.Servers {
		sv := &in.Servers[i]
		s := in.speedLimit(sv)
		unseen := in.Stopping && in.Attempts.of(speedRule, sv.Name).Count > 0 // the last tick may have begun a limit after its probe
		if sv.Up() && sv.SameAs == "" && (s.Changed() || unseen) && s.For(wanted[sv.Name]) == s.Own {
			fix := in.speedFix(sv, s.Restore())
			fix.Log = Log{Event: "speed_limit_removed", Message: "replication is no longer slowed", Routine: true}
			fixes = append(fixes, fix)
		}
	}
	return fixes
}

func (in *Input) speedFix(sv *topology.Server, sql string) Fix {
	return in.throttleFix(sv, sql, Log{Event: "speed_limit_failed", Message: "read_binlog_speed_limit could not be changed"})
}
