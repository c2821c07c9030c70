package datacopy

import (
	"context"
	"fmt"
	"slices"
)

const (
	// previewAttempts allows for schema changes, which no lock keeps out of a preview.
	previewAttempts = 3
	// previewRows is the most that TryDump reads of a table.
	previewRows = 10_000
)

// CheckDump returns the refusals of a Dump that follow from the settings and definitions. It changes nothing and reads no rows.
// The servers need not be set up for replication yet.
func CheckDump(ctx context.Context, job Job) error {
	d, err := emptyDump(job)
	if err != nil {
		return err
	}
	defer d.Close()
	if d.target, err = openForDump(ctx, d.Target); err != nil {
		return err
	}
	return d.preview(ctx, d.readDefinitions)
}

// TryDump is CheckDump, followed by the trial of all definitions on the target, with the rows that are most likely to fail.
// It takes no read lock, and leaves the target as it was.
func TryDump(ctx context.Context, job Job) error {
	d, err := emptyDump(job)
	if err != nil {
		return err
	}
	defer d.Close()
	return inOrder(ctx, d.openTarget, d.takeOver, func(ctx context.Context) error { return d.preview(ctx, d.readSamples) }, d.try)
}

func (d *Dump) preview(ctx context.Context, read func(context.Context, *session) error) error {
	donor, err := openForDump(ctx, d.Donor)
	if err != nil {
		return err
	}
	defer donor.close()
	if err := donor.exec(ctx, "SET lock_wait_timeout=10"); err != nil {
		return err
	}
	if err := d.checkAlike(ctx, donor); err != nil {
		return err
	}
	for range previewAttempts {
		if err = read(ctx, donor); err == nil {
			return d.checkRoom()
		}
	}
	return err
}

// checkRoom refuses only a clear lack of space, because a table's size includes free space and row headers.
func (d *Dump) checkRoom() error {
	var size uint64
	for _, t := range d.tables {
		size += t.size
	}
	if free, known := room(d.spool.file); known && free < float64(size)/2 {
		return fmt.Errorf("%s has about %d MiB of rows, and %s has room for %.0f MiB: set TMPDIR to another directory%s",
			d.Donor.Name, size>>20, d.spool.dir(), max(free, 0)/(1<<20), orPhysical)
	}
	return nil
}

func (d *Dump) readSamples(ctx context.Context, donor *session) error {
	if err := d.readDefinitions(ctx, donor); err != nil {
		return err
	}
	for _, t := range slices.Concat(d.system, d.tables) {
		err := d.readZones(ctx, donor, t)
		if clause := t.previewed(); err == nil && clause != "" {
			err = t.dumpRows(ctx, donor, clause, d.spool, func(chunk) {})
		}
		if err != nil {
			return fmt.Errorf("cannot dump %s: %w", t, err)
		}
	}
	return nil
}

// previewed is the clause that selects the rows for TryDump; "" for none.
func (t *table) previewed() string {
	limit := fmt.Sprintf(" LIMIT %d", previewRows)
	switch odd := t.oddRows(); {
	case odd != noRow:
		return " WHERE " + odd + limit
	case t.isSystem():
		return " LIMIT 1"
	case slices.ContainsFunc(t.columns, column.generated):
		return limit
	}
	return ""
}
