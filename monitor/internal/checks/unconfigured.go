package checks

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/serversql"
	"github.com/lockstep-ha/lockstep/monitor/internal/env"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
)

const unconfiguredInterval = time.Minute

// unconfigured finds replicas that are missing from the configuration. They are notes rather than faults, because
// change-data-capture clients register as replicas too. An account that may not list replicas finds none.
type unconfigured struct {
	queries   *queries[[]serversql.ReplicaHost]
	connected map[string][]serversql.ReplicaHost
	// asPrimary has the outsiders in the last answer of each server while it was the primary.
	asPrimary map[string][]serversql.ReplicaHost
	// memberUntil is how long a server_id still counts as a member's. The answers name a removed server until they are renewed.
	memberUntil map[uint64]time.Duration
}

func (u *unconfigured) poll(ctx context.Context, e *env.Env, in Input) {
	if u.queries == nil {
		u.queries, u.connected = newQueries[[]serversql.ReplicaHost](), map[string][]serversql.ReplicaHost{}
		u.asPrimary, u.memberUntil = map[string][]serversql.ReplicaHost{}, map[uint64]time.Duration{}
	}
	now := e.Clock.Now()
	for i := range in.Servers {
		if s := &in.Servers[i]; s.EverSeen {
			u.memberUntil[s.ServerID] = now + 2*unconfiguredInterval
		}
	}
	for _, a := range u.queries.Answers() {
		if a.Err == nil {
			u.record(a.Server, in.Primary, a.Value, now)
		}
	}
	for s := range u.queries.Due(in.Servers, now) {
		u.queries.Start(ctx, s.Name, now+unconfiguredInterval, func() ([]serversql.ReplicaHost, error) {
			tables, err := in.Fleet.Look(ctx, s.Name, serversql.ShowReplicaHosts(s))
			if err != nil || len(tables) == 0 {
				return nil, err
			}
			return serversql.ParseReplicaHosts(&tables[0]), nil
		})
	}
}

func (u *unconfigured) record(server, primary string, replicas []serversql.ReplicaHost, now time.Duration) {
	u.connected[server] = replicas
	if server == primary && len(replicas) > 0 {
		u.asPrimary[server] = u.outsiders(replicas, now)
	}
}

// outsiders leaves out the members, and the servers that have just been removed.
func (u *unconfigured) outsiders(replicas []serversql.ReplicaHost, now time.Duration) []serversql.ReplicaHost {
	return slices.DeleteFunc(slices.Clone(replicas), func(r serversql.ReplicaHost) bool { return now < u.memberUntil[r.ServerID] })
}

// FormerReplicas returns the outside replicas that a server had when it last was the primary.
func (c *Checks) FormerReplicas(server string) []serversql.ReplicaHost {
	return c.unconfigured.asPrimary[server]
}

func (u *unconfigured) report(e *env.Env, s *snapshot.Snapshot, r *Report) {
	r.Pending = r.Pending || u.queries.Waiting()
	for _, name := range e.Servers {
		for _, replica := range serversql.UnconfiguredReplicas(u.outsiders(u.connected[name], s.Now), s.Servers) {
			r.Notes = append(r.Notes, fmt.Sprintf("%s has a replica that is not in the configuration, %s: "+
				"a failover neither promotes nor repoints it; if it belongs to the cluster, run lockstepctl server add", name, replica))
		}
	}
}

func (u *unconfigured) forget(server string) {
	u.queries.Outdate(server)
	delete(u.connected, server)
}
