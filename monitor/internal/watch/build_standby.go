package watch

import (
	"fmt"
	"slices"

	"github.com/lockstep-ha/lockstep/internal/util/human"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/monitor/internal/view"
	"github.com/lockstep-ha/lockstep/monitor/readiness"
	"github.com/lockstep-ha/lockstep/topology"
)

// AddStandby replaces what the view says about the missing primary, if the cluster is a standby.
func (b *Builder) AddStandby(v *view.View, s *snapshot.Snapshot) {
	standby := b.Store.Standby.Get()
	if standby.Server == "" || v.Primary != nil || v.Operations.Running != nil {
		return
	}
	promote := "to promote the standby, run lockstepctl recover " + human.ShellWord(standby.Server) + " --config FILE"
	v.Standby, view.FactsOf(v).Deadline = new(view.StandbyView(standby)), s.Now+s.Timing.Lease
	v.Reason = fmt.Sprintf("the cluster is a standby of %s", standby.Source)
	v.Readiness = readiness.Blocked(readiness.Blocker{Code: readiness.CodeNoPrimary, Text: v.Reason + ", and does not fail over",
		Remedy: promote})
	v.Operations.Next, v.Operations.Why, v.Operations.Failed, v.Operations.Pending = "", "", false, ""
	v.Faults = slices.DeleteFunc(v.Faults, func(f view.FaultView) bool { return f.Code == "external_source" && f.Server == standby.Server })
	for i := range s.Servers {
		sv := &s.Servers[i]
		if sv.Writable() {
			v.Faults = append(v.Faults, view.FaultView{Code: "writable_beside_primary", Server: sv.Name,
				Text:   sv.Name + " is writable, but the cluster is a standby",
				Remedy: "SET GLOBAL read_only=1 on " + sv.Name + "; " + promote})
		}
		if sv.Name == standby.Server && sv.Up() && sv.ReplicationKnown && len(sv.Replication) == 0 {
			v.Faults = append(v.Faults, view.FaultView{Code: topology.CodeNotReplicating, Server: sv.Name,
				Text: sv.Name + " no longer replicates from " + standby.Source, Remedy: "set its replication up again; " + promote})
		}
	}
}
