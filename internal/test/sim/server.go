package sim

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/report"
	"github.com/lockstep-ha/lockstep/internal/presence"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// session is one connection on a server.
type session struct {
	// transaction and lastWrite are those of an application on a live server.
	transaction transaction
	lastWrite   *write

	id     uint64
	owner  string // "m1", or a person
	user   string
	alive  bool
	last   time.Duration // of the last statement
	idle   time.Duration // wait_timeout
	expiry *alarm
	got    bool // @lockstep_got
	// foundWritable is true if the server was writable before the session's fence.
	foundWritable bool
	// waitingQuery is @lockstep_waiting, and waitingGroup the size of its commit group.
	waitingQuery, waitingGroup int
	onEnd                      func(why string)
	locked                     map[string]bool
	// working is set while a statement of its monitor is carried out.
	working   bool
	statement uint64
	// writing is set while a statement waits for the storage.
	writing bool
	// staged is set from BACKUP STAGE START to END.
	staged bool
	// resetting is set from a RESET MASTER that is no part of a rebuild.
	resetting bool
	// waited is for how long SET GLOBAL read_only=1 has waited for commits.
	waited time.Duration
	// toldOfShutdown is set if it has ended with error 1053.
	toldOfShutdown bool
	// polls is the variable @lockstep_polls.
	polls int
	// skipping is how many IF blocks with a false condition the session is in.
	skipping int
	// verified is when its server lock was asked for last.
	verified time.Duration
	// running is set while a batch of statements is carried out; hung is why the client
	// has gone meanwhile.
	running bool
	hung    string
	// current is the statement that it is at, while running is set.
	current string
	// repeats is set while a statement that has to wait is tried again.
	repeats bool
	// deaf is set while a STOP or START SLAVE waits for a thread: one that was killed ends after that.
	deaf, killed bool
	of           *instance // nil for a person
	announcement presence.Announcement
	posted       report.Exchange
	signals
}

// hangup is the end of a connection by its client: the server notices when the batch is
// done that it carries out.
func (s *server) hangup(ses *session, why string) {
	if ses.running && ses.alive {
		ses.hung = why
		return
	}
	s.end(ses, why)
}

// Names of the locks on a server.
const (
	serverLock  = "server"
	primaryLock = "primary"
)

// node is a host of the network: a server or a monitor.
type node struct {
	name   string
	off    bool          // without power: it answers nothing
	frozen time.Duration // the process stands still until then
}

// semiSync are the variables of semi-synchronous replication.
type semiSync struct{ primary, replica bool }

// server is a MariaDB or MySQL server as far as monitors, replicas and clients can see.
type server struct {
	members map[string]memberRow // nil without the table
	node
	c       *cluster
	index   int
	id      uint32
	rate    float64 // of its clock
	up      bool
	boots   int
	started time.Duration
	// stopping is set during a shutdown, and cleanRuns are the boots that have ended with one.
	stopping  bool
	cleanRuns []int
	// runStarts are the transactions that precede each run. The binary logs of the first purgedRuns are gone.
	runStarts  map[int]string
	purgedRuns int

	readOnly bool
	sealedAt time.Duration // when read_only was set last
	// untried is set if an operator has detached it and not written to it, until it has a channel or is promoted.
	untried bool
	// sealedUnmanaged is set if it was opened and had no semi-sync until a monitor set it read-only.
	sealedUnmanaged bool
	// brake is nil unless a person has set it. releasedAt is when the last one ended.
	brake      *brake
	releasedAt time.Duration
	openedAt   time.Duration // when a monitor took it away last
	state      map[string]stateRow
	// nonTransactional are the rows with which it lists its MyISAM tables, and emptyTables those without rows.
	nonTransactional, emptyTables [][]string
	// tableWarning is the warning with which it fails to open a MyISAM table; zero for none.
	tableWarning  int
	operations    map[string]historyRow
	opened        bool // by its my.cnf, or by a person
	readLease     readLease
	lastServed    *write        // the last that it has confirmed to a client of a write port, and that P1 protects
	revoked       bool          // replaced under silent_primary_delay, and not promoted since
	failedOver    bool          // replaced by a failover, and not promoted since
	lastProbed    time.Duration // by the primary monitor, while it was published
	strayed       bool          // a client has written to it while it was
	wrote         bool          // a client has written to it since a monitor had its lock before it was started
	met           bool          // a monitor has had its lock since it was started
	semi          semiSync
	leadsTo       string // the server at which a visitor of its address arrives instead
	semiChanged   bool   // a SET GLOBAL hides with which replica side it started
	semiPersisted bool   // SET PERSIST has turned the replica side on
	cnf           struct {
		readOnly bool
		semi     semiSync
	}
	// rescue is the server's rescue mode, and refusedWrites counts the monitors' statements that have failed for it.
	rescue        topology.Rescue
	refusedWrites int
	// refusal is the error number with which the server answers the statements that contain a text; zero for none.
	refusal struct {
		statement string
		code      uint16
	}

	cutShort  bool      // a batch of statements was, by the end of its session
	cutFor    *instance // the monitor of which one ended early last that stops replication
	wasHalted bool      // when the latest batch began that stops replication
	bootPos   string    // where the binary log file begins that its last start opened
	restarts  []restartPlace
	slowLogs  time.Duration      // see awaitLogs
	timeout   time.Duration      // slave_net_timeout, if it was set since the start
	killConn  int                // rpl_semi_sync_slave_kill_conn_timeout
	clockStep time.Duration      // by which its clock was set forward just after its start
	strict    bool               // gtid_strict_mode
	blank     map[gtid.GTID]bool // what it has skipped of its own while its binary log had nothing of that
	held      bool               // a session keeps the SQL thread from ending what it applies

	nextID   uint64
	sessions map[uint64]*session
	locks    map[string]*session

	statements uint64   // how many it has carried out
	blocker    *session // keeps everybody from committing
	backup     *session // holds a global read lock
	blocked    []*write

	data           tables
	log            []gtid.GTID       // the binary log
	place          map[gtid.GTID]int // where a transaction is in it
	base           int               // of it, how much is data only, which a rebuild has brought
	bare           bool              // what is before base is not in gtid_binlog_state either
	truncated      bool              // a crash has removed replicated transactions from it
	gutted         bool              // its data was deleted: it cannot start
	highest        []gtid.GTID       // of each server, by its id less one
	slave          gtid.GTID         // gtid_slave_pos, the zero value for none
	logged         gtid.GTID         // replicated and logged, but not in gtid_slave_pos until it is acknowledged
	links          []*source
	threw          map[gtid.GTID]time.Duration // received and thrown away without being applied, and when
	forgot         map[gtid.GTID]bool          // received, and not applied when it ended
	got            map[gtid.GTID]time.Duration // when each was received last
	arrived        map[gtid.GTID]*write        // and as which write
	noTx           int                         // Rpl_semi_sync_master_no_tx
	waiting        []*commit                   // that wait for an acknowledgement
	acked          int                         // how much of the log was acknowledged, by place
	restartOrdered time.Duration               // when a monitor last started restart_command for it
	deferred       []func()                    // what arrived while the process stood still
	stuck          time.Duration               // until when its storage stands still
	full           time.Duration               // until when it has no connection left for anybody
	jam            []*write                    // commits that wait for the storage
	later          []func()                    // what else waits for it
	pos            positions
	sets           gtidSets

	undoing undoing
	// resumedInFailover is when a backup last started its SQL thread again during a failover.
	resumedInFailover time.Duration
	// newestDump counts the connections that replicas have made.
	newestDump uint64
	// rotations is one less than the number of the binary log.
	rotations uint64
	closedLog closedLog
	sync      binlogSync
	// throttleSet are the variables of the commit delay and the speed limit that have been set since the start.
	throttleSet map[string]uint64
	search      gtidSearch
	large       largeCommit
	duties      duties

	conditions conditions
	rng        *rand.Rand
	// maxConnections is "" until a monitor sets it.
	maxConnections string
	// deniesState is set if the monitors' account has no privileges on the state table.
	deniesState bool
	// duplicateKey stops its SQL thread at the next transaction. Only a Drill sets it.
	duplicateKey bool
}

// positions are the GTID variables, computed when they are asked for.
type positions struct {
	n       int
	slave   gtid.GTID
	valid   bool
	binlog  gtid.Position
	state   gtid.State
	current gtid.Position
	applied gtid.Position
}

// commit is a write that a client waits for.
type commit struct {
	place int
	w     *write
}

func (s *server) logf(format string, args ...any) { s.c.w.logf(s.name+": "+format, args...) }

// running reports whether the process takes part in anything now.
func (s *server) running() bool { return s.up && !s.off && s.frozen <= s.c.w.now }

func (s *server) netTimeout() time.Duration { return cmp.Or(s.timeout, s.c.opt.NetTimeout) }

// connect opens a session.
func (s *server) connect(owner, user string) *session {
	s.nextID++
	ses := &session{id: s.nextID, owner: owner, user: user, alive: true, last: s.c.w.now, idle: 28800 * time.Second, locked: map[string]bool{}}
	ses.expiry = newAlarm(s.c.w, func() { s.expire(ses, ses.last, ses.idle) })
	s.sessions[ses.id] = ses
	return ses
}

// halted reports whether replication was left stopped in the middle of a batch of statements, and
// the primary monitor does not know that: a person could have done it.
func (s *server) halted() bool {
	forgotten := s.cutFor != nil && s.cutFor != s.c.leader()
	if s.c.opt.State || len(s.links) != 1 || s.links[0].sql {
		return false
	}
	if s.links[0].io {
		return s.wasHalted && s.links[0].failed == 0 // a repointing respects what looks like a person's stop
	}
	return s.cutShort || forgotten
}

// touch begins the idle time of a session anew.
func (s *server) touch(ses *session) {
	ses.last = s.c.w.now
	ses.expiry.after(time.Duration(float64(ses.idle) / s.rate))
}

func (s *server) expire(ses *session, last, idle time.Duration) {
	s.awake(func() {
		switch {
		case !ses.alive || ses.last != last || ses.idle != idle:
		case ses.running:
			ses.expiry.after(time.Duration(float64(idle) / s.rate)) // it is not idle until that is done
		default:
			s.end(ses, "idle for wait_timeout")
		}
	})
}

// awake runs f as soon as the process does not stand still.
func (s *server) awake(f func()) {
	if s.frozen > s.c.w.now {
		s.deferred = append(s.deferred, f)
		return
	}
	f()
}

// end ends a session and frees its locks.
func (s *server) end(ses *session, why string) {
	if !ses.alive {
		return
	}
	if ses.writing && s.jams() {
		// A thread that waits for the storage sees neither KILL nor the end of the
		// connection until then.
		s.later = append(s.later, func() { s.end(ses, why) })
		return
	}
	ses.alive = false
	delete(s.sessions, ses.id)
	for _, name := range []string{primaryLock, serverLock} {
		if s.locks[name] == ses {
			s.c.check.freed(s, ses, name)
			delete(s.locks, name)
			s.logf("%s lock of %s is free (%s)", name, ses.owner, why)
		}
	}
	s.unblock(ses)
	if ses.onEnd != nil {
		ses.onEnd(why)
	}
}

// kill is KILL CONNECTION.
func (s *server) kill(ses *session, why string) {
	// A statement that waits for the storage also ends first, and the rest of its batch is skipped.
	if ses.killed = ses.deaf || ses.running && ses.writing && s.jams(); !ses.killed {
		s.end(ses, why)
	} else if s.c.opt.MySQL && strings.HasPrefix(ses.current, "STOP") {
		for _, l := range s.links {
			l.both = false // it gives up after the SQL thread
		}
	}
}

// take is GET_LOCK without waiting.
func (s *server) take(ses *session, name string) bool {
	switch s.locks[name] {
	case nil:
		s.locks[name] = ses
		s.met = true
		s.logf("%s lock is taken by %s", name, ses.owner)
		s.c.check.locked(s, name)
		return true
	case ses:
		return true
	}
	return false
}

func (s *server) release(ses *session, name string) {
	if s.locks[name] == ses {
		s.c.check.freed(s, ses, name)
		delete(s.locks, name)
		s.logf("%s lock is released by %s", name, ses.owner)
	}
}

func (s *server) sorted() []*session {
	out := make([]*session, 0, len(s.sessions))
	for _, ses := range s.sessions {
		out = append(out, ses)
	}
	slices.SortFunc(out, func(a, b *session) int { return int(a.id) - int(b.id) })
	return out
}

// remember computes gtid_binlog_state anew.
func (s *server) remember() {
	clear(s.highest)
	for _, g := range s.history() {
		s.highest[g.Server-1] = g
	}
	s.pos.valid, s.sets = false, gtidSets{}
}

// history is what gtid_binlog_state knows of.
func (s *server) history() []gtid.GTID {
	if s.bare {
		return s.log[s.base:]
	}
	return s.log
}

// boot starts the process anew: locks and what was set at run time are gone.
func (s *server) boot() {
	if s.up || s.gutted {
		return
	}
	s.up, s.off, s.frozen = true, false, 0
	s.boots++
	if s.bootPos = ""; len(s.log) > 0 {
		s.bootPos = s.log[len(s.log)-1].String()
		s.restarts = append(s.restarts, restartPlace{s.boots, s.data.rows[len(s.log)-1]})
	}
	s.noteRunStart()
	s.started = s.c.w.now
	if !s.readOnly && s.cnf.readOnly {
		s.sealedAt = s.c.w.now
	}
	s.timeout = 0
	s.endBrake()
	s.readOnly, s.semi, s.killConn, s.strict = s.cnf.readOnly, s.cnf.semi, 5, !s.c.opt.Lax
	s.acked, s.noTx, s.data.flushed, s.semiChanged = len(s.log), 0, len(s.log), false
	s.opened, s.wrote, s.met, s.sealedUnmanaged = !s.readOnly, s.wrote && !s.met, false, false
	s.logf("starts (read_only %v)", s.readOnly)
	for _, l := range s.links { // whoever had stopped it
		l.io, l.sql = true, true
		l.startReceiver()
	}
}

func (s *server) freeze(until time.Duration) {
	if !s.up || until <= s.frozen {
		return
	}
	s.logf("stands still until %v", until)
	s.frozen = until
	s.c.w.at(until, func() {
		if s.frozen == until {
			s.goOn()
		}
	})
}

// goOn ends a standstill.
func (s *server) goOn() {
	if !s.up || s.frozen == 0 {
		return
	}
	s.frozen = 0
	s.logf("goes on")
	list := s.deferred
	s.deferred = nil
	for _, f := range list {
		f()
		if !s.up {
			return // a crash drops the rest
		}
	}
	for _, l := range s.links {
		l.pump()
		l.apply()
	}
	for _, other := range s.c.servers {
		for _, l := range other.links {
			if l.from == s {
				l.pump()
			}
		}
	}
}

// append logs a transaction.
func (s *server) append(w *write) int {
	g := w.gtid
	s.data.flushed, s.data.loggedAt = s.committed(), s.c.w.now
	s.data.add(w)
	s.sync.unsynced = s.sync.off()
	s.log = append(s.log, g)
	s.place[g] = len(s.log) - 1
	s.highest[g.Server-1] = g
	for _, other := range s.c.servers {
		for _, l := range other.links {
			if l.from == s {
				l.pump()
			}
		}
	}
	return len(s.log) - 1
}

// has reports whether a transaction is in the binary log.
func (s *server) has(g gtid.GTID) bool {
	_, ok := s.place[g]
	return ok
}

// holds reports whether a transaction is in the binary log or was received.
func (s *server) holds(g gtid.GTID) bool {
	return s.has(g) || slices.ContainsFunc(s.links, func(l *source) bool { return slices.Contains(l.relay, g) })
}

// last is the transaction at the end of the binary log.
func (s *server) last() (gtid.GTID, bool) {
	if len(s.log) == 0 {
		return gtid.GTID{}, false
	}
	return s.log[len(s.log)-1], true
}

// currentPos is @@gtid_current_pos: what this server logged itself if that came
// last, else what it replicated.
func (s *server) currentPos() gtid.GTID {
	if h := s.history(); len(h) > 0 {
		if last := h[len(h)-1]; last.Server == s.id && last.Seq > s.slave.Seq {
			return last
		}
	}
	return s.slave
}

func position(g gtid.GTID) gtid.Position {
	if g.Seq == 0 {
		return gtid.Position{}
	}
	p, err := gtid.NewPosition(g)
	if err != nil {
		panic(err)
	}
	return p
}

func (s *server) positions() positions {
	if s.pos.valid && s.pos.n == len(s.log) && s.pos.slave == s.slave {
		return s.pos
	}
	p := positions{n: len(s.log), slave: s.slave, valid: true, applied: position(s.slave), current: position(s.currentPos())}
	if h := s.history(); len(h) > 0 {
		last := h[len(h)-1]
		p.binlog = position(last)
		var list []gtid.GTID
		for id := range uint32(len(s.c.servers)) {
			if g := s.highest[id]; g.Seq != 0 && g != last {
				list = append(list, g)
			}
		}
		state, err := gtid.NewState(append(list, last)...)
		if err != nil {
			panic(err)
		}
		p.state = state
	}
	s.pos = p
	return p
}

// commit is what a client's write does.
func (s *server) commit(w *write) {
	switch {
	case s.stopping:
		w.refused("shutdown")
		return
	case s.readOnly, s.rescue.RefusesWrites:
		w.refused("read-only")
		return
	case len(s.links) > 0 && s.links[0].sql && s.links[0].io:
		// An application that writes to a replica that is not read-only.
	}
	if s.jams() || s.holdsBinlog() {
		s.jam = append(s.jam, w)
		s.awaitBinlog()
		return
	}
	if s.blocker != nil || s.backup != nil {
		s.blocked = append(s.blocked, w)
		return
	}
	if w.bulk.writing > 0 {
		s.writeSlowly(w)
		return
	}
	s.write(w)
}

// write logs a client's write.
func (s *server) write(w *write) {
	if s.binlogClosed() {
		s.writeUnlogged()
		s.c.check.served(w)
		return
	}
	w.gtid = s.nextGTID()
	w.on, w.boots, w.checksum, s.wrote = s, s.boots, s.c.checksums.Uint64(), true
	s.c.check.written(s, w)
	place := s.append(w)
	if !s.semi.primary {
		w.done(nil)
		return
	}
	s.waiting = append(s.waiting, &commit{place, w})
}

func (s *server) nextGTID() gtid.GTID {
	if s.c.opt.MySQL {
		return gtid.GTID{Server: s.id, Seq: s.highest[s.index].Seq + 1}
	}
	last, _ := s.last()
	return gtid.GTID{Server: s.id, Seq: max(last.Seq, s.slave.Seq) + 1}
}

// committed is how much of the binary log does not wait for an acknowledgement.
func (s *server) committed() int {
	keep := len(s.log)
	if len(s.waiting) > 0 {
		keep = s.waiting[0].place
	}
	if at, ok := s.place[s.logged]; ok {
		keep = min(keep, at)
	}
	return keep
}

// unacknowledged counts the commits that wait, those of replication too.
func (s *server) unacknowledged() int {
	n := len(s.waiting)
	if s.logged.Seq != 0 {
		n++
	}
	return n
}

// holdUp counts the commits for which SET GLOBAL read_only=1 waits.
func (s *server) holdUp() int { return s.unacknowledged() + len(s.jam) }

// settle counts a replicated transaction as applied once it is acknowledged, or
// whatever waited for that does so no longer.
func (s *server) settle(anyway bool) {
	at, ok := s.place[s.logged]
	switch {
	case !ok:
		s.logged = gtid.GTID{}
	case anyway || at < s.acked:
		s.slave, s.logged = s.logged, gtid.GTID{}
	}
}

// acknowledge takes the word of a semi-sync replica that it has received all up
// to a place in the log.
func (s *server) acknowledge(place int, by *server) {
	s.acked = max(s.acked, place+1)
	for len(s.waiting) > 0 && s.waiting[0].place < s.acked {
		c := s.waiting[0]
		s.waiting = s.waiting[1:]
		if by == nil {
			s.noTx++
		}
		s.data.loggedAt = s.c.w.now
		c.w.done(by)
	}
	s.settle(false)
	for _, l := range s.links {
		l.apply()
	}
}

// killWait is a KILL of the commit that waits for its whole group: MariaDB confirms every member, and MySQL goes on waiting.
func (s *server) killWait(group int) {
	group = min(group, len(s.waiting))
	if group == 0 || s.c.opt.MySQL {
		return
	}
	s.logf("a KILL confirms %d commits", group)
	confirmed := s.waiting[:group]
	s.waiting, s.noTx, s.data.loggedAt = s.waiting[group:], s.noTx+1, s.c.w.now
	for _, c := range confirmed {
		c.w.killed = true
		c.w.done(nil)
	}
}

func (s *server) String() string {
	var b strings.Builder
	last, _ := s.last()
	fmt.Fprintf(&b, "%s up=%v ro=%v semi=%v log=%d last=%s", s.name, s.up, s.readOnly, s.semi, len(s.log), last)
	for _, l := range s.links {
		fmt.Fprintf(&b, " <- %s io=%v sql=%v conn=%v relay=%d err=%d", l.host, l.io, l.sql, l.connected, len(l.relay), l.errno)
	}
	for _, n := range []string{serverLock, primaryLock} {
		if ses := s.locks[n]; ses != nil {
			fmt.Fprintf(&b, " %s:%s", n, ses.owner)
		}
	}
	return b.String()
}
