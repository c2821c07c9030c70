package presence

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/internal/sqlrows"
)

// Directory announces one monitor and reads the others on one connection. Its statements travel with the
// regular probe: call Statements, send them, and pass the result to Read.
type Directory struct {
	marker  string
	session uint64
	period  time.Duration

	own     record
	slot    int // -1 while none is held
	nextAt  time.Duration
	entries []entry
}

// entry is another connection that holds a slot.
type entry struct {
	connection uint64
	record     record
	complete   bool // all of record has been read
}

// bits is how much of the record the next statement reads.
func (e *entry) bits() int {
	if e.complete {
		return 8
	}
	return 8 * len(e.record)
}

// NewDirectory returns the directory of a new connection. marker is the name of the cluster's marker lock,
// and period is how often the slots are read while nothing changes.
func NewDirectory(marker string, session uint64, period time.Duration) *Directory {
	return &Directory{marker: marker, session: session, period: period, slot: -1}
}

// Refresh makes the next call of Statements read the slots.
func (d *Directory) Refresh() { d.nextAt = 0 }

// Statements returns SQL that ends with a semicolon and yields one result set, or "" if nothing is due.
func (d *Directory) Statements(a Announcement, now time.Duration) string {
	own := encode(a, d.own)
	// A handover can only happen between monitors that differ in AutoFailover. They watch each other closely.
	urgent := slices.ContainsFunc(d.entries, func(e entry) bool {
		return !e.complete || a.Instance != 0 && (e.record.flags()^a.Flags).Has(AutoFailover)
	})
	if own == d.own && now < d.nextAt && !urgent {
		return ""
	}
	d.nextAt = now + d.period
	var columns []string
	add := func(lock string) { columns = append(columns, "IS_USED_LOCK("+lock+") AS p"+strconv.Itoa(len(columns))) }
	for _, e := range d.entries {
		for n := range e.bits() {
			add(d.bitLock(e.connection, n))
		}
	}
	for n := range slots { // last, so that a peer that leaves while it is read is not listed
		add(d.slotLock(n))
	}
	return d.write(own) + "SELECT " + strings.Join(columns, ",") + ";"
}

// write replaces this monitor's record. The revision is written last and read first, so a reader that
// overlaps with a change reads the record again.
func (d *Directory) write(own record) string {
	var calls []string
	announces := own != record{}
	if !announces && d.slot >= 0 {
		calls = append(calls, "RELEASE_LOCK("+d.slotLock(d.slot)+")")
	}
	for n := 8*len(own) - 1; n >= 0; n-- {
		switch want, held := own.bit(n), d.own.bit(n); {
		case want && !held:
			calls = append(calls, "GET_LOCK("+d.bitLock(d.session, n)+",0)")
		case held && !want:
			calls = append(calls, "RELEASE_LOCK("+d.bitLock(d.session, n)+")")
		}
	}
	if announces && d.slot < 0 {
		firstFree := "0"
		for n := slots - 1; n >= 0; n-- {
			firstFree = "IF(GET_LOCK(" + d.slotLock(n) + ",0),1," + firstFree + ")"
		}
		calls = append(calls, firstFree)
	}
	if d.own = own; len(calls) == 0 {
		return ""
	}
	return "DO " + strings.Join(calls, ",") + ";"
}

// Read takes in the result of the last Statements.
func (d *Directory) Read(t *sqlrows.Table) error {
	want := slots
	for i := range d.entries {
		want += d.entries[i].bits()
	}
	if len(t.Rows) != 1 || len(t.Rows[0]) != want {
		return fmt.Errorf("list monitors: the server did not send one row of %d values", want)
	}
	cells := t.Rows[0]
	for i := range d.entries {
		n := d.entries[i].bits()
		d.entries[i].read(cells[:n])
		cells = cells[n:]
	}
	known := d.entries
	d.entries, d.slot = nil, -1
	for n, cell := range cells {
		id := holder(cell)
		switch i := slices.IndexFunc(known, func(e entry) bool { return e.connection == id }); {
		case id == d.session:
			d.slot = n
		case i >= 0:
			d.entries = append(d.entries, known[i])
		case id != 0:
			d.entries = append(d.entries, entry{connection: id})
		}
	}
	return nil
}

func (e *entry) read(cells []*string) {
	revision := e.record.revision()
	clear(e.record[:len(cells)/8])
	for n, cell := range cells {
		if holder(cell) == e.connection { // nobody can speak for another connection
			e.record[n/8] |= 1 << (n % 8)
		}
	}
	e.complete = !e.complete || e.record.revision() == revision
}

// Roster lists the peers that have been read. The caller checks their accounts and fills in Host.
func (d *Directory) Roster() Roster {
	var r Roster
	for i := range d.entries {
		e := &d.entries[i]
		if a := e.record.decode(); a.Instance != 0 {
			r.Peers = append(r.Peers, Peer{Announcement: a, Connection: e.connection})
		}
		r.Incomplete = r.Incomplete || !e.complete
	}
	return r
}

func (d *Directory) slotLock(n int) string { return "'" + d.marker + "_m" + strconv.Itoa(n) + "'" }

func (d *Directory) bitLock(connection uint64, n int) string {
	return "'" + d.marker + "_c" + strconv.FormatUint(connection, 10) + "_" + strconv.Itoa(n) + "'"
}

// holder reads a result of IS_USED_LOCK; zero means that the lock is free.
func holder(cell *string) uint64 {
	if cell == nil {
		return 0
	}
	id, _ := strconv.ParseUint(*cell, 10, 64)
	return id
}
