package planning

import (
	"github.com/lockstep-ha/lockstep/internal/base/workload"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// noBackup is the kind of step that waits for a moment without DDL, in which the primary shows that no backup is running.
// Clients still write meanwhile.
type noBackup struct{}

// ruleOutBackup returns that step if DDL has kept the planner from telling.
func ruleOutBackup(work *workload.Workload, server string, p operation.Policy) []Step {
	if !work.BackupUncertain {
		return nil
	}
	return []Step{newStep("wait for schema changes", server, p.SwitchoverTimeout, "commits can be blocked on "+server, noBackup{})}
}

func (noBackup) describe() (text, undo string) {
	return "wait: no schema change or backup holds up BACKUP STAGE START", ""
}

func (noBackup) poll(x *execution) result {
	primary := x.server()
	if !primary.Up() {
		return abort(primary.Name + " has stopped answering: " + primary.Why()) // a failover must not wait for this step
	}
	why := "a schema change, or a backup beside it, prevents blocking commits on " + primary.Name
	switch {
	case x.asker(primary.Name)(workload.BackupProbe).Err == nil:
		return done("")
	case x.late:
		return decline(why + ": wait until it has ended")
	}
	return waitFor(why)
}
