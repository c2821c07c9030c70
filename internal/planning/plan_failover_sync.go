package planning

import (
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/serversql"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// A replica syncs its binary log once for each commit group, and no other group can commit meanwhile. A failover therefore turns
// that sync off while the successor, or its donor, applies a backlog. The other replicas stay as they are, because a replica
// acknowledges a commit without applying it.
//
// Durability is back before the promotion. The server restores the value itself, even if the monitor dies or undoes the failover,
// and has the value of its my.cnf after a restart. If the statement is killed, awaitSync restores it; outside a failover, a repair
// does, also during a pause. The promotion refuses a server that still shows the relaxed value.
//
// In a crash, the relaxed server keeps every transaction that it has applied. At flush level 3, InnoDB still flushes each commit
// together with gtid_slave_pos. A transaction is flushed as prepared before it is logged, so the binary log never has one that
// InnoDB has lost, and semi-sync recovery removes only what was not committed yet. The relay log is discarded, as at every start.
// A power failure can remove the end of the binary log. The monitor finds that gap, and attaches no replica that would need the
// missing part. If the server becomes the primary while another replica still lacks that part, that replica needs a rebuild.
//
// InnoDB is not relaxed. At level 2, a power failure can leave transactions in the binary log that the tables lack. Parallel
// appliers prepare out of order, so recovery can even commit a transaction without its predecessor, and no GTID shows that. The most
// advanced copy of the data would need a rebuild just when the primary is gone. The monitor would also need SUPER.
//
// MySQL is not relaxed either. It has no level 3, and relies on the binary log to complete its last commits. It also has no compound
// statement with which the server could restore the value.

// relaxFrom is the backlog, in transactions, from which the syncs that are saved outweigh a new binary log file.
const relaxFrom = 200

// relaxSync returns the steps before and after a catch-up in which a replica applies everything up to a position.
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
		newStep("relax sync_binlog", s.Name, limit+asyncLimit, s.Name+" does not sync its binary log until it has caught up",
			relax).asOptional(),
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
