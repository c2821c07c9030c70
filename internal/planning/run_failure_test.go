package planning

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor/operation"
)

func TestRunAwaitsAStepUntilItsLastServer(t *testing.T) {
	t.Parallel()
	var r Run
	for _, name := range []string{"apply", "stop", "stop", "promote"} {
		r.main.steps = append(r.main.steps, Step{Step: operation.Step{Name: name}})
	}
	for next, awaits := range []bool{true, true, true, false, false} {
		r.main.next = next
		require.Equal(t, awaits, r.Awaits("stop"), next)
	}
}

func TestFailureIsTheCauseAndNotItsRollback(t *testing.T) {
	t.Parallel()
	var r Run
	r.Record.Steps = []operation.StepRecord{{Name: "stop", Outcome: operation.Warned}}
	step, _ := r.Failure()
	require.Nil(t, step)
	r.Record.Steps = append(r.Record.Steps,
		operation.StepRecord{Name: "apply", Outcome: operation.Failed}, operation.StepRecord{Name: "undo stop", Outcome: operation.Failed})
	r.applier.remedies = map[int]string{1: "end the backup"}
	step, remedy := r.Failure()
	require.Equal(t, "apply", step.Name)
	require.Equal(t, "end the backup", remedy)
}
