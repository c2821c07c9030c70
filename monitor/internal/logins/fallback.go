package logins

import (
	"slices"

	"github.com/lockstep-ha/lockstep/internal/base/accounts"
	"github.com/lockstep-ha/lockstep/internal/base/attach"
	"github.com/lockstep-ha/lockstep/internal/util/sqlcode"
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
	case len(c.account.refusing()) > 0:
		return topology.Yes
	case !otherUser && c.oldLogins.mayBeSuperseded(sv.Name):
		return topology.No
	case len(c.hosts.refused) > 0:
		return topology.Yes
	case seen && (c.account.unverified() || otherUser && slices.Contains(c.hosts.undecided, sv.Name)):
		return topology.Yes
	}
	return topology.Unknown
}

// judgeLogin says whether the source of a channel would accept the configured account on it.
func (c *Checks) judgeLogin(source, replica string, link *topology.Replication) accounts.Verdict {
	a, answered := c.hosts.answers[source]
	user := a.accounts[c.hosts.setup.user]
	tried := c.account.works(source) && !c.account.unprivileged[source]
	switch {
	case c.hosts.queries != nil && (!answered || user.Limited() && c.hosts.queries.Pending[source]):
		return accounts.Verdict{}
	case len(user.Hosts) == 0 && tried: // the accounts cannot be read, so nothing speaks against the monitor's own login
		return accounts.Verdict{Works: topology.Yes}
	case len(user.Hosts) == 0:
		return accounts.Verdict{}
	case len(user.Hosts) == 1 && tried && link.User == user.Name: // both have logged in to this very account
		user = user.Without(accounts.Doubts | accounts.OtherPassword)
	}
	v, _ := c.hosts.seen[replica].JudgeAtSource(user, link.TLS)
	return v
}

// needsLogin is topology.Server.NeedsLogin. A network error is no reason, because the channel's login may be the one that works.
func (c *Checks) needsLogin(sv *topology.Server, primary string) bool {
	if len(sv.Replication) != 1 || sv.Replication[0].IO == "Yes" {
		return false
	}
	link, p := &sv.Replication[0], &c.env.Policy
	otherTLS := len(attach.CompareTLS(link, p.ReplicationTLS, p.ReplicationTLSOptions[sv.Name])) > 0
	if !attach.AccountFails(link) {
		return otherTLS && link.IOErrno == sqlcode.SSLConnectionError
	}
	works := c.judgeLogin(primary, sv.Name, link).Works
	untried := works == topology.Unknown && (otherTLS || link.User != p.ReplicationUser)
	return (works == topology.Yes || untried) && c.account.refusing()[primary] == ""
}

// findUnusableSources says, by server, why no replica could use the configured account there. A missing privilege counts only if
// both the monitor's own login and all accounts of that name show it.
func (c *Checks) findUnusableSources() map[string]string {
	reasons := c.account.refusing()
	for server := range c.account.unprivileged {
		user := c.hosts.answers[server].accounts[c.hosts.setup.user]
		if len(user.Hosts) > 0 && user.CommonFlaws()&accounts.NoPrivilege != 0 {
			reasons[server] = "the account lacks REPLICATION SLAVE"
		}
	}
	return reasons
}
