package view

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/base/report"
)

// A primary monitor of release 0.10.0 does not report the faults of other daemons.
func TestUnreportedFaultOfADaemonIsThatDaemonsAlarm(t *testing.T) {
	v := AlarmView{&View{Holder: HolderCanFailOver, Faults: []FaultView{{Code: report.CodeReloadFailed}}, reported: &report.Report{}}}
	all := []Concern{{cause: Diagnosis{Code: report.CodeReloadFailed}}}
	require.Empty(t, v.OwnConcerns(all, false, false))
	v.daemons.Own = []string{report.CodeReloadFailed}
	require.Equal(t, all, v.OwnConcerns(all, false, false))
}
