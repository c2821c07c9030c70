package sim

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// source is one replication connection of a server: where it leads, its two
// threads, and what was received and not yet applied.
type source struct {
	s         *server // the replica
	name      string
	host      string
	from      *server // the server at host, nil for none
	io, sql   bool
	connected bool
	semi      bool // acknowledges
	relay     []gtid.GTID
	received  gtid.GTID
	retrieved gtid.Set // on MySQL
	cursor    int      // place in the source's log of the next transaction
	errno     uint64   // of the IO thread
	failed    uint64   // the error with which the SQL thread has ended
	errtext   string
	sourceID  uint64
	beats     uint64
	emptied   bool // it has not connected since its relay log was discarded
	epoch     int  // of the connection
	boots     int  // of the source when it began: one that was started again knows nothing of it
	flying    bool
	preparing bool          // it has logged in, and has not asked for the binary log yet
	searching bool          // the source has yet to find its position
	starts    int           // of the threads, by a statement
	ring      bool          // leads to a replica of this server: its own events are left out
	byPerson  bool          // its threads were stopped by a person, who starts them again
	kept      *keptStop     // nil unless a person has stopped the SQL thread
	orders    []order       // of a person, not done yet
	resumed   time.Duration // when that was, or a session did it whose monitor has ended
	since     time.Duration // when it connected last
	timeout   time.Duration // slave_net_timeout at that time
	applying  bool
	busySince time.Duration // when the SQL thread began the statement that it is at
	trying    time.Duration // until when an attempt to connect lasts to which nobody answers
	ending    bool          // the IO thread was told to stop, and ends with the attempt
	leaving   bool          // the SQL thread was told to stop, and ends with the statement that it is at
	both      bool          // the IO thread ends then
	part      time.Duration // what it has of a transaction whose rest did not come takes so long to roll back; zero for nothing
	lasting   bool          // that cannot be rolled back: the SQL thread waits for the rest once it is told to stop
	leaves    time.Duration // when the SQL thread ends that has such a part
	// killedUntil is when a killed IO thread gives up its last login.
	killedUntil time.Duration
	// chunks counts the events that it has of a large commit.
	chunks uint32
	// read sums the sizes of the writes that it has received.
	read   uint64
	budget readBudget
	// delay is MASTER_DELAY, and delayedUntil when the SQL thread looks again.
	delay, delayedUntil time.Duration
}

// reconnect is MASTER_CONNECT_RETRY, unless a test sets another one.
const reconnect = time.Second

func (l *source) disconnect() {
	l.connected, l.flying, l.trying, l.ending = false, false, 0, false
	l.preparing, l.searching, l.budget = false, false, readBudget{}
	l.epoch++
}

// startReceiver begins a new IO thread. Its semi-sync status follows the variable at once, before it has a connection.
func (l *source) startReceiver() {
	l.semi = l.s.semi.replica
	l.begin()
}

// begin makes the IO thread connect.
func (l *source) begin() {
	l.disconnect()
	l.apply()
	if !l.io {
		return
	}
	epoch := l.epoch
	l.s.c.w.after(l.s.c.net.handshake(l.s.name), func() { l.try(epoch) })
	if c := l.s.c; c.net.oneWay > 0 && !c.opt.MySQL {
		c.w.after(replicaLogin*2*c.net.oneWay, func() { l.prepare(epoch) })
	}
}

// prepare shows the part of a distant MariaDB replica's handshake that follows its login.
func (l *source) prepare(epoch int) {
	if l.epoch != epoch || l.from == nil || !l.from.running() {
		return
	}
	if l.s.c.net.open(&l.s.node, &l.from.node) && !l.meetsFirewall() {
		l.preparing, l.sourceID = true, uint64(l.from.id)
	}
}

func (l *source) try(epoch int) {
	s := l.s
	if l.epoch != epoch || !l.io || !s.up {
		return
	}
	l.preparing = false
	again := func() { s.c.w.after(cmp.Or(s.c.retry, reconnect), func() { l.try(epoch) }) }
	if l.meetsFirewall() {
		again()
		return
	}
	if l.from == nil || !s.running() || !l.from.running() || l.from.full > s.c.w.now || !s.c.net.open(&s.node, &l.from.node) || !s.c.net.open(&l.from.node, &s.node) {
		l.errno, l.errtext = 2003, "cannot connect to "+l.host
		over := s.c.w.now >= l.trying
		if l.ending && over {
			l.end()
			return
		}
		if over && l.from != nil && s.c.opt.Newer && (l.from.off || l.from.up) && l.from.full <= s.c.w.now {
			l.trying = s.c.w.now + s.netTimeout()
		}
		again()
		return
	}
	if l.trying = 0; l.ending {
		l.end()
		return
	}
	cursor, refusal := l.resumeAt()
	if refusal != "" {
		if l.io, l.errno, l.errtext = false, 1236, refusal; s.c.opt.MySQL {
			l.errno = 13114
		}
		s.logf("cannot replicate from %s: %s", l.host, l.errtext)
		l.dropRelay()
		return
	}
	l.connected, l.cursor, l.semi, l.sourceID, l.errno, l.errtext = true, cursor, s.semi.replica, uint64(l.from.id), 0, ""
	l.emptied, l.since, l.timeout = false, s.c.w.now, s.netTimeout()
	l.part, l.chunks = 0, 0 // the rest comes, or all of it anew
	l.boots = l.from.boots
	l.from.newestDump++
	s.logf("replicates from %s", l.host)
	l.afterSearch(func() {
		l.pump()
		l.beat(l.epoch)
		if l.semi && cursor > 0 && s.c.opt.Pool == 0 {
			l.acknowledge(cursor - 1) // what it asks to go on from is what it has
		}
	})
}

// resumeAt is the place in the source's binary log from which the replica is served, or why it is refused.
func (l *source) resumeAt() (cursor int, refusal string) {
	if l.s.c.opt.MySQL {
		return l.autoPosition()
	}
	if l.received.Seq != 0 {
		at, ok := l.from.place[l.received]
		if !ok {
			return 0, fmt.Sprintf("the source has not got %s", l.received)
		}
		cursor = at + 1
	}
	if cursor < l.from.base {
		return 0, fmt.Sprintf("the source has no binary log that goes back to %s", l.received)
	}
	return cursor, ""
}

// end is what becomes of an IO thread that was told to stop while it tried to connect.
func (l *source) end() {
	l.s.logf("has given up connecting to %s", l.host)
	l.io = false
	l.disconnect()
	l.dropRelay()
}

// beat is the heartbeat of an idle connection.
func (l *source) beat(epoch int) {
	l.s.c.w.after(time.Second, func() {
		if l.epoch != epoch || !l.connected {
			return
		}
		reads := l.s.running() && !l.budget.queueing
		if reads && l.from.running() && l.from.boots == l.boots && l.s.c.net.open(&l.from.node, &l.s.node) {
			l.beats++
		}
		l.beat(epoch)
	})
}

// lost is what a replica notices when its source's process ends: at once, or,
// where the source says nothing any more, after slave_net_timeout.
func (l *source) lost(silent bool) {
	epoch, s := l.epoch, l.s
	if r := generator(s.c.seed, fmt.Sprint("part on ", s.name, l.from.boots)); s.c.opt.Large && l.io && l.sql {
		l.part, l.lasting = time.Duration(1+r.Int64N(int64(5*time.Second))), r.IntN(3) == 0
	}
	d := s.c.net.delay(s.name)
	if silent || !s.c.net.open(&l.from.node, &s.node) {
		d = l.timeout
	}
	s.c.w.after(d, func() {
		s.awake(func() {
			if l.epoch == epoch && l.connected {
				l.begin()
			}
		})
	})
}

// pump sends the next transaction to the replica.
func (l *source) pump() {
	if l.searching {
		return
	}
	s := l.s
	if !l.connected || l.flying || !l.io || !s.running() || !l.from.running() || l.from.boots != l.boots || l.cursor >= len(l.from.log) {
		return
	}
	l.flying = true
	epoch, boots, sent := l.epoch, l.from.boots, s.c.w.now
	var arrive func()
	arrive = func() {
		if l.epoch != epoch || !l.connected {
			return
		}
		if l.from.boots != boots || !l.from.up {
			l.flying = false // the rest of it never came; lost() has been told
			return
		}
		if !s.running() {
			s.awake(func() { s.c.w.after(0, arrive) })
			return
		}
		if s.jams() {
			s.later = append(s.later, func() { s.c.w.after(0, arrive) })
			return
		}
		if !s.c.net.open(&l.from.node, &s.node) {
			if s.c.w.now-sent > l.timeout {
				l.begin()
				return
			}
			s.c.w.after(200*time.Millisecond, arrive)
			return
		}
		if l.receivesPart() {
			sent = s.c.w.now
			s.c.w.after(chunk, arrive)
			return
		}
		if wait := l.waitForBudget(); wait > 0 {
			s.c.w.after(wait, arrive)
			return
		}
		l.flying = false
		if l.cursor >= len(l.from.log) {
			return
		}
		g, w := l.from.log[l.cursor], l.from.data.rows[l.cursor]
		l.cursor++
		l.received, l.read = g, l.read+w.size
		switch {
		case l.ring && g.Server == s.id:
			if len(l.relay) == 0 {
				s.slave = g
			}
		case s.has(g), s.c.opt.MySQL && s.holds(g):
		case g.Server == s.id && (!s.strict || !s.semi.replica || s.c.opt.MySQL):
			s.logf("skips %s, which it has written itself", g)
			if !slices.ContainsFunc(s.log, func(x gtid.GTID) bool { return x.Server == s.id }) {
				s.blank[g] = true
			}
			if len(l.relay) == 0 {
				s.slave = g
			}
		default:
			l.relay = append(l.relay, g)
			if s.got[g], s.arrived[g] = s.c.w.now, w; s.c.opt.MySQL {
				l.retrieved = l.retrieved.Union(setOf(g))
			}
		}
		if l.semi {
			l.acknowledge(l.cursor - 1)
		}
		l.apply()
		l.pump()
	}
	s.c.w.after(s.c.net.delay(s.name), arrive)
}

// acknowledge tells the source that all up to a place was received.
func (l *source) acknowledge(place int) {
	s, epoch, boots := l.s, l.epoch, l.from.boots
	var arrive func()
	arrive = func() {
		if l.epoch != epoch || l.from.boots != boots || !l.from.up {
			return
		}
		if !s.c.net.open(&s.node, &l.from.node) {
			s.c.w.after(200*time.Millisecond, arrive)
			return
		}
		l.from.awake(func() {
			if l.from.boots == boots && l.from.up {
				l.from.acknowledge(place, s)
			}
		})
	}
	s.c.w.after(s.c.net.delay(s.name), arrive)
}

// apply applies the next transaction of the relay log.
func (l *source) apply() {
	s := l.s
	if l.sql && !l.applying && len(l.relay) > 0 && s.running() && !s.jams() && s.blocker == nil && !l.waitsOutDelay() {
		l.work()
	}
}

// work keeps the SQL thread at one statement, which no STOP SLAVE interrupts.
func (l *source) work() {
	s := l.s
	l.applying, l.busySince = true, s.c.w.now
	boots := s.boots
	var end func()
	end = func() {
		switch {
		case s.boots != boots:
			return
		case s.held, s.backup != nil:
			s.c.w.after(10*time.Millisecond, end)
			return
		}
		l.applying = false
		applied := (!l.leaving || s.c.opt.MySQL) && l.commit() // MySQL's workers finish their transactions
		if l.leaving {
			l.leave()
		} else if applied {
			l.apply()
		}
	}
	s.c.w.after(s.c.opt.apply(s), end)
}

// commit commits the first transaction of the relay log, and reports whether it could.
func (l *source) commit() bool {
	s := l.s
	if !s.running() || !l.sql || len(l.relay) == 0 || s.jams() || s.blocker != nil || l.waitsOutDelay() {
		return false
	}
	if s.duplicateKey {
		l.sql, l.failed = false, 1062
		l.dropRelay()
		return false
	}
	if s.rescue.RefusesWrites {
		l.sql, l.failed = false, 1881
		l.dropRelay()
		return false
	}
	g := l.relay[0]
	if last, ok := s.last(); ok && last.Seq >= g.Seq && !s.c.opt.MySQL {
		l.sql, l.failed = false, 1950
		s.logf("cannot apply %s after %s", g, last)
		l.dropRelay()
		return false
	}
	if s.semi.primary && s.acked < len(s.log) {
		return false // its last commit waits for an acknowledgement
	}
	l.relay = l.relay[1:]
	s.c.check.applied(s, s.arrived[g])
	l.filter(s.arrived[g])
	s.append(s.arrived[g])
	s.logged = g
	s.settle(!s.semi.primary)
	return true
}

// leave is the end of an SQL thread that was told to stop.
func (l *source) leave() {
	if l.both {
		l.io = false
		l.disconnect()
	}
	l.sql, l.leaving, l.both, l.leaves = false, false, false, 0
	l.dropRelay()
}

// quit has the SQL thread end, by STOP SLAVE or killed: with the statement that it is at, or when it has rolled back
// a part of a transaction.
func (l *source) quit(killed bool) {
	switch {
	case l.applying:
		l.leaving = true
	case l.part == 0:
		l.leave()
	case l.leaves == 0:
		d := l.part
		if l.lasting && !killed {
			d += time.Minute
		}
		l.leaves = l.s.c.w.now + d
		l.stopLater(d, func() {
			if l.leaves != 0 {
				l.leave()
			}
		})
	}
}

// stopLater is what goes on on the server whatever becomes of the session that asked.
func (l *source) stopLater(d time.Duration, stop func()) {
	starts, boots := l.starts, l.s.boots
	l.s.c.w.after(d, func() {
		l.s.awake(func() {
			if l.starts == starts && l.s.boots == boots && l.s.up {
				stop()
			}
		})
	})
}

// dropRelay is what MariaDB does once both threads are stopped: what it has
// received and not applied is fetched anew.
func (l *source) dropRelay() {
	if !l.io && !l.sql && len(l.relay) > 0 && !l.s.c.opt.MySQL {
		l.s.logf("throws away %d received transactions", len(l.relay))
		for _, g := range l.relay {
			l.s.threw[g] = l.s.c.w.now
		}
		l.relay, l.received, l.emptied = nil, l.s.slave, true
	}
}

func (l *source) status() topology.Replication {
	r := topology.Replication{Name: l.name, Host: l.host, Port: 3306, SourceServerID: l.sourceID, IO: "No", SQL: "No",
		Received: position(l.received), UsesGTID: true, IOErrno: l.errno, IOError: l.errtext, Heartbeats: l.beats,
		Queueing: l.budget.queueing, Delay: uint64(l.delay / time.Second), Delaying: l.remainingDelay() > 0}
	if l.s.filtered() {
		r.Filtered, r.Filters = true, []string{filterRule}
	}
	if l.searching {
		r.ReadPos = 4
	} else if l.sourceID != 0 {
		r.ReadFile, r.ReadPos = binlogName(l.boots), logOffset(l.cursor)+l.read+uint64(l.chunks)*chunkSent
	}
	if r.SQLErrno, r.RelayLogEmpty = l.failed, l.emptied; l.s.c.opt.MySQL {
		r.Received, r.RelayLogEmpty = gtid.PositionOfSet(l.retrieved), false
	}
	switch {
	case l.io && l.connected:
		r.IO = "Yes"
	case l.io && l.preparing:
		r.IO = "Preparing"
	case l.io:
		r.IO = "Connecting"
	}
	if l.sql {
		r.SQL = "Yes"
	}
	r.ReadAhead = l.part > 0 || len(l.relay) > 0
	if l.connected && l.sql {
		r.SecondsBehind = topology.Yes
		r.Seconds = uint64(len(l.relay)) / 10
		if l.delay > 0 && len(l.relay) > 0 {
			r.Seconds = uint64((l.s.c.w.now - l.s.arrived[l.relay[0]].at) / time.Second)
		}
	}
	return r
}

func (s *server) link(name string) *source {
	for _, l := range s.links {
		if l.name == name {
			return l
		}
	}
	return nil
}

func (s *server) forget(l *source) {
	l.io, l.sql = false, false
	l.disconnect()
	s.links = slices.DeleteFunc(s.links, func(o *source) bool { return o == l })
}
