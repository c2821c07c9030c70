package planning

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/base/report"
	"github.com/lockstep-ha/lockstep/internal/base/workload"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

func TestSchemaChangeIsNoBackupAndHidesNone(t *testing.T) {
	t.Parallel()
	const always = 0
	for failures, want := range map[int]string{20: operation.Done, always: report.StepRefused} {
		f := newFake(t, server(1), replica(2, 1))
		f.rule(rule{sql: workload.BackupProbe, times: failures, answer: Answer{Known: true, Code: 1205, Err: errors.New("timeout")}})
		c := f.look()
		c.Workload = workload.Workload{Backup: true, BackupUncertain: true}
		plan, err := PlanSwitchover(c, policy(), Request{})
		require.NoError(t, err)
		run := Start("op-1", plan, policy(), Request{}, f)
		f.drive(run, nil)
		require.Equal(t, want, run.Record.Steps[0].Outcome)
		require.Equal(t, want == operation.Done, run.Turned())
	}
}
