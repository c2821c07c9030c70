package checks

import (
	"context"
	"math"
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/attach"
	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/monitor/internal/env"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// The cursor of a healthy replica is moved to the end of its log now and then, so that a search has little to read.
const (
	skipAfter    = 5000 // transactions
	skipInterval = 10 * time.Second
)

// quietFor keeps the repair from racing with a job that is still running on the replica.
const quietFor = 2 * time.Second

// harmlessLogs finds the MariaDB replicas that are errant, or have stopped, only because of harmless statements.
type harmlessLogs struct {
	queries *queries[logReading]
	runs    map[string]*replicaLog
	found   []string
}

// replicaLog is what is known about the binary log of one run of a replica.
type replicaLog struct {
	boot   evidence.Boot
	cursor logCursor
	retry  retryVerdict
	// noEffectSeen is the result of sawNoEffect.
	noEffectSeen bool
	// written is the replica's last own transaction, which was first seen at writtenAt.
	written   gtid.GTID
	writtenAt time.Duration
	// skipped is the sequence number at which the cursor was last moved to the end, and skipAt when it may be moved again.
	skipped uint64
	skipAt  time.Duration
}

type logReading struct {
	run    *replicaLog
	cursor logCursor
	retry  retryVerdict
}

// retryVerdict is the result of mayRetry.
type retryVerdict struct {
	refused, last gtid.GTID
	allowed       bool
}

func (v retryVerdict) isFor(q logQuestion) bool { return v.refused == q.refused && v.last == q.last }

func newHarmlessLogs() *harmlessLogs {
	return &harmlessLogs{queries: newQueries[logReading](), runs: map[string]*replicaLog{}}
}

// logQuestion asks whether all that a replica has logged beyond a limit is harmless.
type logQuestion struct {
	limit sequences
	// errant is the replica's last errant transaction, last its last one of any kind, and refused that of a collision.
	errant, refused, last gtid.GTID
}

func questionFor(s, primary *topology.Server) (q logQuestion, open bool) {
	own, known := attach.LastWritten(s, s), attach.LastWritten(s, primary)
	q.limit = sequences{all: math.MaxUint64, own: known.Seq}
	if own.Seq > known.Seq {
		q.errant = own
		q.last, _ = s.BinlogState.Last(own.Domain)
	}
	if collision, ok := attach.CollisionOf(&s.Replication[0]); ok {
		q.refused, q.limit.all = collision.Refused, collision.Refused.Seq-1
		q.last, _ = s.BinlogState.Last(q.refused.Domain)
	}
	return q, q.errant.Seq != 0 || q.refused.Seq != 0
}

func (q logQuestion) answer(c *logCursor) topology.Tri {
	switch {
	case q.refused.Seq != 0 && c.File != "" && uint64(q.refused.Domain) != c.domain:
		return topology.No
	case !c.precedes(q.limit):
		return topology.Unknown
	case !c.changed.within(q.limit):
		return topology.No
	case q.errant.Seq != 0 && c.lastOwn != q.errant, q.refused.Seq != 0 && c.last != q.last:
		return topology.Unknown
	case c.last == q.errant && q.last != q.errant: // the next transaction shows whether one is missing
		return topology.Unknown
	}
	return topology.Yes
}

func (c *harmlessLogs) poll(ctx context.Context, e *env.Env, in Input) {
	for _, a := range c.queries.answers() {
		switch run := a.value.run; {
		case a.err != nil:
			run.cursor = logCursor{}
		case run.cursor == a.value.cursor && run.retry == a.value.retry: // the state can be a moment ahead of the file
			c.queries.next[a.server] = in.Now + e.Timing.Interval
		default:
			run.cursor, run.retry = a.value.cursor, a.value.retry
			delete(c.queries.next, a.server)
		}
	}
	c.found = nil
	primary := slices.IndexFunc(in.Servers, func(s topology.Server) bool { return s.Name == in.Primary && s.Up() })
	for i := range in.Servers {
		s := &in.Servers[i]
		replica := s.Up() && s.Flavor == topology.MariaDB && len(s.Replication) == 1 && s.Rebuilding == "" && i != primary
		if !replica || primary < 0 || s.NoSpace || s.LogReplicaWrites != topology.Yes || !in.Leads || !e.Policy.AutoRejoin {
			delete(c.runs, s.Name)
			continue
		}
		c.pollReplica(ctx, e, in, s, &in.Servers[primary])
	}
}

func (c *harmlessLogs) pollReplica(ctx context.Context, e *env.Env, in Input, s, primary *topology.Server) {
	run, written := c.runs[s.Name], attach.LastWritten(s, s)
	if run == nil || evidence.BootOf(s).RestartedSince(run.boot) || written.Seq < run.written.Seq {
		run = &replicaLog{boot: evidence.BootOf(s)}
		c.runs[s.Name] = run
		delete(c.queries.next, s.Name)
	}
	if written != run.written {
		run.written, run.writtenAt = written, in.Now
	}
	run.noEffectSeen = sawNoEffect(s, run.noEffectSeen)
	q, open := questionFor(s, primary)
	switch answer := q.answer(&run.cursor); {
	case !open:
		c.skipToEnd(ctx, in, s, run)
	case answer == topology.Yes && (q.refused.Seq == 0 || run.retry.isFor(q)):
		quiet := in.Now >= run.writtenAt+quietFor || run.cursor.ownStatement == attach.Filler
		if quiet && (q.refused.Seq == 0 || run.retry.allowed) {
			c.found = append(c.found, s.Name)
		}
	case answer != topology.No && c.queries.isDue(s, in.Now):
		reading, log := logReading{run: run, cursor: run.cursor}, &binlogPages{in.Fleet.Scans(), *s}
		noEffectSeen := run.noEffectSeen
		c.queries.start(ctx, s.Name, in.Now+harmlessRetry, func() (logReading, error) {
			err := reading.continueFor(ctx, log, q, noEffectSeen)
			if q.answer(&reading.cursor) == topology.Yes {
				e.Clock.Wake()
			}
			return reading, err
		})
	}
}

func (r *logReading) continueFor(ctx context.Context, log *binlogPages, q logQuestion, noEffectSeen bool) error {
	if err := r.cursor.advance(ctx, log, q); err != nil || q.refused.Seq == 0 || q.answer(&r.cursor) != topology.Yes {
		return err
	}
	allowed, err := mayRetry(ctx, log, q.refused, noEffectSeen)
	r.retry = retryVerdict{q.refused, q.last, allowed}
	return err
}

func (c *harmlessLogs) skipToEnd(ctx context.Context, in Input, s *topology.Server, run *replicaLog) {
	logged := newLogCursor(s, topology.LogPosition{}, s.BinlogState).unread.all
	if logged < run.skipped+skipAfter || in.Now < run.skipAt || !c.queries.isDue(s, in.Now) {
		return
	}
	run.skipped, run.skipAt = logged, in.Now+skipInterval // a log that hangs does not advance, so it is not asked again
	log := &binlogPages{in.Fleet, *s}
	c.queries.start(ctx, s.Name, 0, func() (logReading, error) {
		cursor, err := cursorAtEnd(ctx, log)
		return logReading{run: run, cursor: cursor}, err
	})
}

func (*harmlessLogs) report(*env.Env, *snapshot.Snapshot, *Report) {}

// HarmlessReplicas names the MariaDB replicas whose errant transactions are all harmless, as of this tick's probes. If such a
// replica has stopped at an attach.Collision, only harmless statements are in the way, and the applier may try again.
func (c *Checks) HarmlessReplicas() []string { return c.harmlessLogs.found }
