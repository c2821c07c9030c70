package checks

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/replicahosts"
	"github.com/lockstep-ha/lockstep/monitor/internal/env"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
)

const unconfiguredInterval = time.Minute

// unconfigured finds replicas that are missing from the configuration. They are notes rather than faults, because
// change-data-capture clients register as replicas too. An account that may not list replicas finds none.
type unconfigured struct {
	queries   *queries[[]replicahosts.Replica]
	connected map[string][]replicahosts.Replica
	// asPrimary has the outsiders in the last answer of each server while it was the primary.
	asPrimary map[string][]replicahosts.Replica
	// memberUntil is how long a server_id still counts as a member's. The answers name a removed server until they are renewed.
	memberUntil map[uint64]time.Duration
}

func (u *unconfigured) poll(ctx context.Context, e *env.Env, in Input) {
	if u.queries == nil {
		u.queries, u.connected = newQueries[[]replicahosts.Replica](), map[string][]replicahosts.Replica{}
		u.asPrimary, u.memberUntil = map[string][]replicahosts.Replica{}, map[uint64]time.Duration{}
	}
	now := e.Clock.Now()
	for i := range in.Servers {
		if s := &in.Servers[i]; s.EverSeen {
			u.memberUntil[s.ServerID] = now + 2*unconfiguredInterval
		}
	}
	for _, a := range u.queries.answers() {
		if a.err == nil {
			u.record(a.server, in.Primary, a.value, now)
		}
	}
	for _, s := range u.queries.due(in.Servers, now) {
		u.queries.start(ctx, s.Name, now+unconfiguredInterval, func() ([]replicahosts.Replica, error) {
			tables, err := in.Fleet.Look(ctx, s.Name, replicahosts.Statement(s))
			if err != nil || len(tables) == 0 {
				return nil, err
			}
			return replicahosts.Parse(&tables[0]), nil
		})
	}
}

func (u *unconfigured) record(server, primary string, replicas []replicahosts.Replica, now time.Duration) {
	u.connected[server] = replicas
	if server == primary && len(replicas) > 0 {
		u.asPrimary[server] = u.outsiders(replicas, now)
	}
}

// outsiders leaves out the members, and the servers that have just been removed.
func (u *unconfigured) outsiders(replicas []replicahosts.Replica, now time.Duration) []replicahosts.Replica {
	return slices.DeleteFunc(slices.Clone(replicas), func(r replicahosts.Replica) bool { return now < u.memberUntil[r.ServerID] })
}

// FormerReplicas returns the outside replicas that a server had when it last was the primary.
func (c *Checks) FormerReplicas(server string) []replicahosts.Replica {
	return c.unconfigured.asPrimary[server]
}

func (u *unconfigured) report(e *env.Env, s *snapshot.Snapshot, r *Report) {
	r.Pending = r.Pending || u.queries.waiting()
	for _, name := range e.Servers {
		for _, replica := range replicahosts.Unconfigured(u.outsiders(u.connected[name], s.Now), s.Servers) {
			r.Notes = append(r.Notes, fmt.Sprintf("%s has a replica that is not in the configuration, %s: "+
				"a failover neither promotes nor repoints it; if it belongs to the cluster, run lockstepctl server add", name, replica))
		}
	}
}
