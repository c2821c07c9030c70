package sim

import (
	"fmt"
	"slices"

	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// crash ends the process at once.
func (s *server) crash(why string) { s.exit(why, s.recoverData) }

// exit ends the process. settleData decides what it will have when it starts.
func (s *server) exit(why string, settleData func()) {
	if !s.up {
		return
	}
	s.logf("ends: %s", why)
	s.c.check.crashed(s)
	s.up, s.frozen, s.stuck = false, 0, 0
	s.deferred, s.later, s.large = nil, nil, largeCommit{}
	for _, w := range append(s.jam, s.blocked...) {
		w.unknown()
	}
	s.jam, s.blocked, s.blocker, s.backup = nil, nil, nil, nil
	for _, ses := range s.sorted() {
		s.end(ses, why)
	}
	settleData()
	s.throttleSet = nil
	for _, l := range s.links {
		l.disconnect()
		l.orders = nil
		for _, g := range l.relay {
			s.forgot[g] = true
		}
		// Relay log that was not applied is fetched anew.
		l.relay, l.received, l.retrieved = nil, s.slave, gtid.Set{}
		l.emptied, l.sourceID, l.beats = true, 0, 0
		l.applying, l.leaving, l.both, l.part, l.leaves, l.failed = false, false, false, 0, 0, 0
	}
	for _, other := range s.c.servers {
		for _, l := range other.links {
			if l.connected && l.from == s {
				l.lost(s.off)
			}
		}
	}
}

// recoverData leaves what survives a crash.
func (s *server) recoverData() {
	durable := s.durable()
	if s.c.opt.Cuts && durable < len(s.log) {
		s.logf("will have cut off %d transactions when it starts", len(s.log)-durable)
		s.rollBack(durable)
	}
	for _, c := range s.waiting {
		c.w.unknown()
	}
	s.waiting = nil
	s.settle(true) // what is in the log is applied when it starts
	if s.c.opt.Lossy && len(s.links) == 0 && !s.readOnly {
		rows := slices.Clone(s.data.rows[:min(durable, len(s.log))])
		s.loseTail(s.rng.IntN(4))
		if s.c.opt.DefaultFlush && len(rows) > len(s.log) {
			s.logf("will have the rows of %d transactions that its binary log has lost", len(rows)-len(s.log))
			s.data.retain(rows[len(s.log):])
			s.data.unsynced = true
		}
	}
	if s.c.opt.Lossy && s.off && len(s.links) > 0 {
		s.loseReplicated(generator(s.c.seed, fmt.Sprint("tail of ", s.name, s.boots)).IntN(4))
	}
	s.loseUnsynced()
}

// rollBack is truncating recovery. gtid_slave_pos is in an InnoDB table, and goes back with the transactions.
func (s *server) rollBack(keep int) {
	replicated := slices.Contains(s.log[keep:], s.slave)
	s.cut(keep)
	if replicated {
		s.forgot[s.slave] = true
		s.slave, _ = s.last()
	}
}

// loseTail is what a crash does where the binary log is not synchronised: some of
// the server's own last transactions are gone.
func (s *server) loseTail(n int) {
	keep := len(s.log)
	for ; n > 0 && keep > s.base && s.log[keep-1].Server == s.id && s.log[keep-1].Seq > s.slave.Seq; n-- {
		keep--
	}
	s.cut(keep)
}

// loseReplicated is the same for a replica: it goes on from an earlier position.
func (s *server) loseReplicated(n int) {
	keep := len(s.log)
	for ; n > 0 && keep > s.base+1 && s.log[keep-1].Server != s.id && s.log[keep-2].Server != s.id; n-- {
		keep--
	}
	if keep < len(s.log) {
		s.logf("will have lost %d replicated transactions when it starts", len(s.log)-keep)
		s.cut(keep)
		s.slave = s.log[keep-1]
	}
}

// cut is a crash removing the end of the binary log.
func (s *server) cut(keep int) {
	for _, g := range s.log[keep:] {
		if s.c.replicated(g) {
			s.c.check.truncated[g], s.truncated = true, true
		}
	}
	s.shorten(keep)
}

// shorten keeps the beginning of the binary log, and its rows.
func (s *server) shorten(keep int) {
	for _, g := range s.log[keep:] {
		delete(s.place, g)
	}
	s.log, s.data.rows, s.data.sums = s.log[:keep], s.data.rows[:keep], s.data.sums[:keep]
	s.remember()
	for _, other := range s.c.servers {
		for _, l := range other.links {
			if l.from == s {
				l.cursor = min(l.cursor, len(s.log))
			}
		}
	}
}
