package operation

import (
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/serversql"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// relaxFrom is the backlog, in transactions, from which the syncs that are saved outweigh a new binary log file.
const relaxFrom = 200

// relaxSync returns the steps before and after a catch-up in which a replica applies everything up to a position.
// docs/design/promotion.md has the argument.
func (f *failoverPlanner) relaxSync(s topology.Server, upTo gtid.Position) (before, after []Step) {
	d, limit := s.Durability, f.pl.p.FailoverTimeout
	// At this level InnoDB needs no binary log to keep a commit.
	mayRelax := s.Flavor == topology.MariaDB && d.SyncBinlog == topology.Yes && d.FlushLog == topology.FlushAtCommit && !s.Powerless
	if !mayRelax || gtid.Backlog(upTo, s.CurrentPos) < relaxFrom {
		return nil, f.awaitSync(s)
	}
	relax := statement{sql: []string{serversql.RelaxSyncBinlogUntil(upTo.String(), limit)}, async: true, patience: stopPatience}
	s.Durability.Relaxed = true
	return []Step{
		newStep("relax sync_binlog", s.Name, limit+asyncLimit, s.Name+" does not sync its binary log until it has caught up", relax).asOptional(),
	}, f.awaitSync(s)
}

// awaitSync waits until a relaxed server is durable again. The server sees to that itself, unless the statement was
// killed or has not reached its position.
func (f *failoverPlanner) awaitSync(s topology.Server) []Step {
	if !s.Durability.Relaxed {
		return nil
	}
	const name = "restore sync_binlog"
	limit := f.pl.p.FailoverTimeout
	restore := statement{sql: []string{serversql.RestoreSyncBinlog}, async: true,
		tookEffect: func(now topology.Server) bool { return !now.Durability.Relaxed }}
	return []Step{newStep(name, s.Name, limit, "all that it has applied is on its disk", wait{
		what:   "its binary log is synced, and sync_binlog is 1 again",
		nudges: []nudge{{Step: newStep(name, s.Name, limit, "", restore), statement: restore}},
		until: func(c Cluster, since time.Duration) (bool, string) {
			now, _ := c.server(s.Name)
			return now.Up() && now.SentAt >= since && restore.tookEffect(now), s.Name + " has not synced its binary log yet"
		},
	})}
}
