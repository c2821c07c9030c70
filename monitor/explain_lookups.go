package monitor

import (
	"cmp"
	"fmt"
	"net"
	"slices"

	"github.com/lockstep-ha/lockstep/internal/base/report"
	"github.com/lockstep-ha/lockstep/internal/util/dialer"
	"github.com/lockstep-ha/lockstep/internal/util/human"
	"github.com/lockstep-ha/lockstep/monitor/internal/view"
	"github.com/lockstep-ha/lockstep/monitor/readiness"
	"github.com/lockstep-ha/lockstep/topology"
)

// lookupFaults reports failing lookups once for all servers that the monitor still reaches. The others have their own fault.
func lookupFaults(names *dialer.Resolver, monitor string, servers []topology.Server) []FaultView {
	var hosts []string
	var first string
	for i := range servers {
		if !servers[i].Up() {
			continue
		}
		if host, problem := names.Problem(servers[i].Address); problem != "" && !slices.Contains(hosts, host) {
			hosts, first = append(hosts, host), cmp.Or(first, problem)
		}
	}
	if hosts == nil {
		return nil
	}
	return []FaultView{{Code: report.CodeNameResolution, Remedy: view.LookupRemedy,
		Text: fmt.Sprintf("the monitor %s uses the last known addresses of %s, because %s", monitor, human.List(hosts, "and"), first)}}
}

// lookupBlockers restates the faults of lookupFaults if replicas would have to look up a new primary. Their hosts probably have the
// same name servers.
func lookupBlockers(faults []FaultView, servers []topology.Server) (blockers []readiness.Blocker) {
	knownByName := func(s topology.Server) bool {
		host, _, _ := net.SplitHostPort(cmp.Or(s.PrivateAddress, s.Address))
		return net.ParseIP(host) == nil
	}
	for _, f := range faults {
		if slices.ContainsFunc(servers, knownByName) {
			blockers = append(blockers, readiness.Blocker{Code: f.Code, Text: f.Text, Remedy: f.Remedy})
		}
	}
	return blockers
}
