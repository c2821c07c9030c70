package monitor

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/base/report"
	"github.com/lockstep-ha/lockstep/monitor/readiness"
)

func TestOutageHasTheRemedyOfThePrimarysObstacle(t *testing.T) {
	for code, obstructs := range map[string]bool{
		"primary_busy": true, "disk_full": true, "offline_mode": true, "max_connections": true, "too_many_connections": true,
		"no_new_connections": true, "writes_locked": true, "commits_wait": true, "disk_low": false,
	} {
		v := View{Tick: 1, Holder: HolderCanFailOver, outage: outageFacts{primary: "s1"},
			Faults: []FaultView{{Code: code, Server: "s2", Remedy: "mend s2"}, {Code: code, Server: "s1", Remedy: "mend s1"}}}
		v.conclude()
		require.Equal(t, obstructs, v.Outage.Remedy == "Mend s1", code)
		require.Equal(t, obstructs, v.obstacle("s1").Code == code, code)
	}
}

func TestForceIsAdvisedOnlyWithAMajority(t *testing.T) {
	v := View{Holder: HolderCanFailOver}
	require.False(t, awaitsFailover(&v), "a forecast")
	v.Operations.Failed = true
	require.True(t, awaitsFailover(&v))
	v.Holder = HolderNone
	require.False(t, awaitsFailover(&v))
}

func TestVerdictAdmitsTheLossThatAFaultAllows(t *testing.T) {
	for code, want := range map[string]readiness.Loss{"proxysql_unsafe": readiness.LossUnreplicated, "disk_low": readiness.LossNone} {
		v := View{Primary: &Endpoint{Name: "s1"}, Readiness: readiness.Blocked(),
			received: received{report: &report.Report{Primary: "s1", Faults: []report.Problem{{Code: code}}}}}
		v.Readiness.Loss, v.Readiness.PowerLoss = readiness.LossNone, readiness.LossNone
		verdict := v.WithReport().Readiness
		require.Equal(t, want, verdict.Loss, code)
		require.Equal(t, want, verdict.PowerLoss, code)
		require.True(t, verdict.Ready)
	}
}
