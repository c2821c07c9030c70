package sim

import "time"

const largeCommitFault = "a large commit is slow"

// largeCommitFaults have no weight, because largeCommits draws them.
var largeCommitFaults = []fault{{kind: largeCommitFault, do: func(c *cluster, f Fault) {
	if m := c.leader(); m != nil && !m.off && m.frozen <= c.w.now {
		writing := f.For * time.Duration(f.A%3) / 2
		c.commitLarge(m, writing, f.For-writing)
	}
}}}

// largeCommits draws one large commit for one in six clusters with a write probe.
func largeCommits(seed uint64, o Options) []Fault {
	r := generator(seed, "large commits")
	if !o.WriteProbe || r.IntN(6) > 0 {
		return nil
	}
	at := 20*time.Second + time.Duration(r.Int64N(int64(o.Length/2)))
	return []Fault{{At: at, Kind: largeCommitFault, A: r.IntN(3), For: time.Duration(5+r.IntN(30)) * time.Second}}
}

// chunk is how long one event of a large commit takes.
const chunk = 100 * time.Millisecond

// The bytes that one chunk adds to the binary log on healthy and on crawling storage, and to a replica's read position.
const (
	chunkWritten = 1 << 20
	chunkCrawled = 5 << 10
	chunkSent    = 8 << 10
)

// bulk is how long a commit takes to reach the binary log, and from there a replica of the same server.
type bulk struct{ writing, sending time.Duration }

// largeCommit is the state of a server's binary log during such a commit.
type largeCommit struct {
	// writing is true while the commit holds the log. It is the first of server.jam, where later commits queue.
	writing bool
	// awaited is true while awaitBinlog has an event scheduled.
	awaited bool
	// written counts the bytes that large commits have written.
	written uint64
	// hung stops the volume of the binary log alone, crawls slows it down, and hidden is performance_schema=OFF. Only tests set them.
	hung, crawls, hidden bool
}

// commitLarge has a client of monitor m send a large commit. It returns nil if m names no primary.
func (c *cluster) commitLarge(m *instance, writing, sending time.Duration) *write {
	p, _, ok := m.Primary()
	if !ok {
		return nil
	}
	w := &write{c: c, from: m, sent: c.w.now, bulk: bulk{writing, sending}}
	c.send(w, c.byName(p.Name))
	return w
}

// writeSlowly logs a large commit, and then those that have waited for it.
func (s *server) writeSlowly(w *write) {
	s.logf("begins to log a large commit")
	s.large.writing, s.jam = true, append(s.jam, w)
	boots, left := s.boots, w.bulk.writing
	var step func()
	step = func() {
		if !s.up || s.boots != boots {
			return
		}
		switch {
		case !s.running() || s.jams() || s.large.hung:
		case s.large.crawls:
			s.large.written += chunkCrawled
		default:
			s.large.written += chunkWritten
			left -= chunk
		}
		if left > 0 {
			s.c.w.after(chunk, step)
			return
		}
		s.large.writing = false
		s.writeQueued()
	}
	s.c.w.after(chunk, step)
}

// writeQueued logs the commits that have waited for the binary log, if that is free.
func (s *server) writeQueued() {
	for len(s.jam) > 0 && !s.jams() && !s.holdsBinlog() {
		w := s.jam[0]
		s.jam = s.jam[1:]
		s.write(w)
	}
	s.awaitBinlog()
}

// awaitBinlog has the queued commits try again, if a large commit is in their way.
func (s *server) awaitBinlog() {
	if s.large.awaited || !s.holdsBinlog() {
		return
	}
	s.large.awaited = true
	s.c.w.after(chunk, func() {
		s.awake(func() {
			s.large.awaited = false
			s.writeQueued()
		})
	})
}

// holdsBinlog reports whether a large commit blocks queries of the binary log. On MariaDB, the commit behind a waiting one does that.
func (s *server) holdsBinlog() bool {
	return s.large.writing || !s.c.opt.MySQL && len(s.waiting) > 1 && s.waiting[0].w.bulk.sending > 0
}

// afterBinlog calls done when the binary log is free, or after a limit.
func (s *server) afterBinlog(limit time.Duration, done func(free bool)) {
	if !s.holdsBinlog() || limit <= 0 {
		done(!s.holdsBinlog())
		return
	}
	s.c.w.after(chunk, func() { s.afterBinlog(limit-chunk, done) })
}

// binlogBytes is the row of the Performance Schema, if there is one.
func (s *server) binlogBytes() [][]string {
	if s.large.hidden {
		return nil
	}
	return [][]string{{uintText(logOffset(len(s.log)) + s.large.written)}}
}

// receivesPart takes in one event of a large commit, and reports whether more have to come.
func (l *source) receivesPart() bool {
	if l.cursor >= len(l.from.log) {
		return false
	}
	w := l.from.data.rows[l.cursor]
	if w == nil || w.on != l.from || w.bulk.sending == 0 {
		return false
	}
	if time.Duration(l.chunks)*chunk >= w.bulk.sending {
		l.part, l.chunks = 0, 0
		return false
	}
	if l.from.running() {
		l.chunks++
	}
	if !l.s.c.opt.MySQL { // MySQL's rollback of a part is not modeled
		l.part = time.Second
	}
	return true
}
