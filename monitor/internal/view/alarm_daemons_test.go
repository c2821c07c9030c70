package view

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/base/report"
	"github.com/lockstep-ha/lockstep/topology"
)

// The primary monitor does not report the faults of a daemon that it cannot see.
func TestUnreportedFaultOfADaemonIsThatDaemonsAlarm(t *testing.T) {
	own, peer := FaultView{Code: report.CodeReloadFailed, Text: "own"}, FaultView{Code: report.CodeReloadFailed, Text: "peer"}
	v := AlarmView{&View{Holder: HolderCanFailOver, Faults: []FaultView{own, peer}, reported: &report.Report{}}}
	v.daemons = DaemonFacts{Own: []FaultView{own}, Peers: map[FaultView][]string{peer: {"m3"}}}
	all := v.daemonConcerns()
	require.Len(t, all, 2)
	require.Equal(t, all[:1], v.OwnConcerns(all, false, false))
	v.reported.Faults = []report.Problem{{Code: report.CodeReloadFailed}}
	require.Empty(t, v.OwnConcerns(all, false, true))
}

func TestFaultsOfMonitorsHideNoSymptom(t *testing.T) {
	for _, code := range []string{report.CodeLastMonitor, report.CodeHookFailed, report.CodeReloadFailed} {
		v := View{Primary: &Endpoint{Name: "s1"}, Faults: []FaultView{{Code: code, Text: "a fault"}},
			Servers: []ServerView{{Name: "s2", Evidence: topology.NotAsked.String()}}}
		v.conclude()
		require.Len(t, v.Diagnoses, 2, code)
		require.Equal(t, "s2", v.Diagnoses[0].Server, code)
		require.Equal(t, "s2", AlarmView{&v}.ListConcerns()[0].cause.Server, code)
	}
}
