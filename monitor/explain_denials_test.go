package monitor

import (
	"fmt"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/backend"
	"github.com/lockstep-ha/lockstep/internal/util/redact"
	"github.com/lockstep-ha/lockstep/monitor/internal/view"
	"github.com/lockstep-ha/lockstep/topology"
)

// deniedView is the view of servers s1, s2 and so on.
func deniedView(servers ...topology.Server) View {
	v := View{Tick: 1}
	for i := range servers {
		s := &servers[i]
		s.Name = fmt.Sprint("s", i+1)
		v.Servers = append(v.Servers, ServerView{Name: s.Name, Votes: 1, Evidence: s.Evidence.String()})
		if s.AccountUnknown || s.Evidence == topology.AccessDenied {
			v.Faults = append(v.Faults, FaultView{Code: view.CodeDenied, Server: s.Name, Text: s.Name + " denies", Remedy: "check"})
		}
	}
	adviseOnDenials(&v, servers, make([]backend.Server, len(servers)))
	return v
}

var (
	deniesAll = topology.Server{Evidence: topology.AccessDenied, AccountUnknown: true}
	deniesNew = topology.Server{Evidence: topology.Answered, AccountUnknown: true, EverSeen: true}
)

func TestRemedyOfADenialDependsOnTheOtherServers(t *testing.T) {
	primary := topology.Server{Evidence: topology.Answered, ReadOnly: topology.No, EverSeen: true}
	replica := topology.Server{Evidence: topology.Answered, ReadOnly: topology.Yes, EverSeen: true}
	steps := regexp.MustCompile(`^check|every monitor|reinstalled|ALTER USER`)
	for name, x := range map[string]struct {
		s1, s2 topology.Server
		want   []string
	}{
		"the primary accepts":        {deniesAll, primary, []string{"reinstalled", "ALTER USER"}},
		"only a replica accepts":     {deniesAll, replica, []string{"every monitor", "reinstalled", "ALTER USER"}},
		"an old connection survives": {deniesNew, primary, []string{"every monitor", "ALTER USER"}},
		"the password has changed":   {deniesAll, deniesNew, []string{"every monitor"}},
		"none has ever accepted":     {deniesAll, deniesAll, []string{"check"}},
		"the other is down": {deniesAll, topology.Server{Evidence: topology.Refused},
			[]string{"check", "reinstalled"}},
		"the account is locked": {topology.Server{Evidence: topology.AccessDenied}, primary, []string{"check"}},
	} {
		remedy := deniedView(x.s1, x.s2).Faults[0].Remedy
		require.Equal(t, x.want, steps.FindAllString(remedy, -1), name)
		require.Equal(t, remedy, redact.SQL(remedy), "a secondary shows the same statement")
	}
}

func TestDeniedLoginIsAdvisedOnce(t *testing.T) {
	v := deniedView(deniesNew, deniesAll, deniesAll)
	require.Equal(t, "the same as for s1", v.Faults[1].Remedy)
	v.Faults = append(v.Faults, FaultView{Code: "state_not_kept", Text: backend.ErrShut.Error()}, FaultView{Code: view.CodeTooFewServers})
	all := DiagnosesOf(v)
	require.Len(t, all, 1)
	require.Contains(t, all[0].Action, "give every monitor the new one")
}
