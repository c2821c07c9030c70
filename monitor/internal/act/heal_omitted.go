//go:build lockstep_passive

package act

import (
	"context"

	"github.com/lockstep-ha/lockstep/monitor/internal/executor"
	"github.com/lockstep-ha/lockstep/monitor/internal/planinput"
	"github.com/lockstep-ha/lockstep/monitor/internal/runner"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// Linked is false in a program that is built without healing and its binary log parser. Package monitor then
// accepts only passive monitors, which never begin a term.
const Linked = false

type healer interface {
	Supervise(*executor.Executor)
	PlanFlashback(context.Context, *executor.Executor, operation.Request) (operation.Plan, error)
	ForeseeFlashback(*snapshot.Snapshot, operation.Request) error
	Faults() []snapshot.Fault
	AlignRemedies([]snapshot.Fault)
	Stop()
}

func newHealer(*planinput.Planner) healer { return nil }

func healingTasks(*planinput.Planner) runner.BeginTask { return nil }

func binlogReader(*planinput.Planner) executor.BinlogReader { return nil }

func (*Leader) heal(context.Context, *executor.Executor) {}
