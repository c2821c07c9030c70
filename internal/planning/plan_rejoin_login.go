package planning

import (
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/attach"
	"github.com/lockstep-ha/lockstep/internal/dialect"
	"github.com/lockstep-ha/lockstep/internal/dialect/mariadb"
	"github.com/lockstep-ha/lockstep/internal/dialect/mysql"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

const (
	// drainLimit is how long a MariaDB replica may receive nothing while it applies its relay log.
	drainLimit = 10 * time.Second
	// drainableLag is the lag up to which that is tried automatically.
	drainableLag = 2
)

// OldLogin describes a replica that is connected with a password from before a change.
type OldLogin struct {
	Source string
	// SeenAt is when the replica was asked.
	SeenAt time.Duration
	// Replaceable is set if the source has just accepted the configured password.
	Replaceable bool
	// Reloaded is set if the password in this monitor's configuration has changed.
	Reloaded bool
}

// renewsLogin reports whether the rejoin only has to give the server the configured password. An operator's rejoin
// also moves a replica from below another one.
func (j *rejoinPlanner) renewsLogin(automatic bool) bool {
	old, found := j.c.OldLogins[j.s.Name]
	stray, _ := Stray(j.c, j.i)
	return found && stray == "" && joinable(&j.s) && (automatic || old.Source == j.primary.Name)
}

// planLogin changes the login of a connected replica and nothing else.
func (j *rejoinPlanner) planLogin(h History, automatic bool) (Plan, error) {
	c, k, s := j.c, j.k, j.s
	old := c.OldLogins[s.Name]
	link := c.linkFrom(j.i, c.Index(old.Source))
	if link == nil || link.IO != "Yes" || link.SQL != "Yes" {
		k.refuse("not_receiving", "start its replication", "%s does not replicate from %s", s.Name, old.Source)
		return Plan{}, k.err()
	}
	if !old.Replaceable {
		k.doubt("login_refused", "check replication_password; override if that login works from the replica's host",
			"it is not certain that %s accepts the configured replication login from %s", old.Source, s.Name)
	}
	// A pair has no other way. Its commits pause, and its primary goes on alone if the replica does not reconnect.
	if acknowledgers := topology.Acknowledgers(c.Servers, c.Graph, c.Primary); slices.Contains(acknowledgers, j.i) &&
		len(acknowledgers) <= j.primary.SemiSync.Acknowledgements() && !c.mayGoAlone() {
		k.doubt("no_acknowledger", "add a semi-sync replica, or override to have commits wait until it has reconnected",
			"%s needs the acknowledgements of %s, which has to reconnect to change its password", j.primary.Name, s.Name)
	}
	if s.Flavor != topology.MySQL {
		j.checkRelayLog(link, h, automatic)
	}
	if err := k.err(); err != nil {
		return Plan{}, err
	}
	return Plan{Kind: operation.Rejoin, To: s.Name, Reason: s.Name + " connected before the replication password was changed",
		Overrides: k.overrides,
		Steps:     append(j.changeLogin(link, old.Source), confirm(s.Name, old.Source))}, nil
}

// checkRelayLog refuses a MariaDB replica that cannot do without its relay log soon: CHANGE MASTER discards it.
func (j *rejoinPlanner) checkRelayLog(link *topology.Replication, h History, automatic bool) {
	switch s := j.s; {
	case link.Delay == 0 && automatic && (link.SecondsBehind != topology.Yes || link.Seconds > drainableLag):
		j.k.refuse("lagging", "wait", "%s is %d s behind", s.Name, link.Seconds)
	case link.Delay > 0 && j.c.OldLogins[s.Name].Source != j.primary.Name:
		j.k.refuse("gtid", "rejoin "+s.Name+", which moves it to the primary",
			"%s is delayed, and its source may have purged what it has not applied", s.Name)
	case link.Delay > 0:
		if v := canServe(j.primary, h, s.CurrentPos); !v.OK {
			j.k.refuse("gtid", "wait until it has applied more", "%s could not fetch its relay log again: %s", s.Name, v)
		}
	}
}

// keepsRelayLog reports whether a channel can be repointed while it applies its relay log.
func keepsRelayLog(s topology.Server, link *topology.Replication) bool {
	return s.Flavor == topology.MySQL && link.UsesGTID
}

// lacksOnlyLogin reports whether the server has the right source and a running applier, but cannot log in.
func (j *rejoinPlanner) lacksOnlyLogin() bool {
	link := j.c.linkFrom(j.i, j.c.Primary)
	return link != nil && link.SQL == "Yes" && (LoginOutdated(j.c, j.i) || attach.RefusedWithoutTLS(*link))
}

// replaceLogin gives the configured login to a replica that cannot connect. It may have connected and acknowledged commits
// since the probe, so its relay log is spared all the same.
func (j *rejoinPlanner) replaceLogin(b builder, first preamble) ([]Step, error) {
	r := repointing{server: j.i, channel: j.link.Name, source: j.primary, demote: attach.Demotes(&j.s),
		rewind: b.rewinds(j.i, j.primary), first: first}
	r.kept.Account = j.s.PreferOwnLogin == topology.Yes && !attach.AccountFails(j.link)
	if keepsRelayLog(j.s, j.link) {
		return b.redirect(r, j.link)
	}
	// The rollback of a long wait would start an applier that an operator has stopped meanwhile.
	if j.link.Delay == 0 && j.s.Unapplied(j.link) > 0 {
		j.k.refuse("lagging", "wait", "%s has to apply its relay log before it gets the configured login", j.s.Name)
		return nil, j.k.err()
	}
	steps, err := b.repoint(r)
	if err != nil {
		return nil, err
	}
	steps[0].milestone = irreversible // a later rollback could only undo an operator's stop
	return append(j.stopReceiving(j.link, j.primary.Name), steps...), nil
}

// stopReceiving stops the IO thread. On MariaDB it then waits until the relay log can be discarded.
func (j *rejoinPlanner) stopReceiving(link *topology.Replication, source string) []Step {
	s, stop := j.s, stopIO(j.s, link.Name)
	stop.undo = []string{dialect.Of(s).StartReplica(link.Name)}
	steps := []Step{stopIOStep(s.Name, asyncLimit, s.Name+" receives nothing", stop)}
	if s.Flavor == topology.MySQL {
		return steps
	}
	what, dispensable := "it has applied all that it has received", relayLogApplied(s.Name, source, true)
	if link.Delay > 0 {
		what, dispensable = "another replica has applied all that it has received", appliedElsewhere(s.Name, source)
	}
	return append(steps, waitStep("wait for the relay log", s.Name, what, drainLimit,
		"no acknowledged transaction depends on its relay log", all(ioStaysStopped(s.Name, link.Name), dispensable)))
}

// changeLogin stops the IO thread, and starts it with the configured login. On MySQL the applier keeps running, so that
// the relay log stays.
func (j *rejoinPlanner) changeLogin(link *topology.Replication, source string) []Step {
	s, d, p := j.s, dialect.Of(j.s), j.b.p
	change := func(password string) []string {
		return []string{mysql.Of(s).ChangeLogin(link.Name, p.ReplicationUser, password), d.StartReceiving(link.Name)}
	}
	if s.Flavor != topology.MySQL {
		change = func(password string) []string {
			login := mariadb.ChangeLogin(link.Name, p.ReplicationUser, password)
			if link.HeartbeatPeriod > 0 { // CHANGE MASTER would set it to half of slave_net_timeout
				login += fmt.Sprintf(", MASTER_HEARTBEAT_PERIOD=%g", link.HeartbeatPeriod.Seconds())
			}
			return []string{d.StopReplica(link.Name), login, d.StartReplica(link.Name)}
		}
	}
	steps := j.stopReceiving(link, source)
	return append(steps, newStep("change replication password", s.Name, asyncLimit, s.Name+" logs in as configured", statement{
		sql: change(p.ReplicationPassword), shown: change(mariadb.Masked), async: true, stopsReplica: s.Flavor != topology.MySQL,
		tookEffect: func(s topology.Server) bool { return !ioStopped(link.Name)(s) },
	}))
}

// appliedElsewhere holds when a replica has applied its relay log, or another replica has applied the same.
func appliedElsewhere(server, source string) condition {
	return func(c Cluster, since time.Duration) (bool, string) {
		i := c.Index(server)
		link := c.linkFrom(i, c.Index(source))
		if s := c.Servers[i]; !s.Up() || s.SentAt < since || link == nil {
			return false, server + " has not answered since"
		}
		return slices.ContainsFunc(c.Graph.Below(c.Index(source), false), func(k int) bool {
			return c.Servers[k].Up() && hasApplied(c.Servers[k], link.Received)
		}), fmt.Sprintf("no replica has applied %s", link.Received)
	}
}
