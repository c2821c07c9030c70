package planning

import (
	"slices"

	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/internal/base/serversql"
	"github.com/lockstep-ha/lockstep/internal/dialect"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

// planner answers the questions that all operations have about a cluster under a policy.
type planner struct {
	c Cluster
	p operation.Policy
	// forced is set if an operator accepts the loss of commits that cannot be accounted for.
	forced bool
	// detachesPrimary is set if a switchover leaves the old primary without a source.
	detachesPrimary bool
	// primaryStops is set if the old primary stops after the switchover.
	primaryStops bool
	// crash is nil unless this is a forecast.
	crash *evidence.Crash
}

func newPlanner(c Cluster, p operation.Policy) planner { return planner{c: c, p: p} }

func (pl planner) needAccount(k *checks) {
	if pl.p.ReplicationUser == "" {
		k.refuse("no_replication_user", "set replication_user and its password", "no replication account is configured")
	}
}

// facts is the evidence under the policy, and under the assumptions of a forecast.
func (pl planner) facts() evidence.Facts {
	f := pl.c.Facts()
	f.Patience, f.LimitsLoss, f.Crash = pl.p.FailoverTimeout, pl.p.MaxLoss > 0, pl.crash
	return f
}

// primarySemiSync is the primary side that a successor takes over. The permission to go on alone does not pass to it.
func (pl planner) primarySemiSync() topology.SemiSync {
	if p := &pl.c.Servers[pl.c.Primary]; p.Writable() && !p.SemiSync.PrimaryOn && pl.c.SemiSync.PrimaryOn && pl.c.Alone.Names(p.Name) {
		return pl.c.SemiSync
	}
	return pl.c.Facts().SemiSync()
}

// preamble is what a server needs before its replication is stopped and changed.
type preamble struct {
	sql []string
	// disablesSemiSync is set if it turns the primary side of semi-sync off, acknowledges if it turns the replica side on.
	disablesSemiSync, acknowledges bool
}

func (p preamble) then(next preamble) preamble {
	return preamble{
		sql: slices.Concat(p.sql, next.sql), disablesSemiSync: p.disablesSemiSync || next.disablesSemiSync,
		acknowledges: p.acknowledges || next.acknowledges,
	}
}

// unblockApplier keeps STOP SLAVE from hanging on a replica that has the primary side of semi-sync on and no
// replica of its own: its SQL thread waits for an acknowledgement that never comes.
func (pl planner) unblockApplier(i int) preamble {
	s := pl.c.Servers[i]
	switch {
	case pl.p.LeaveSemiSync || !pl.c.applierMayWait(i) || !mayUnblockApplier(&s):
		return preamble{}
	case s.Flavor == topology.MySQL:
		return preamble{sql: []string{serversql.StillReadOnly, dialect.Of(s).SemiSyncPrimaryOff()}, disablesSemiSync: true}
	case s.ReadOnly == topology.Yes:
		return preamble{sql: []string{dialect.Of(s).SemiSyncPrimaryOff()}, disablesSemiSync: true}
	}
	return preamble{sql: []string{serversql.SemiSyncOffForReplication}, disablesSemiSync: true}
}

func (c Cluster) applierMayWait(i int) bool {
	return c.Servers[i].SemiSync.PrimaryOn && len(c.Graph.Replicas(i, true)) == 0
}

// mayUnblockApplier is false for a MySQL server on which a client may be committing. No other server would have that commit,
// and it can follow a new primary without stopping its applier.
func mayUnblockApplier(s *topology.Server) bool {
	return s.Flavor == topology.MariaDB || s.ReadOnly == topology.Yes && s.Committing.ForUUID(s.UUID).IsEmpty()
}

// demoteSemiSync moves a former primary to the replica side of semi-sync.
func (pl planner) demoteSemiSync(s topology.Server) preamble {
	if pl.p.LeaveSemiSync || !s.SemiSync.Known || !s.SemiSync.PrimaryOn {
		return preamble{}
	}
	d := dialect.Of(s)
	return preamble{sql: []string{d.SemiSyncPrimaryOff(), d.SemiSyncReplicaOn()}, disablesSemiSync: true, acknowledges: true}
}
