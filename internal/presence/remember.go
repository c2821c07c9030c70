package presence

import (
	"encoding/binary"
	"sync"
)

// A peer writes the same record on every server, and again on a new connection after a server has stalled or restarted.
// The first bytes of a record are enough to recognize it, so a monitor reads the rest only once.

// maxRemembered bounds the records of monitors that never return.
const maxRemembered = 2 * MaxMonitors

// header is the revision and the instance of a record.
type header [textStart]byte

func (r *record) header() header {
	h := header(r[:textStart])
	h[0] &^= flagMask
	return h
}

func (h header) instance() uint32 { return binary.BigEndian.Uint32(h[1:]) }

// Memory is what all directories of one monitor share, from any goroutine. The zero value is empty.
type Memory struct {
	mu sync.Mutex
	// own is the monitor's latest record, and peers has those of the others, by instance.
	own   record
	peers map[uint32]record
	// faults are those for which the revision of own stands.
	faults Faults
	// directories counts the directories that have been made.
	directories uint32
}

// encode returns the monitor's own record. A revision stands for the same record on all its connections.
func (m *Memory) encode(a Announcement) record {
	m.mu.Lock()
	defer m.mu.Unlock()
	if a.Faults != m.faults {
		m.own[0] += 1 << flagBits
	}
	m.own, m.faults = encode(a, m.own), a.Faults
	return m.own
}

// nextShuffle returns an odd number, which permutes the instances when they are multiplied by it.
func (m *Memory) nextShuffle() uint32 {
	const goldenRatio = 0x9e3779b9
	m.mu.Lock()
	defer m.mu.Unlock()
	m.directories++
	return m.directories*m.directories*goldenRatio | 1
}

func (m *Memory) keep(r record) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.peers == nil || len(m.peers) > maxRemembered {
		m.peers = map[uint32]record{}
	}
	m.peers[r.header().instance()] = r
}

func (m *Memory) find(h header) (record, bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	r, found := m.peers[h.instance()]
	return r, found && r.header() == h
}

// Remember keeps the records that the last statement has read. trusted checks the account of a connection, because any
// account can copy a header.
func (d *Directory) Remember(trusted func(connection uint64) bool) {
	for _, e := range d.entries {
		if e.asked >= shortRead && e.wanted == 0 && trusted(e.connection) {
			d.memory.keep(e.record)
		}
	}
}

// recognize completes the entries whose records have been read on another connection.
func (d *Directory) recognize() {
	for _, e := range d.entries {
		if e.header == (header{}) {
			continue
		}
		if whole, found := d.memory.find(e.header); found {
			whole[0] = whole[0]&^flagMask | byte(e.record.flags())
			e.complete(whole)
		}
	}
}

// askHeaders has only the headers of new entries read at first, if one probe cannot read their records.
func askHeaders(added []*entry) {
	if len(added)*shortRead <= readBudget {
		return
	}
	for _, e := range added {
		e.wanted = textStart
	}
}
