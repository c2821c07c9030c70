package backend

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/internal/dialect/mariadb"
	"github.com/lockstep-ha/lockstep/internal/presence"
	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/locks"
	"github.com/lockstep-ha/lockstep/topology"
)

// briefLeases is after how many leases a full probe is due, which exchanges the announcements.
const briefLeases = 3

// unusualThreads counts the threads that replicate or wait for disk space. Only the ordinary statements describe them.
const unusualThreads = "(SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE USER='system user' OR STATE='" + mariadb.WaitsForSpace + "') AS unusual"

// brief reports whether the next probe is shortened, because lost packets have recently made one slow. It then exchanges
// no announcements, which take several packets. A secondary can thus miss the announcement of a switchover, and its clients
// then get read-only errors instead of a pause.
func (p *prober) brief() bool {
	p.mu.Lock()
	draining := p.status.Phase != presence.NoDrain || p.peers.directory.ShowsDrain()
	p.mu.Unlock()
	within := func(at, leases time.Duration) bool { return at != 0 && p.f.cfg.Now() < at+leases*p.f.cfg.Timing.Lease }
	return within(p.lookedAt, briefLeases) && within(p.slowAt, briefLeases+1) && !draining && p.lossy()
}

// glance is the brief probe of a primary: one statement whose answer fits into about one packet. TCP often needs
// longer than a lease for the round trips and the large answers of an ordinary probe. The one result has the locks, the
// variables and the activity of the lock's holder. It is nil if the ordinary statements are needed.
func (p *prober) glance(ctx context.Context, brief bool) ([]sqlrows.Table, error) {
	last, row := p.snapshot()
	primary := last.Writable() && last.ReplicationKnown && len(last.Replication) == 0
	if !brief || !primary || p.deprived || p.sess.extra || p.avoidsList() {
		return nil, nil
	}
	var holder uint64 // no connection has the ID 0
	if row.ServerLock.State == locks.Other {
		holder = row.ServerLock.Holder.ConnectionID
	}
	columns := slices.Concat(p.names.ProbeColumns(), p.sess.dialect.ProbeColumns(), p.allClearColumns(row), p.pledgeColumns(row),
		[]string{unusualThreads, "h.*"})
	tables, err := p.sess.send(ctx, "SELECT "+strings.Join(columns, ",")+" FROM (SELECT 1) x LEFT JOIN ("+p.sess.dialect.SilentStatement(holder)+") h ON 1")
	if err != nil && Code(err) == 0 {
		return nil, err
	}
	if err == nil && len(tables) == 1 && p.unchanged(tables[0].Row(0), row) {
		return tables, nil
	}
	return nil, nil // the ordinary probe has other ways to read the process list
}

// unchanged reports whether a glance shows a writable server without unusual threads, whose server lock has the same holder.
func (p *prober) unchanged(answer sqlrows.Row, before locks.Row) bool {
	var server topology.Server
	row, err := locks.ParseRow(p.srv.Name, p.sess.id, answer)
	if err != nil || p.sess.dialect.ParseVariables(&server, answer) != nil {
		return false
	}
	is, was := row.ServerLock, before.ServerLock
	sameHolder := is.State == was.State && is.Holder.ConnectionID == was.Holder.ConnectionID
	return sameHolder && server.ReadOnly == topology.No && answer.String("unusual") == "0"
}
