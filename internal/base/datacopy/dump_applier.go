package datacopy

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/internal/util/sqlcode"
)

const (
	applierAttempts = 30
	// applierPause lets the applier finish its transaction and catch up.
	applierPause = 500 * time.Millisecond
)

// lockAtPosition gets the read lock at a moment that a GTID position describes. The lock waits for the transactions of
// parallel appliers, but only for the statement of a serial applier, which logs nothing before it commits. A table
// outside the snapshot can then have a change that the target would apply again.
func (d *Dump) lockAtPosition(ctx context.Context, donor *session) error {
	for range applierAttempts {
		if err := d.lock(ctx, donor); err != nil {
			return err
		}
		if serial, err := appliesSerially(ctx, donor); err != nil || !serial {
			return err
		}
		if open, err := d.hasOpenWrite(ctx, donor); err != nil || !open {
			return err
		}
		if err := donor.exec(ctx, "UNLOCK TABLES"); err != nil {
			return err
		}
		d.report("lock", -1, "waiting for a replicated transaction on "+d.Donor.Name)
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(applierPause):
		}
	}
	return fmt.Errorf("%s keeps applying changes to tables that are not InnoDB, so a dump has no exact position: "+
		"turn on parallel replication there (slave_parallel_threads), or copy another server", d.Donor.Name)
}

func appliesSerially(ctx context.Context, donor *session) (bool, error) {
	results, err := donor.query(ctx, "SELECT 1 FROM DUAL WHERE @@slave_parallel_threads>0", "SHOW ALL SLAVES STATUS")
	if err != nil {
		return false, err
	}
	workers, channels := len(results[0].Rows) > 0, results[1]
	mode := slices.Index(channels.Columns, "Parallel_Mode")
	return slices.ContainsFunc(channels.Rows, func(channel []*string) bool {
		return !workers || mode < 0 || channel[mode] == nil || *channel[mode] == "none"
	}), nil
}

// hasOpenWrite reports whether a transaction has written, or is about to write, a table outside the snapshot. It keeps a
// metadata lock until it ends, with which FOR EXPORT conflicts. Unlike WITH READ LOCK, that form does not wait for readers.
func (d *Dump) hasOpenWrite(ctx context.Context, donor *session) (bool, error) {
	tables, err := listTables(ctx, donor, d.StateSchema)
	if err != nil {
		return false, err
	}
	// A sequence is logged as its whole state, which can be applied twice. Views and broken tables have no known engine.
	tables = slices.DeleteFunc(tables, func(t *table) bool {
		return t.inSnapshot() || t.isSequence() || !t.hasRows() || !slices.Contains(engines, t.engine)
	})
	probe, err := openForDump(ctx, d.Donor) // UNLOCK TABLES would release the read lock of the first session
	if err != nil {
		return false, err
	}
	defer probe.close()
	for names := range slices.Chunk(each(tables, (*table).String), batchSize) {
		err := probe.exec(ctx, "SET lock_wait_timeout=0", "FLUSH TABLES "+strings.Join(names, ",")+" FOR EXPORT", "UNLOCK TABLES")
		if code(err) == sqlcode.LockWaitTimeout {
			return true, nil
		}
		if err != nil && code(err) != sqlcode.IllegalHA { // the server checks the engines when it has all the locks
			return false, err
		}
	}
	return false, nil
}
