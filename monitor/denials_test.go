package monitor

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/topology"
)

func TestDeniedLoginIsAdvisedOnce(t *testing.T) {
	remedies := func(third topology.Evidence) []string {
		var v View
		servers := []topology.Server{{Settings: topology.Settings{Name: "s3"}, Evidence: third}}
		for _, name := range []string{"s1", "s2"} {
			settings := topology.Settings{Name: name, Address: name}
			servers = append(servers, topology.Server{Settings: settings, Evidence: topology.AccessDenied, AccountUnknown: true})
			v.Faults = append(v.Faults, FaultView{Code: "access_denied", Server: name, Remedy: "check"})
		}
		adviseOnDenials(&v, servers)
		return []string{v.Faults[0].Remedy, v.Faults[1].Remedy}
	}
	require.Equal(t, []string{"check", "the same as for s1"}, remedies(topology.Refused))
	require.Contains(t, remedies(topology.Answered)[1], "if s2 was reinstalled")
}

func TestLoginThatEveryServerDeniesIsOneDiagnosis(t *testing.T) {
	v := View{Tick: 1, Holder: HolderNone, Faults: []FaultView{
		{Code: "access_denied", Server: "s1", Text: "s1: access denied", Remedy: "let prepare finish"},
		{Code: "access_denied", Server: "s2", Text: "s2: access denied", Remedy: "the same as for s1"},
	}}
	for _, name := range []string{"s1", "s2"} {
		v.Servers = append(v.Servers, ServerView{Name: name, Evidence: topology.AccessDenied.String()})
	}
	all := DiagnosesOf(v)
	require.Len(t, all, 1)
	require.Equal(t, "Let prepare finish", all[0].Action)
	require.NotContains(t, v.noHolderRemedy(), "start")
}
