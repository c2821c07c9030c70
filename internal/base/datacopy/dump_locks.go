package datacopy

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/internal/util/sqlcode"
)

// lockPauses separate the attempts to get the read lock, and let the writes run that have queued behind an attempt.
var lockPauses = []time.Duration{2 * time.Second, 4 * time.Second, 8 * time.Second, 16 * time.Second, 30 * time.Second}

// lock stops the donor's writes. A request that waits for a long write stops all others too, so each attempt is short.
func (d *Dump) lock(ctx context.Context, donor *session) error {
	wait := fmt.Sprintf("SET lock_wait_timeout=%.0f", cmp.Or(d.LockWait, time.Second).Seconds())
	limits := fmt.Sprintf("SET lock_wait_timeout=10, wait_timeout=%.0f, net_write_timeout=%.0[1]f",
		cmp.Or(d.Silence, time.Minute).Seconds())
	d.report("lock", -1, "")
	for attempt := 0; ; attempt++ {
		err := donor.exec(ctx, wait+", wait_timeout=3600", "FLUSH TABLES WITH READ LOCK", limits)
		if err == nil {
			return nil
		}
		if code(err) != sqlcode.LockWaitTimeout || attempt == len(lockPauses) {
			return fmt.Errorf("cannot get the read lock %w; repeat the command when no long statement runs there", err)
		}
		d.report("lock", -1, "waiting for a long statement on "+d.Donor.Name)
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(lockPauses[attempt]):
		}
	}
}

// maxSavepoints bounds the time under the read lock: the server compares each new savepoint with all others.
const maxSavepoints = 1000

// snapshot exchanges the read lock for a snapshot and a metadata lock on each table, without which a schema change could
// take rows out of the snapshot. It sorts the tables into the order in which they must be read, smallest first. They are
// opened in reverse, so that a rollback to a table's savepoint releases that table and none that is still to be read.
func snapshot(ctx context.Context, donor *session, tables []*table) error {
	slices.SortStableFunc(tables, func(a, b *table) int {
		return cmp.Or(cmp.Compare(a.size, b.size), cmp.Compare(a.estimate, b.estimate))
	})
	statements := []string{"SET SESSION TRANSACTION ISOLATION LEVEL REPEATABLE READ", "START TRANSACTION WITH CONSISTENT SNAPSHOT"}
	for i, t := range slices.Backward(tables) {
		if len(tables)-i <= maxSavepoints { // the smallest tables share the last one
			t.savepoint = fmt.Sprintf("SAVEPOINT t%d", i)
			statements = append(statements, t.savepoint)
		}
		statements = append(statements, "SELECT 1 FROM "+t.String()+" LIMIT 0")
	}
	return donor.exec(ctx, append(statements, "UNLOCK TABLES")...)
}

// release allows schema changes to a table that has been read.
func (t *table) release(ctx context.Context, donor *session) error {
	if t.savepoint == "" {
		return nil
	}
	return donor.exec(ctx, "ROLLBACK TO "+t.savepoint)
}
