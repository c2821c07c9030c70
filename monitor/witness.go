package monitor

import (
	"cmp"

	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/monitor/internal/store"
	"github.com/lockstep-ha/lockstep/topology"
)

// witnessReason is what a monitor without the role shows beside the maintenance of a witness.
const witnessReason = "it is a witness; do not end this maintenance"

// witnessInService returns the run-time settings of a witness on which no operator works. If the witness is in the stored
// list, a monitor of an earlier release may know it only from there, and would make it a replica unless it is in maintenance.
func witnessInService(o store.Override, stored bool) store.Override {
	o.Maintenance, o.Terms, o.ForWitness = nil, store.Terms{}, stored
	if stored {
		o.Maintenance, o.Terms.Reason = new(true), witnessReason
	}
	return o
}

// guardWitness keeps a witness of the stored list in maintenance for earlier releases.
func (sl *serverList) guardWitness(name string) {
	if o := sl.Store.State().Overrides[name]; sl.StoresWitness(name) && (o.Maintenance == nil || !*o.Maintenance) {
		sl.Store.Overrides.Set(name, witnessInService(o, true))
	}
}

// admitWitness reports whether the maintenance of a new witness is stored, which must precede its entry in the list.
func (sl *serverList) admitWitness(s *snapshot.Snapshot, name string) bool {
	if !sl.Store.State().Overrides[name].ForWitness {
		sl.Store.Overrides.Set(name, witnessInService(store.Override{}, true))
	}
	return sl.Store.Unwritten(s, "") == ""
}

// inMaintenance reports whether a server is in a maintenance other than that of a witness's role.
func inMaintenance(sv *topology.Server, o store.Override) bool {
	if sv.Witness {
		return o.OperatorsMaintenance()
	}
	return *cmp.Or(o.Maintenance, &sv.Maintenance)
}
