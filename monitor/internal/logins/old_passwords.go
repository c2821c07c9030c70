package logins

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/internal/backend"
	"github.com/lockstep-ha/lockstep/internal/base/accounts"
	"github.com/lockstep-ha/lockstep/internal/base/report"
	"github.com/lockstep-ha/lockstep/internal/planning"
	"github.com/lockstep-ha/lockstep/monitor/internal/background"
	"github.com/lockstep-ha/lockstep/monitor/internal/env"
	"github.com/lockstep-ha/lockstep/topology"
)

const (
	// passwordInterval bounds how long the verdict stays ready after a password change that the monitors do not know.
	passwordInterval = 5 * time.Second
	// oldLoginInterval replaces it while a replica has an old password.
	oldLoginInterval = 2 * time.Second
	// proofLasts is how long a successful login justifies giving its password to a replica.
	proofLasts = 3 * oldLoginInterval
)

// oldLogins finds replicas that are connected with a password from before a change. They would be refused at their
// next connection, and commits that need their acknowledgement would hang.
type oldLogins struct {
	logins  *account
	queries *background.Queries[askedAges]
	ages    map[string]askedAges
	// dated is the IO thread of each replica whose age its source has shown.
	dated map[string]uint64
	// changedAt is when each server was first seen with its current password of replication_user.
	changedAt map[string]time.Duration

	user, password string
	// reloaded are the replicas that were connected when the configured login changed, at reloadedAt, each with its
	// IO thread; zero until that is known. They matter if the grant tables cannot be read or accept both passwords.
	reloaded   map[string]uint64
	reloadedAt time.Duration

	found map[string]planning.OldLogin
	// current is planning.Cluster.CurrentLogins.
	current []string
	// worked is the login with which each replica was last seen connected.
	worked map[string]workedLogin
	// judgeLogin says whether the configured account would work, and verdicts are its last answers.
	judgeLogin func(source, replica string, link *topology.Replication) accounts.Verdict
	verdicts   map[string]accounts.Verdict
	// accountsChanged is told of a server on which an account of replication_user was created or got a password.
	accountsChanged func(server string)
}

type workedLogin struct {
	user string
	// outdated is true if the source has had another password since.
	outdated bool
	// current is true if it has not. Both are false if the age of the connection or of the password is unknown.
	current bool
}

type askedAges struct {
	backend.LoginAges
	askedAt time.Duration
	// replicas is what the server shows as a source.
	replicas dating
}

func newOldLogins(l *account) *oldLogins {
	return &oldLogins{logins: l, queries: background.NewQueries[askedAges](), ages: map[string]askedAges{},
		changedAt: map[string]time.Duration{}, reloaded: map[string]uint64{}, worked: map[string]workedLogin{},
		dated: map[string]uint64{}, verdicts: map[string]accounts.Verdict{}, accountsChanged: func(string) {}}
}

func (c *oldLogins) poll(ctx context.Context, e *env.Env, in Input) {
	if e.Policy.ReplicationUser == "" {
		return
	}
	graph := topology.NewGraph(in.Servers)
	c.noteReload(e, in, graph)
	for _, a := range c.queries.Answers() {
		if a.Err == nil {
			c.record(a.Server, a.Value, in.Now)
			c.date(a.Value.replicas, e.Clock.Now())
		}
	}
	c.find(in, graph)
	users := []string{c.user}
	for _, link := range graph.Links {
		if user := topology.LinkTo(in.Servers, graph, link.Source, link.Replica).User; !slices.Contains(users, user) {
			users = append(users, user)
		}
	}
	for i := range in.Servers {
		name, flavor := in.Servers[i].Name, in.Servers[i].Flavor
		if len(c.found) > 0 {
			c.queries.Next[name] = min(c.queries.Next[name], in.Now+oldLoginInterval)
		} else if c.queries.Rests(in.AllClear, in.Now, name, passwordInterval) {
			continue
		}
		if c.queries.IsDue(&in.Servers[i], in.Now) {
			undated := c.undated(in.Servers, graph, i)
			c.queries.Start(ctx, name, in.Now+passwordInterval, func() (askedAges, error) {
				ages, err := in.Fleet.LoginAges(ctx, name, flavor, users)
				if unavailable(err) {
					err = nil
				}
				return askedAges{ages, in.Now, askDating(ctx, in.Fleet, name, users, undated)}, err
			})
		}
	}
}

func (c *oldLogins) noteReload(e *env.Env, in Input, graph topology.Graph) {
	user, password := e.Policy.ReplicationUser, e.Policy.ReplicationPassword
	if c.user != "" && (user != c.user || password != c.password) {
		for _, l := range graph.Links {
			if link := topology.LinkTo(in.Servers, graph, l.Source, l.Replica); link.User == c.user || link.User == user {
				c.reloaded[in.Servers[l.Replica].Name] = 0
			}
		}
		c.reloadedAt = in.Now
		clear(c.queries.Next)
	}
	c.user, c.password = user, password
	for i := range in.Servers {
		if s := &in.Servers[i]; s.Up() && s.ReplicationKnown && len(s.Replication) == 0 {
			delete(c.reloaded, s.Name) // it has no login left, as after a reinstallation
		}
	}
}

func (c *oldLogins) record(server string, a askedAges, now time.Duration) {
	if before, known := c.ages[server]; !known || before.Changes[c.user].Stamp != a.Changes[c.user].Stamp {
		if c.changedAt[server] = now; known {
			c.logins.passwordChanged(server)
			c.accountsChanged(server)
		}
	}
	if before := c.ages[server]; a.Thread == before.Thread { // the age that a server shows can start again
		a.StartedBy = min(a.StartedBy, before.StartedBy)
	}
	if _, known := c.ages[server]; !known && a.Thread != 0 {
		clear(c.queries.Next) // its source can date it now
	}
	c.ages[server] = a
	switch thread, marked := c.reloaded[server]; {
	case !marked || a.Thread == 0 || a.askedAt < c.reloadedAt:
	case thread == 0:
		c.reloaded[server] = a.Thread
	case thread != a.Thread:
		delete(c.reloaded, server)
	}
}

func (c *oldLogins) find(in Input, graph topology.Graph) {
	before := c.found
	c.found, c.current = nil, nil
	for _, l := range graph.Links {
		replica, source := &in.Servers[l.Replica], in.Servers[l.Source].Name
		link := topology.LinkTo(in.Servers, graph, l.Source, l.Replica)
		if !replica.Up() || link.IO != "Yes" || replica.Maintenance || replica.Name == in.Primary {
			continue
		}
		ages := c.ages[replica.Name]
		// A secondary may be reloaded after the primary monitor has given the replicas the password.
		thread, reloaded := c.reloaded[replica.Name]
		reloaded = reloaded && in.Leads
		_, wasOld := before[replica.Name]
		if predates := c.dateLogin(replica, source, link.User, wasOld); !reloaded && !predates {
			onlyChannel := len(replica.Replication) == 1 // otherwise the thread may be that of another one
			if onlyChannel && c.worked[replica.Name].current && link.User == c.user && c.logins.works(source) {
				c.current = append(c.current, replica.Name)
			}
			continue
		}
		if c.found == nil {
			c.found = map[string]planning.OldLogin{}
		}
		proof, works := c.logins.hurry(source, in.Now+oldLoginInterval)
		_, asked := c.ages[source]
		v := c.judgeLogin(source, replica.Name, link)
		works = works && v.Works == topology.Yes
		c.verdicts[replica.Name] = cmp.Or(v, c.verdicts[replica.Name]) // there is none while the accounts are being read
		c.found[replica.Name] = planning.OldLogin{
			Source: source, SeenAt: ages.askedAt, Reloaded: reloaded,
			Replaceable: works && asked && proof >= c.changedAt[source] && in.Now-proof < proofLasts && (!reloaded || thread != 0),
		}
	}
}

// dateLogin notes with which password a replica has connected, and reports whether that was before the password's last change.
func (c *oldLogins) dateLogin(replica *topology.Server, source, user string, wasOld bool) bool {
	ages := c.ages[replica.Name]
	change, changed := c.ages[source].Changes[user]
	started := max(ages.StartedBy, replica.StartedAt) // a restarted server uses the same ids again
	// A thread of MySQL is not recognized in every state.
	older := (ages.Thread == 0 && wasOld) || (ages.Thread != 0 && started < change.After)
	dated := changed && ages.Thread != 0
	if ages.Thread != 0 || c.worked[replica.Name].user != user {
		c.worked[replica.Name] = workedLogin{user, dated && older, dated && !older}
	}
	return changed && older
}

// mayBeSuperseded reports whether a replica connected before a reload changed the password, and no server shows whether the
// account's password has changed too.
func (c *oldLogins) mayBeSuperseded(replica string) bool {
	_, reloaded := c.reloaded[replica]
	for _, ages := range c.ages {
		if _, shown := ages.Changes[c.user]; shown {
			return false
		}
	}
	return reloaded
}

func (c *oldLogins) report(r *Report) {
	for name := range c.queries.Pending {
		_, answered := c.ages[name]
		r.Pending = r.Pending || !answered
	}
	for i := range r.Faults {
		if f := &r.Faults[i]; f.Code == topology.CodeOldPassword && c.accountInDoubt(f.Server) {
			f.Case = report.LoginInDoubt
			if c.verdicts[f.Server].Works == topology.No {
				f.Case |= report.LoginFails
			}
		}
	}
}

// accountInDoubt reports whether the configured login works from the monitor's host, but perhaps not from that of a replica.
func (c *oldLogins) accountInDoubt(replica string) bool {
	return c.verdicts[replica].Reason != "" && c.logins.works(c.found[replica].Source)
}

// annotate puts the fault on the server, where readiness finds it.
func (c *oldLogins) annotate(sv *topology.Server) {
	old, found := c.found[sv.Name]
	if !found {
		return
	}
	change, remedy := "the replication password was changed", "give every monitor the new replication_password and "
	if old.Reloaded && !c.worked[sv.Name].outdated {
		change, remedy = "this monitor was reloaded with another replication login", "check replication_password in every monitor, and "
	}
	remedy += topology.ReloadPassword
	if v := c.verdicts[sv.Name]; c.accountInDoubt(sv.Name) {
		change = "the replication account was changed (" + v.Reason + ")"
		remedy = "make sure that the configured login works from that host"
		if v.Works == topology.No {
			remedy = "on the primary, " + v.Remedy
		}
	}
	sv.Faults = append(slices.Clip(sv.Faults), topology.Fault{Code: topology.CodeOldPassword, Remedy: remedy,
		Text: fmt.Sprintf("%s connected to %s before %s, and may be refused at its next connection", sv.Name, old.Source, change)})
}
