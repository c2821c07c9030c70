package planning

import (
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/internal/dialect"
	"github.com/lockstep-ha/lockstep/internal/dialect/mariadb"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

// reconnectsIn is how long a replica that was freed gets to connect, before it or another one is freed again.
const reconnectsIn = 2 * time.Second

// acknowledgerRelease frees the replicas whose acknowledgements a new primary waits for. Such a replica needs only its
// IO thread, but cannot be repointed before its SQL thread has stopped, which waits for the current statement.
type acknowledgerRelease struct {
	// freedAt is when a replica was last freed, and askedAt when each was last examined.
	freedAt time.Duration
	askedAt map[string]time.Duration
}

// free is called while a replica that will acknowledge has not been repointed. It does nothing unless commits hang or
// the repointing is early, and frees one replica at a time. It returns an error if the majority was lost.
//
// The repointing discards the relay log in any case: the new primary has applied all of it.
func (a *acknowledgerRelease) free(x *execution, early bool) error {
	r, s, now := x.run, x.server(), x.s.Now()
	primary := "" // for planned work, which kills no client of a replica
	switch {
	case r.Plan.freesReplicas() && (r.promoted || early):
		primary = r.Plan.To
	case r.Plan.Kind == operation.Rejoin && x.c.Primary >= 0:
		primary = x.c.Servers[x.c.Primary].Name
	}
	switch {
	case !s.Up() || (!early && r.Plan.remaining(x.c).commitsHang(primary) == ""):
		return nil
	case now < x.lane.attempt.began+stuckAfter || now < max(a.freedAt, a.askedAt[s.Name])+reconnectsIn:
		return nil
	}
	a.askedAt[s.Name] = now
	found, what := obstructions(x, s)
	if len(found) == 0 {
		kept, remedy := blockers(x.ctx, x.s, s)
		r.applier.advise(x.step, remedy)
		if kept != "" {
			r.journal.detail(x.step, kept)
		}
		return nil
	}
	r.journal.warn(s.Name + ": the commits of " + primary + " waited for it, and " + what)
	r.sessions.kill(x.ctx, x.s, s.Name, dialect.Of(s), found)
	a.freedAt = x.s.Now()
	return r.sessions.lost
}

// remaining is the cluster in which a server that is about to stop no longer replicates, and so acknowledges nothing.
func (p Plan) remaining(c Cluster) Cluster {
	if i := c.Index(p.From); p.vacates && i >= 0 {
		c.Servers = slices.Clone(c.Servers)
		c.Servers[i].Replication = nil
		c.Graph = topology.NewGraph(c.Servers)
	}
	return c
}

// obstructions lists the connections to kill so that the SQL thread of a replica stops, and describes them. It prefers
// the thread itself, which harms no client. The threads of several channels cannot be told apart.
func obstructions(x *execution, s topology.Server) (found []clientSession, what string) {
	if s.Flavor == topology.MariaDB && len(s.Replication) == 1 {
		if found, _, _ = sessions(x.ctx, x.s, s.Name, mariadb.InterruptibleAppliers); len(found) > 0 {
			return found, "its SQL thread was in a long statement, which is rolled back and applied again"
		}
	}
	found, _, _ = sessions(x.ctx, x.s, s.Name, dialect.Of(s).ApplierBlockers(x.run.sessions.keep))
	return found, "its SQL thread waited for a lock of a client"
}
