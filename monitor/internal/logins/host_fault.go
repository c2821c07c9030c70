package logins

import (
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-ha/lockstep/internal/base/accounts"
	"github.com/lockstep-ha/lockstep/internal/base/attach"
	"github.com/lockstep-ha/lockstep/topology"
)

// hostRefusal is a sighting of which a server refuses some hosts.
type hostRefusal struct {
	accounts.Sighting
	accounts.Verdict
	hosts []string
}

// hostFault describes the hosts from which a server refuses the replication account.
func hostFault(server, user string, refusals []hostRefusal) topology.Fault {
	var who, hosts, reasons, remedies []string
	for _, r := range refusals {
		if len(r.hosts) == len(r.Peers) {
			who = append(who, r.Servers...)
		} else {
			who = append(who, strings.Join(r.Servers, " or "))
		}
		hosts, reasons, remedies = append(hosts, r.hosts...), append(reasons, r.Reason), append(remedies, r.Remedy)
	}
	return topology.Fault{Code: attach.CodeHostRefused,
		Text: fmt.Sprintf("replication_user %q does not cover the host of %s (%s): on %s %s", user,
			joinDistinct(who, ", "), joinDistinct(hosts, ", "), server, joinDistinct(reasons, ", and ")),
		Remedy: "on the primary, " + joinDistinct(remedies, "; ")}
}

func joinDistinct(texts []string, separator string) string {
	return strings.Join(slices.Compact(slices.Sorted(slices.Values(texts))), separator)
}
