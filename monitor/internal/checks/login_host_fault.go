package checks

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/lockstep-ha/lockstep/internal/base/accounts"
	"github.com/lockstep-ha/lockstep/internal/base/attach"
	"github.com/lockstep-ha/lockstep/internal/util/sqlquote"
	"github.com/lockstep-ha/lockstep/topology"
)

// hostFault describes the hosts from which a server refuses the replication account.
func hostFault(server, user string, hosts accounts.HostPatterns, refused []sighting) topology.Fault {
	var who, missing, otherPassword, anonymous, create []string
	for _, from := range refused {
		peers := from.refusedBy(hosts)
		if len(peers) == len(from.peers) {
			who = append(who, from.servers...)
		} else {
			who = append(who, strings.Join(from.servers, " or "))
		}
		for _, p := range peers {
			missing = append(missing, p.String())
			hiding := hosts.Matching(hosts.OtherPassword, p)
			if otherPassword = append(otherPassword, hiding...); len(hiding) == 0 {
				create = append(create, p.String())
				anonymous = append(anonymous, hosts.Matching(hosts.Anonymous, p)...)
			}
		}
	}
	var causes, remedies []string
	if len(otherPassword) > 0 {
		names := accountNames(user, otherPassword)
		causes = append(causes, names+" has another password")
		remedies = append(remedies, "give "+names+" the configured replication_password")
	}
	if len(anonymous) > 0 {
		causes = append(causes, "the anonymous account "+accountNames("", anonymous)+" takes precedence")
	} else if len(create) > 0 {
		causes = append(causes, "it exists only for "+quoted(slices.Concat(hosts.Patterns, hosts.OtherPassword)))
	}
	if len(create) > 0 {
		alternative := " (or one account whose host covers all servers)"
		if len(anonymous) > 0 {
			alternative = ""
		}
		remedies = append(remedies, "create "+accountNames(user, create)+alternative+
			" with the configured replication_password, and grant it REPLICATION SLAVE")
	}
	return topology.Fault{Code: attach.CodeHostRefused,
		Text: fmt.Sprintf("replication_user %q does not cover the host of %s (%s): on %s %s", user,
			strings.Join(distinct(who), ", "), strings.Join(distinct(missing), ", "), server, strings.Join(causes, ", and ")),
		Remedy: "on the primary, " + strings.Join(remedies, "; ")}
}

func distinct(texts []string) []string { return slices.Compact(slices.Sorted(slices.Values(texts))) }

func accountNames(user string, hosts []string) string {
	var names []string
	for _, host := range distinct(hosts) {
		names = append(names, sqlquote.OneLine(user)+"@"+sqlquote.OneLine(host))
	}
	return strings.Join(names, ", ")
}

func quoted(patterns []string) string {
	out := make([]string, len(patterns))
	for i, pattern := range patterns {
		out[i] = strconv.Quote(pattern)
	}
	return strings.Join(out, ", ")
}
