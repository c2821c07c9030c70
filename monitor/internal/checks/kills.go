package checks

import (
	"context"

	"github.com/lockstep-ha/lockstep/internal/base/acks"
	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/monitor/internal/env"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// kills finds commits that a primary, present or former, has confirmed although no replica has them.
type kills struct {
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
}

func (u *unacknowledged) doubt() evidence.Doubt { return u.recalled.With(&u.kills, &u.shutdowns) }

func (u *unacknowledged) missing() gtid.Position { return u.doubt().Missing }

func newKills() *kills {
	return &kills{newQueries[acks.Counters](), map[string]*unacknowledged{}, map[string]bool{}}
}

func (k *kills) poll(ctx context.Context, e *env.Env, in Input) {
	for _, a := range k.queries.answers() {
		if a.err == nil {
			k.servers[a.server].kills.Count(a.value, in.Now)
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
		if !evidence.Killable(s) || name != in.Primary && len(s.Replication) > 0 {
			delete(k.queries.health, name)
		} else if k.queries.isDue(s, in.Now) {
			k.queries.start(ctx, name, in.Now+acksInterval, func() (acks.Counters, error) {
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

// unreplicated is the position up to which a server has confirmed such commits; empty for none.
func (k *kills) unreplicated(server string) (upTo gtid.Position) {
	if tracked := k.servers[server]; tracked != nil {
		upTo = tracked.missing()
	}
	return upTo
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
		if !k.reported[name] {
			continue
		}
		tracked, cause := k.servers[name], "as after a KILL (Rpl_semi_sync_master_no_tx)"
		remedy := "start or reconnect a replica before " + name + " fails, and stop whatever sends KILL to waiting commits"
		if tracked.doubt().ShutDown {
			cause, remedy = "because it was shut down while they waited", "start "+name+" if it is down, and let a replica fetch them"
		}
		if name != s.Primary.Current {
			remedy = "save them and apply them to the primary before you restart or rebuild " + name + " (docs/runbooks/errant.md)"
		}
		r.fault("unacknowledged_commits", name, name+" has confirmed commits without a semi-sync acknowledgement, "+cause+
			", and no other server is known to have its transactions up to "+tracked.missing().String(), remedy)
	}
}
