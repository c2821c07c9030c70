package monitor

import (
	"slices"
	"strings"

	"github.com/lockstep-ha/lockstep/internal/base/members"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/topology"
)

// adviseDenialsOnce gives the remedy once if several servers deny the monitor's login and none accepts it.
// They have hardly all been reinstalled.
func adviseDenialsOnce(v *View, servers []topology.Server) {
	const denied = "access_denied"
	accepts := func(s topology.Server) bool { return s.Up() && !v.hasFault(s.Name, denied) }
	if slices.ContainsFunc(servers, accepts) || len(v.faultsWith(denied)) < 2 {
		return
	}
	var first *FaultView
	for i := range v.Faults {
		f := &v.Faults[i]
		if f.Code != denied {
			continue
		}
		s := &servers[snapshot.Index(servers, f.Server)]
		switch f.Remedy = strings.TrimSuffix(f.Remedy, "; "+members.IfReinstalled(s.Name, s.Address)); {
		case first == nil:
			first = f
		case f.Remedy == first.Remedy:
			f.Remedy = "the same as for " + first.Server
		}
	}
}
