package checks

import (
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// This file alone decides whether a primary whose commits do not end is making progress. It does no I/O.
//
// While a commit holds the mutex of the binary log, SHOW MASTER STATUS and SHOW BINARY LOGS block, and no status variable follows
// the log's size. What counts as progress depends on the stage of the commit:
//
//   - While it is written: the bytes of wait/io/file/sql/binlog in the Performance Schema. InnoDB's counters do not count, because
//     the write probe itself moves them.
//   - While it is synced: nothing, because a slow fsync looks like a hung one.
//   - While it waits for acknowledgements: the read positions of the semi-sync replicas that lack it. They move once for each event.
//     A MariaDB replica with read_binlog_speed_limit waits out a large event before its position moves, and shows that it does.
//
// Progress cancels the failed probes so far, and earns no extra time.

// work is what a primary is visibly doing for a commit that has not ended.
type work uint8

const (
	noWork work = iota
	// writingLog means that the binary log grows fast enough, and that no commit waits for an acknowledgement.
	writingLog
	// sendingLog means that a commit waits for acknowledgements, and that enough replicas are getting closer to giving them.
	sendingLog
)

// maxRewinds is how often a replica may start a transfer again. A link that breaks every time never completes it.
const maxRewinds = 2

// The rates, in bytes per second, below which a primary makes no progress. Storage that writes less has failed, whereas a slow link
// has not, and a successor may well have to use the same link.
const (
	minWriteRate    = 1 << 20
	minTransferRate = 1 << 10
)

// rate is how many bytes a counter has gained per second.
func rate(bytes uint64, in time.Duration) float64 {
	return float64(bytes) / max(in, time.Millisecond).Seconds()
}

// longestPause bounds the time to which a replica's advance is attributed, because it may have had nothing to read before.
const longestPause = 10 * time.Second

// commitSample is what a primary shows without taking the mutex of its binary log.
type commitSample struct {
	// waiting is whether a commit waits for an acknowledgement.
	waiting topology.Tri
	// written counts the bytes written to the binary log; zero if the server does not show them.
	written uint64
	// committing changes whenever another commit begins to write a MySQL binary log.
	committing string
}

// reader is how far a semi-sync replica has read. Heartbeats do not move that, and the monitors' writes are not logged.
type reader struct {
	file string
	pos  uint64
	// changedAt is when that position last changed, and advancedAt when it last did so fast enough.
	changedAt, advancedAt time.Duration
	rewinds               int
}

// after takes in a probe. logged is true if the primary has ended a commit, so that the replica was fast enough for it.
func (r reader) after(link *topology.Replication, now time.Duration, logged bool) reader {
	if link.ReadFile == r.file && link.ReadPos == r.pos {
		return r
	}
	switch {
	case r.file == "":
	case link.ReadFile == r.file && link.ReadPos < r.pos, link.ReadFile < r.file:
		r.rewinds++
	case r.rewinds > maxRewinds:
	case logged, link.ReadFile != r.file, rate(link.ReadPos-r.pos, min(now-r.changedAt, longestPause)) >= minTransferRate:
		r.advancedAt = now
	}
	r.file, r.pos, r.changedAt = link.ReadFile, link.ReadPos, now
	return r
}

// progress follows one primary.
type progress struct {
	logged  gtid.Position
	readers map[string]reader
	// movedAt is when a reader last appeared or advanced.
	movedAt time.Duration
	// flowedAt is when the position last changed, or enough readers had all of it.
	flowedAt time.Duration
	sample   commitSample
	// writtenAt is when the count of written bytes last changed, and writeRate how fast; zero unless the last sample showed growth.
	writtenAt time.Duration
	writeRate float64
	// work is the verdict of this tick.
	work work
	// last is the latest work since the primary's position changed, and lastAt is when any was last seen.
	last   work
	lastAt time.Duration
}

// measure takes in a sample that was taken at an instant. The zero value ends the effect of earlier ones.
func (g *progress) measure(next commitSample, at time.Duration) {
	// While its fsync hangs, MySQL goes on writing new commits. A large commit keeps all others out.
	sameCommits := next.committing == g.sample.committing
	if g.writeRate = 0; sameCommits && g.sample.written != 0 && next.written > g.sample.written {
		g.writeRate = rate(next.written-g.sample.written, at-g.writtenAt)
	}
	if next.written != g.sample.written {
		g.writtenAt = at
	}
	g.sample = next
}

// observe takes in a snapshot whose primary is server i.
func (g *progress) observe(s *snapshot.Snapshot, i int) {
	p := &s.Servers[i]
	logged := !p.BinlogPos.Equal(g.logged)
	receiving := g.receiving(s, i, logged)
	g.logged, g.work = p.BinlogPos, noWork
	switch {
	case logged: // ordinary commits make the log grow too
		g.last = noWork
		g.measure(commitSample{}, s.Now)
	case !s.Rows[i].Answered || p.NoSpace:
	case g.sample.waiting == topology.Yes && receiving:
		g.work = sendingLog
	case g.sample.waiting == topology.No && g.writeRate >= minWriteRate: // a MySQL primary that is cut off goes on logging new commits
		g.work = writingLog
	}
	if g.work != noWork {
		g.last, g.lastAt = g.work, s.Now
	}
}

// receiving updates the readers. It reports whether enough of them will have the commits of server i if they go on like this.
func (g *progress) receiving(s *snapshot.Snapshot, i int, logged bool) bool {
	p, readers, advancing, complete := &s.Servers[i], map[string]reader{}, 0, 0
	for _, j := range listeners(s, i) {
		name, link := s.Servers[j].Name, topology.LinkTo(s.Servers, s.Graph, i, j)
		r, known := g.readers[name]
		if logged {
			r.rewinds = 0
		}
		if r = r.after(link, s.Now, logged); !known || r.advancedAt == s.Now {
			g.movedAt = s.Now
		}
		readers[name] = r
		switch {
		case link.IO != "Yes":
		case !lacksCommit(link, p):
			complete++
		case link.Queueing, r.advancedAt != 0 && s.Now-r.advancedAt < s.Timing.Interval:
			advancing++
		}
	}
	g.readers = readers
	// An interrupted failover stops all readers for a while, which says nothing about a commit that stands still.
	unread := len(readers) == 0 && p.SemiSync.Waits() && !p.Committing.ForUUID(p.UUID).IsEmpty()
	if logged || !unread && complete >= min(p.SemiSync.Acknowledgements(), len(readers)) {
		g.flowedAt = s.Now
	}
	return advancing > 0 && advancing+complete >= p.SemiSync.Acknowledgements()
}

// unsynced reports whether commits of a MySQL primary have stood still before their wait for a replica, for two samples.
// The write probe does not notice that, because MySQL syncs its binary log without holding the log's mutex.
func (g *progress) unsynced(p *topology.Server, now time.Duration) bool {
	logging := p.Up() && g.sample.waiting == topology.No && !p.Committing.ForUUID(p.UUID).IsEmpty()
	return logging && now-max(g.flowedAt, g.lastAt) > 2*acksInterval
}

// listeners returns the semi-sync replicas of server i that answer and try to receive.
func listeners(s *snapshot.Snapshot, i int) (list []int) {
	for _, j := range s.Graph.Replicas(i, false) {
		if r := &s.Servers[j]; r.Up() && evidence.MayAcknowledge(r) && topology.LinkTo(s.Servers, s.Graph, i, j).IO != "No" {
			list = append(list, j)
		}
	}
	return list
}

// excuses reports whether the work explains write probes that time out. storage is true if InnoDB wrote nothing meanwhile.
// A growing log can starve InnoDB, whereas a transfer says nothing about the storage: it may come from the page cache.
func (w work) excuses(storage bool) bool { return w == writingLog || w == sendingLog && !storage }
