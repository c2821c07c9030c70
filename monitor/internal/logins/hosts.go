package logins

import (
	"context"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/accounts"
	"github.com/lockstep-ha/lockstep/monitor/internal/background"
	"github.com/lockstep-ha/lockstep/monitor/internal/env"
	"github.com/lockstep-ha/lockstep/topology"
)

// remedyRetry replaces loginInterval while a host is refused or a privilege is missing, so that the fault ends soon after its remedy.
const remedyRetry = 5 * time.Second

// loginHosts checks that the replication account covers the hosts of the servers. A login shows only that it covers the monitor's.
type loginHosts struct {
	queries *background.Queries[hostsAnswer]
	// setup is the configuration to which the findings belong.
	setup hostsSetup
	// answers are by server.
	answers map[string]hostsAnswer
	// asked are the replicas that were connected to each server at its last query.
	asked map[string][]accounts.Follower
	// seen is from where each server has last connected to another. It outlasts the connection, because a failover needs it.
	seen map[string]sighting

	// refused are the faults, by the server that would refuse.
	refused map[string]topology.Fault
	// undecided are the replicas that may or may not be covered.
	undecided []string
	// unplaced is the primary, if its host matters and nothing shows from which address it would connect.
	unplaced string
}

// login is the configured replication account.
type login struct{ user, password string }

type hostsSetup struct {
	login
	addresses []string
}

func (c *loginHosts) poll(ctx context.Context, e *env.Env, in Input) {
	user := e.Policy.ReplicationUser
	if user == "" {
		return
	}
	c.adopt(login{user, e.Policy.ReplicationPassword}, in.Servers)
	answers := c.queries.Answers()
	for _, a := range answers {
		c.record(a, in.Now)
	}
	if c.forgetAbsent(in.Servers) || len(answers) > 0 {
		c.judge(in.Servers, in.Primary, in.TLS)
	}
	var graph topology.Graph
	limited := c.limited()
	if limited {
		graph = topology.NewGraph(in.Servers)
	}
	for i := range in.Servers {
		s, connected := &in.Servers[i], followers(in.Servers, graph, i)
		switch {
		case len(connected) > 0 && !slices.EqualFunc(connected, c.asked[s.Name], sameFollower):
			c.queries.Expire(s.Name)
		case len(c.refused) > 0:
			c.queries.Next[s.Name] = min(c.queries.Next[s.Name], in.Now+remedyRetry)
		case c.queries.Rests(in.AllClear, in.Now, s.Name, loginInterval):
			continue
		}
		if c.queries.IsDue(s, in.Now) {
			c.asked[s.Name] = connected
			q := &hostsQuestion{*s, c.setup.login, e.MatchPassword, channelUsers(user, in.Servers), connected, c.answers[s.Name]}
			c.queries.Start(ctx, s.Name, in.Now+loginInterval, func() (hostsAnswer, error) { return askHosts(ctx, in.Fleet, q) })
		}
	}
}

// adopt starts again if the account or an address has changed.
func (c *loginHosts) adopt(configured login, servers []topology.Server) {
	addresses := make([]string, 0, 2*len(servers))
	for i := range servers {
		addresses = append(addresses, servers[i].Name, peerAddress(&servers[i]))
	}
	if c.setup.login != configured || !slices.Equal(c.setup.addresses, addresses) {
		*c = loginHosts{queries: background.NewQueries[hostsAnswer](), setup: hostsSetup{configured, addresses},
			answers: map[string]hostsAnswer{}, asked: map[string][]accounts.Follower{}, seen: map[string]sighting{}}
	}
}

func (c *loginHosts) record(a background.Answer[hostsAnswer], now time.Duration) {
	if a.Err != nil {
		c.queries.Next[a.Server] = now + c.queries.Health[a.Server].Retry(loginInterval)
		return
	}
	c.answers[a.Server] = a.Value
	maps.Copy(c.seen, a.Value.seen)
}

// forgetAbsent drops the accounts of the servers that do not answer, which no remedy would reach. It reports whether there were any.
func (c *loginHosts) forgetAbsent(servers []topology.Server) (forgot bool) {
	for i := range servers {
		if _, known := c.answers[servers[i].Name]; known && !servers[i].Up() {
			c.forget(servers[i].Name)
			forgot = true
		}
	}
	return forgot
}

// forget has the accounts of a server read again.
func (c *loginHosts) forget(server string) {
	if c.queries != nil {
		delete(c.answers, server)
		c.queries.Expire(server)
	}
}

// limited reports whether hosts matter. With an account for every host, no process list is read.
func (c *loginHosts) limited() bool {
	for _, a := range c.answers {
		if a.accounts[c.setup.user].Limited() {
			return true
		}
	}
	return false
}

// problem is why a server's accounts are unknown although the monitor may read them.
func (c *loginHosts) problem(server string) error {
	if c.queries == nil {
		return nil
	}
	return background.Unanswered(c.queries.Problem(server))
}

// judge compares the accounts of every server that can be the primary with the hosts of the others.
func (c *loginHosts) judge(servers []topology.Server, primary string, tls bool) {
	c.refused, c.undecided, c.unplaced = map[string]topology.Fault{}, nil, ""
	refused := map[string][]hostRefusal{}
	for i := range servers {
		target := &servers[i]
		hosts := c.answers[target.Name].accounts[c.setup.user]
		if !hosts.Limited() || target.Name != primary && (target.Promotion == topology.MustNot || target.Maintenance) {
			continue
		}
		hosts = hosts.Without(hosts.CommonFlaws()) // the configuration is as likely to be wrong, and the test login reports that
		blamed := c.blamed(target.Name, primary)
		for k := range servers {
			s := &servers[k]
			if k == i || s.Maintenance || s.SameAs != "" {
				continue
			}
			from := c.sightingOf(s, servers, primary)
			v, peers := from.Judge(hosts, tls || len(s.Replication) > 0 && s.Replication[0].TLS)
			if !from.appliesTo(target) {
				v.Works = topology.Unknown
			}
			switch {
			case v.Works == topology.No:
				refused[blamed] = append(refused[blamed], hostRefusal{from.Sighting, v, peers})
			case v.Works == topology.Unknown && s.Name != primary && !c.proven(s, servers, hosts):
				c.undecided = append(c.undecided, s.Name)
			case s.Name == primary && (len(from.Servers) == 0 || from.astray) && !hosts.Everywhere():
				c.unplaced = primary
			}
		}
	}
	for name, refusals := range refused {
		c.refused[name] = hostFault(name, c.setup.user, refusals)
	}
	slices.Sort(c.undecided)
	c.undecided = slices.Compact(c.undecided)
}

// blamed is the server that gets the fault of a target: the primary, if the target only has a copy of its accounts.
func (c *loginHosts) blamed(target, primary string) string {
	if reflect.DeepEqual(c.answers[target].accounts[c.setup.user], c.answers[primary].accounts[c.setup.user]) {
		return primary
	}
	return target
}

// sightingOf also answers for a primary that has not been seen as a replica. It is taken to connect from its own
// address if all other servers do.
func (c *loginHosts) sightingOf(s *topology.Server, servers []topology.Server, primary string) sighting {
	if from, seen := c.seen[s.Name]; seen || s.Name != primary {
		return from
	}
	elsewhere := func(o topology.Server) bool {
		from, seen := c.seen[o.Name]
		return seen && (from.astray || len(from.Servers) > 1 || !slices.Contains(from.Peers[0].IPs, peerIP(&o)))
	}
	if len(c.seen) == 0 || peerIP(s) == "" || slices.ContainsFunc(servers, elsewhere) {
		return sighting{}
	}
	ips := ownIPs(s)
	for i := range servers {
		for _, link := range servers[i].Replication {
			if link.SourceServerID == s.ServerID && isIP(link.Host) {
				ips = append(ips, link.Host)
			}
		}
	}
	return sighting{Sighting: accounts.Sighting{Servers: []string{s.Name}, Peers: []accounts.Peer{{IPs: ips}}}}
}

// proven reports whether s is connected with the configured account, to a server that has it for no other hosts.
func (c *loginHosts) proven(s *topology.Server, servers []topology.Server, hosts accounts.User) bool {
	return slices.ContainsFunc(s.Replication, func(link topology.Replication) bool {
		i := slices.IndexFunc(servers, func(source topology.Server) bool { return source.ServerID == link.SourceServerID })
		if i < 0 || link.IO != "Yes" || link.User != c.setup.user {
			return false
		}
		there := c.answers[servers[i].Name].accounts[link.User].Hosts
		return !slices.ContainsFunc(there, func(pattern string) bool { return !slices.Contains(hosts.Hosts, pattern) })
	})
}

// dropped reports whether a server is known to have no account with a user name.
func (c *loginHosts) dropped(user string) bool {
	for _, a := range c.answers {
		if hosts, asked := a.accounts[user]; asked && len(hosts.Hosts) == 0 {
			return true
		}
	}
	return false
}

func (c *loginHosts) report(r *Report) {
	r.Pending = r.Pending || c.queries.Waiting()
	if len(c.undecided) > 0 && len(c.refused) == 0 {
		r.Notes = append(r.Notes, fmt.Sprintf("replication_user %q is limited to certain hosts, "+
			"and it is unknown whether they include %s: "+
			"lockstepctl prepare tries the login from there", c.setup.user, strings.Join(c.undecided, ", ")))
	}
	if c.unplaced != "" && len(c.refused) == 0 {
		r.Notes = append(r.Notes, fmt.Sprintf("replication_user %q is limited to certain hosts, and it is unknown from which address "+
			"%s would connect as a replica: make sure that the account covers that address", c.setup.user, c.unplaced))
	}
}

// annotate puts the fault on the server, where readiness and the planners find it.
func (c *loginHosts) annotate(sv *topology.Server) {
	if f, refuses := c.refused[sv.Name]; refuses {
		sv.Faults = append(slices.Clip(sv.Faults), f)
	}
}
