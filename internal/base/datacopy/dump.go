package datacopy

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// A dump has four stages:
//
//  1. Read. Under a global read lock, it notes the GTID position, reads what a snapshot does not cover, and starts a snapshot.
//  2. Try. Each table is created with its triggers in the target's trialSchema, and its columns are compared. It is filled with a
//     sample of its rows, or with all rows if it is a MEMORY table or has generated columns. Those are tried in the donor's time zone
//     and in UTC. A temporary table stands in for a plain one. The trial cannot foresee a full disk, or duplicates that
//     unique_checks=0 has let in.
//  3. Delete. The target loses its clients, channels and GTIDs, and only then its databases, so it never claims a transaction that
//     it lacks. The tables state, members and history stay, as do stray files, the server's own directories and the monitors' sessions.
//  4. Load and compare, outside the binary log. Events arrive disabled, as on any replica.
//
// Each server has one session, which is never reopened, so a new attempt ends an older one by killing it.

// Dump is the data of a MariaDB server at one GTID position, ready to be loaded into the target.
type Dump struct {
	Job
	// Position is that of the last transaction in the dump.
	Position gtid.Position

	target *session
	spool  *spool
	// history and zone are the donor's gtid_binlog_state and time_zone.
	history, zone  string
	insertsHistory bool
	schemas        []schema
	system, tables []*table
	views          []definition
}

// NewDump checks both servers, reads the donor, and tries the result on the target, whose data it leaves intact.
// The account needs ALL PRIVILEGES on both. The caller closes the Dump.
func NewDump(ctx context.Context, job Job) (*Dump, error) {
	d, err := emptyDump(job)
	if err != nil {
		return nil, err
	}
	d.report("check", -1, "")
	if err := inOrder(ctx, d.openTarget, d.checkTarget, d.takeOver, d.read, d.try, d.checkTarget); err != nil {
		d.Close()
		return nil, err
	}
	return d, nil
}

func emptyDump(job Job) (*Dump, error) {
	if len(job.DumpDirs) == 0 {
		job.DumpDirs = TempDirs()
	}
	file, err := newSpool(job.DumpDirs)
	if err != nil {
		return nil, err
	}
	return &Dump{Job: job, spool: file}, nil
}

// Close deletes the dump.
func (d *Dump) Close() {
	if d.spool.close(); d.target != nil {
		d.target.close()
	}
}

func inOrder(ctx context.Context, steps ...func(context.Context) error) error {
	for _, step := range steps {
		if err := step(ctx); err != nil {
			return err
		}
	}
	return nil
}

// read dumps the donor. The read lock lasts until everything that the snapshot does not cover has been read.
func (d *Dump) read(ctx context.Context) error {
	donor, err := openForDump(ctx, d.Donor)
	if err != nil {
		return err
	}
	defer donor.close()
	if err := donor.widenReads(ctx); err != nil {
		return err
	}
	steps := []func(context.Context, *session) error{d.checkLogging, d.checkAlike, d.lockAtPosition, d.readPosition, d.readDefinitions}
	for _, step := range steps {
		if err := step(ctx, donor); err != nil {
			return err
		}
	}
	var locked, unlocked []*table
	for _, t := range slices.Concat(d.system, d.tables) {
		if t.inSnapshot() {
			unlocked = append(unlocked, t)
		} else {
			locked = append(locked, t)
		}
	}
	if err := d.readTables(ctx, donor, "lock", locked); err != nil {
		return err
	}
	if err := snapshot(ctx, donor, unlocked); err != nil {
		return err
	}
	return d.readTables(ctx, donor, "dump", unlocked)
}

// readPosition needs the read lock.
func (d *Dump) readPosition(ctx context.Context, donor *session) error {
	at, err := donor.row(ctx, "SELECT @@gtid_binlog_pos, @@gtid_slave_pos, @@gtid_binlog_state")
	if err != nil {
		return err
	}
	d.history = at[2]
	channels, err := donor.rows(ctx, "SHOW ALL SLAVES STATUS")
	if err != nil {
		return err
	}
	if d.Position, err = latest(at[0], at[1], len(channels) > 0); err != nil {
		return donor.failed(err)
	}
	prepared, err := donor.rows(ctx, preparedTransactions)
	if len(prepared) > 0 {
		return fmt.Errorf("%s has the prepared XA transaction %s, which a dump cannot hold: repeat the command when it has ended",
			d.Donor.Name, prepared[0][3])
	}
	return err
}

const preparedTransactions = "XA RECOVER FORMAT='SQL'"

// latest returns the last GTID of each domain. On a replica that is the higher one: the lock can stop the applier after it
// has changed and logged a row, and before gtid_slave_pos says so. On any other server the binary log decides, because
// the gtid_slave_pos of a former replica survives RESET MASTER.
func latest(logged, applied string, replica bool) (gtid.Position, error) {
	highest := map[uint32]gtid.GTID{}
	for _, text := range []string{applied, logged} {
		p, err := gtid.ParsePosition(text)
		if err != nil {
			return p, err
		}
		for g := range p.All() {
			if !replica || g.Seq > highest[g.Domain].Seq {
				highest[g.Domain] = g
			}
		}
	}
	return gtid.NewPosition(slices.Collect(maps.Values(highest))...)
}

func (d *Dump) readTables(ctx context.Context, donor *session, phase string, tables []*table) error {
	var estimate, read uint64
	for _, t := range tables {
		estimate += t.estimate
	}
	d.report(phase, 0, "")
	for _, t := range tables {
		err := d.readZones(ctx, donor, t)
		if err == nil {
			err = t.dumpRows(ctx, donor, "", d.spool, func(c chunk) {
				read += c.rows
				d.report(phase, min(100*float64(read)/float64(estimate+1), 99), "")
			})
		}
		if err != nil {
			return fmt.Errorf("cannot dump %s: %w", t, err)
		}
		if err := t.release(ctx, donor); err != nil {
			return err
		}
	}
	return nil
}
