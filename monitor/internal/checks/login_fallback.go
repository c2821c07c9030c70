package checks

import (
	"slices"

	"github.com/lockstep-ha/lockstep/topology"
)

// preferOwnLogin is topology.Server.PreferOwnLogin. The configured account is the rule, because the monitor tests only
// that one. A channel's own is better if the configured one is refused, or if only the channel's is known to work.
func (c *Checks) preferOwnLogin(sv *topology.Server) topology.Tri {
	if len(sv.Replication) == 0 {
		return topology.Unknown
	}
	last, seen := c.oldLogins.worked[sv.Name]
	seen = seen && slices.ContainsFunc(sv.Replication, func(link topology.Replication) bool { return link.User == last.user })
	if !seen {
		last = workedLogin{user: sv.Replication[0].User}
	}
	otherUser := last.user != c.env.Policy.ReplicationUser
	switch {
	case last.outdated, otherUser && c.hosts.dropped(last.user):
		return topology.No
	case len(c.Logins.refusing()) > 0:
		return topology.Yes
	case !otherUser && c.oldLogins.mayBeSuperseded(sv.Name):
		return topology.No
	case len(c.hosts.refused) > 0:
		return topology.Yes
	case seen && (c.Logins.Unverified() || otherUser && slices.Contains(c.hosts.undecided, sv.Name)):
		return topology.Yes
	}
	return topology.Unknown
}
