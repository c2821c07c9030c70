package monitor

import (
	"cmp"
	"slices"

	"github.com/lockstep-ha/lockstep/internal/util/human"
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

func (d *derived) storesWitness(name string) bool {
	m, _ := d.list.Find(name)
	return m.Witness && d.list.Version > 0
}

// guardWitness keeps a witness of the stored list in maintenance for earlier releases.
func (sl *serverList) guardWitness(name string) {
	if o := sl.store.State().Overrides[name]; sl.storesWitness(name) && (o.Maintenance == nil || !*o.Maintenance) {
		sl.store.Overrides.Set(name, witnessInService(o, true))
	}
}

// admitWitness reports whether the maintenance of a new witness is stored, which must precede its entry in the list.
func (sl *serverList) admitWitness(s *snapshot.Snapshot, name string) bool {
	if !sl.store.State().Overrides[name].ForWitness {
		sl.store.Overrides.Set(name, witnessInService(store.Override{}, true))
	}
	return sl.store.Unwritten(s, "") == ""
}

// inMaintenance reports whether a server is in a maintenance other than that of a witness's role.
func inMaintenance(sv *topology.Server, o store.Override) bool {
	if sv.Witness {
		return o.OperatorsMaintenance()
	}
	return *cmp.Or(o.Maintenance, &sv.Maintenance)
}

// addMaintenance shows the maintenance that an operator has begun. That of a witness's role is not shown.
func (b *viewBuilder) addMaintenance(v *ServerView, sv *topology.Server, configured topology.Settings) {
	o := b.store.State().Overrides[sv.Name]
	v.falseWitness = configured.Witness && !sv.Witness
	if sv.Witness && !o.OperatorsMaintenance() {
		return
	}
	if v.Maintenance = b.termsView(o.Terms); sv.Witness {
		v.State = slices.Insert(v.State, slices.Index(v.State, topology.LabelWitness)+1, topology.LabelMaintenance)
	}
}

// mayBeMeantAsWitness reports whether a server in maintenance is set up as witnesses were before the role existed.
func (s ServerView) mayBeMeantAsWitness() bool {
	unattached := !s.silent() && len(s.Replication) == 0
	return unattached && s.Promotion == string(topology.MustNot) && !slices.Contains(s.State, topology.LabelWitness)
}

func diagnoseFalseWitness(name string) Diagnosis {
	return Diagnosis{Code: "maintenance", Happened: name + " is configured as a witness, but replicates or has the cluster's data.",
		Means: "It is treated as a server in maintenance.",
		Action: "Empty the server, or remove its key witness. If the stored server list names it as a witness, run lockstepctl " +
			"server remove " +
			human.ShellWord(name) + ", and add it again."}
}
