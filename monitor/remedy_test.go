package monitor

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/base/members"
	"github.com/lockstep-ha/lockstep/topology"
)

func TestFailoverIsOfferedForAPrimaryThatDoesNotServe(t *testing.T) {
	for code, offered := range map[string]bool{
		"primary_busy": true, "disk_full": true, "offline_mode": true, "max_connections": true, "too_many_connections": true,
		"no_new_connections": true, "writes_locked": false, "commits_wait": false, "disk_low": false,
	} {
		v := View{Tick: 1, Holder: HolderCanFailOver, Monitors: []PeerView{{Primary: true, Operates: true}},
			outage: outageFacts{primary: "s1"},
			Faults: []FaultView{{Code: code, Server: "s2", Remedy: "mend it"}, {Code: code, Server: "s1", Remedy: "mend it"}}}
		offerFailover(&v, "s1")
		require.Equal(t, "mend it", v.Faults[0].Remedy, "a replica")
		require.Equal(t, offered, strings.HasSuffix(OutageOf(v).Remedy, "lockstepctl failover --force"), code)
		require.Equal(t, code != "disk_low", v.obstacle("s1").Code == code, code)
	}
}

func TestRemedyForAReinstalledServerComesFirst(t *testing.T) {
	const up, denied = topology.Answered, topology.AccessDenied
	add := members.IfReinstalled("s2", "db2:3306")
	last := "check user; " + add
	for name, x := range map[string]struct {
		s1, s2       topology.Evidence
		s1Refuses    bool
		remedy, want string
	}{
		"only it refuses":            {up, denied, false, "check user", add + "; otherwise check user"},
		"all refuse":                 {denied, denied, true, "check user", last},
		"the password has changed":   {up, denied, true, "check user", last},
		"an old connection survives": {up, up, false, "check user", "check user"},
		"the account is locked":      {up, denied, false, "unlock it", "unlock it"},
	} {
		v := View{Faults: []FaultView{{Code: "access_denied", Server: "s2", Remedy: x.remedy}}}
		if x.s1Refuses {
			v.Faults = append(v.Faults, FaultView{Code: "access_denied", Server: "s1"})
		}
		offerReinstall(&v, []topology.Server{
			{Settings: topology.Settings{Name: "s1"}, Evidence: x.s1},
			{Settings: topology.Settings{Name: "s2", Address: "db2:3306"}, Evidence: x.s2, AccountUnknown: x.remedy == "check user"},
		})
		require.Equal(t, x.want, v.Faults[0].Remedy, name)
	}
}
