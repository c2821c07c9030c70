package repair

import (
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/dialect"
)

// disableReplicaSemiSync turns the primary side of semi-sync off on read-only replicas that have none of their
// own. If my.cnf turns it on, the applier waits for an acknowledgement that nobody sends.
var disableReplicaSemiSync = &Rule{Name: "disable_replica_semi_sync", Plan: func(in *Input) (fixes []Fix) {
	p, primary := in.livePrimary()
	if p == nil || !in.guardsReplicas() || in.Policy.LeaveSemiSync {
		return nil
	}
	for _, i := range in.Graph.Below(primary, true) {
		sv := &in.Servers[i]
		if !in.available(sv) || sv.ReadOnly != topology.Yes || !sv.SemiSync.PrimaryOn || len(in.Graph.Below(i, true)) > 0 {
			continue
		}
		call := in.call(sv, dialect.Of(*sv).SemiSyncPrimaryOff())
		call.Patience = in.Timing.Interval / 4
		fixes = append(fixes, Fix{Call: call, Retry: in.Timing.Settle,
			Log: Log{Event: "semi_sync_enforced", Message: "the primary side of semi-sync was turned off on a replica"}})
	}
	return fixes
}}
