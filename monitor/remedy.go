package monitor

import (
	"fmt"
	"slices"

	"github.com/lockstep-ha/lockstep/internal/base/accounts"
	"github.com/lockstep-ha/lockstep/internal/util/human"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/topology"
)

// placeGrants says where the statements belong that give the monitor's account what it
// lacks: on the primary, from where they reach the others. Where only a replica lacks it,
// they belong there, and not into its binary log: with transactions of its own it could not
// replicate any more. What is said can be pasted as it is.
func placeGrants(faults []FaultView, servers []topology.Server, primary int) {
	lacks := func(f FaultView) bool {
		return f.Code == topology.CodeMissingPrivilege || f.Code == topology.CodeCannotOperate
	}
	if writable := func(s topology.Server) bool { return s.Writable() }; primary < 0 {
		primary = slices.IndexFunc(servers, writable) // without the privileges none may be chosen
		if primary >= 0 && slices.ContainsFunc(servers[primary+1:], writable) {
			primary = -1
		}
	}
	name := ""
	if primary >= 0 {
		name = servers[primary].Name
	}
	onPrimary := slices.IndexFunc(faults, func(f FaultView) bool { return lacks(f) && f.Server == name })
	statements := ""
	if onPrimary >= 0 {
		statements = faults[onPrimary].Remedy
	}
	for i := range faults {
		f := &faults[i]
		switch at := snapshot.Index(servers, f.Server); {
		case !lacks(*f) || f.Remedy == "" || at < 0:
		case f.Server == name:
			f.Remedy += fmt.Sprintf("; -- on %s, the primary: it reaches the others by replication", name)
		case f.Remedy == statements:
			f.Remedy = fmt.Sprintf("the same on %s, the primary: it reaches %s by replication", name, f.Server)
		default:
			f.Remedy = accounts.Unlogged(f.Remedy, &servers[at])
		}
	}
}

// takesCommands reports whether there is a primary monitor that can run operations.
func (v *View) takesCommands() bool {
	return slices.ContainsFunc(v.Monitors, func(p PeerView) bool { return p.Primary && p.Operates })
}

// enough says how many of some servers are needed.
func enough(servers []string, n int) string {
	switch {
	case n == 1:
		return human.List(servers, "or")
	case n < len(servers):
		return fmt.Sprintf("%d of %s", n, human.List(servers, "and"))
	}
	return human.List(servers, "and")
}
