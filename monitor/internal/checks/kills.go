package checks

import (
	"context"
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/ability"
	"github.com/lockstep-ha/lockstep/internal/base/acks"
	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/monitor/internal/env"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// kills finds commits that a primary, present or former, has confirmed although no replica has them.
type kills struct {
	clients *evidence.Clients
	queries *queries[acks.Counters]
	servers map[string]*unacknowledged
	// reported are the servers with such commits. A flashback raises the same counter, after it has disconnected the clients.
	reported map[string]bool
}

// unacknowledged follows one server. kills applies to MariaDB, and shutdowns to MySQL.
type unacknowledged struct {
	kills     evidence.Kills
	shutdowns evidence.Shutdowns
	recalled  evidence.Recalled
	exposure  evidence.Exposure
	// askedAt is when the last query for the counters began.
	askedAt time.Duration
	primary bool
}

func (u *unacknowledged) doubt() evidence.Doubt {
	return u.exposure.AddTo(u.recalled.With(&u.kills, &u.shutdowns), u.primary)
}

func (u *unacknowledged) missing() gtid.Position { return u.doubt().Missing }

func newKills(clients *evidence.Clients) *kills {
	return &kills{clients, newQueries[acks.Counters](), map[string]*unacknowledged{}, map[string]bool{}}
}

func (k *kills) poll(ctx context.Context, e *env.Env, in Input) {
	for _, a := range k.queries.Answers() {
		if tracked := k.servers[a.Server]; a.Err == nil {
			tracked.kills.Count(a.Value, in.Now)
			tracked.exposure.Count(a.Value, tracked.askedAt, in.Now)
		}
	}
	for i := range in.Servers {
		s := &in.Servers[i]
		name := s.Name
		if k.servers[name] == nil {
			k.servers[name] = &unacknowledged{}
		}
		tracked, servers := k.servers[name], withoutNeighbors(e, in.Servers, i)
		if in.Doubts != nil {
			tracked.recalled = evidence.Recall(in.Doubts[name], in.Now)
			tracked.exposure.Recall(in.Doubts[name], in.Now)
		}
		tracked.primary = name == in.Primary || name == in.Recorded
		if in.Primary != "" && name != in.Primary && len(s.Replication) > 0 {
			tracked.exposure.ObserveReplica()
		} else {
			tracked.exposure.Observe(servers, i, k.clients.FellBack(name))
		}
		tracked.recalled.Observe(servers, i)
		tracked.kills.Observe(servers, i)
		tracked.shutdowns.Observe(servers, i)
		before := k.reported[name]
		k.reported[name] = !tracked.missing().IsEmpty() && (in.Released == nil || !in.Released(s))
		if !before && k.reported[name] {
			e.Log.Warn().Str("event", "unacknowledged_commits").Str("server", name).Stringer("gtid", tracked.missing()).
				Msg("commits were confirmed without a semi-sync acknowledgement, and no other server is known to have them")
		}
		if in.Fleet.Lacks(ability.Side) || !evidence.Killable(s) || name != in.Primary && len(s.Replication) > 0 {
			delete(k.queries.Health, name)
		} else if k.queries.IsDue(s, in.Now) {
			tracked.askedAt = in.Now
			k.queries.Start(ctx, name, in.Now+acksInterval, func() (acks.Counters, error) {
				return acks.ParseCounters(in.Fleet.Look(ctx, name, acks.CountersStatement))
			})
		}
	}
}

// withoutNeighbors hides what the barred neighbors of server i have received, because a failover may give that up.
func withoutNeighbors(e *env.Env, servers []topology.Server, i int) []topology.Server {
	rule := e.Policy.Acknowledgers(servers)
	for j := range servers {
		if j != i && rule.Bars(&servers[i], &servers[j]) && !evidence.MayAcknowledge(&servers[j]) && len(servers[j].Replication) > 0 {
			servers = snapshot.Amend(servers, j, func(s *topology.Server) { *s = topology.Server{} })
		}
	}
	return servers
}

// doubt is what is known of one server.
func (k *kills) doubt(server string) (d evidence.Doubt) {
	if tracked := k.servers[server]; tracked != nil {
		d = tracked.doubt()
	}
	return d
}

// Doubts returns what is known of each server's commits without an acknowledgement.
func (c *Checks) Doubts() map[string]evidence.Doubt {
	doubts := make(map[string]evidence.Doubt, len(c.kills.servers))
	for name, tracked := range c.kills.servers {
		doubts[name] = tracked.doubt()
	}
	return doubts
}

func (k *kills) report(e *env.Env, s *snapshot.Snapshot, r *Report) {
	for _, name := range e.Servers {
		suspended := func(f snapshot.Fault) bool { return f.Code == evidence.CodeSuspended && f.Server == name }
		if !k.reported[name] || slices.ContainsFunc(r.Faults, suspended) { // turning semi-sync off confirms the waiting commits
			continue
		}
		tracked, cause := k.servers[name], "as while semi-sync was off or after a KILL"
		remedy := "start " + name + " if it is down, and let a replica fetch them"
		switch {
		case tracked.kills.Missing() != "":
			cause = "as after a KILL (Rpl_semi_sync_master_no_tx)"
			remedy = "start or reconnect a replica before " + name + " fails, and stop whatever sends KILL to waiting commits"
		case tracked.doubt().ShutDown:
			cause = "because it was shut down while they waited"
		}
		if name != s.Primary.Current {
			remedy = "save them and apply them to the primary before you restart or rebuild " + name + " (docs/runbooks/errant.md)"
		}
		r.fault("unacknowledged_commits", name, name+" has confirmed commits without a semi-sync acknowledgement, "+cause+
			", and no other server is known to have its transactions up to "+tracked.missing().String(), remedy)
	}
}
