package checks

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/attach"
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

// quietFor is how long a replica must log no statement of its own before its job counts as finished.
const quietFor = 2 * time.Second

// harmlessLogs finds the MariaDB replicas that are errant only because of harmless statements.
type harmlessLogs struct {
	queries *queries[logReading]
	runs    map[string]*replicaLog
	// verdicts are about this tick's probes.
	verdicts map[string]logVerdict
}

// logVerdict is the answer to a logQuestion. The zero value is no answer.
type logVerdict struct {
	// checked is the last event that was read, if all errant transactions are harmless.
	checked topology.LogPosition
	// changed is true if one of them may have changed data, or has displaced a transaction of the primary.
	changed bool
}

// replicaLog is what is known about the binary log of one run of a replica.
type replicaLog struct {
	cursor logCursor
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
}

func newHarmlessLogs() *harmlessLogs {
	return &harmlessLogs{queries: newQueries[logReading](), runs: map[string]*replicaLog{}, verdicts: map[string]logVerdict{}}
}

// logQuestion asks whether all errant transactions of a replica are harmless.
type logQuestion struct {
	// known is the number of the replica's last own transaction that the primary has.
	known uint64
	// errant is the replica's last errant transaction, and last its last one of any kind.
	errant, last gtid.GTID
}

func questionFor(s, primary *topology.Server) (q logQuestion, open bool) {
	q = logQuestion{known: attach.LastWritten(s, primary).Seq, errant: attach.LastWritten(s, s)}
	q.last, _ = s.BinlogState.Last(q.errant.Domain)
	return q, q.errant.Seq > q.known
}

func (q logQuestion) answer(c *logCursor) topology.Tri {
	switch {
	case !c.precedes(q.known):
		return topology.Unknown
	case c.changed > q.known:
		return topology.No
	case c.lastOwn != q.errant:
		return topology.Unknown
	case c.last == q.errant && q.last != q.errant: // the next transaction shows whether one is missing
		return topology.Unknown
	}
	return topology.Yes
}

func (c *harmlessLogs) poll(ctx context.Context, e *env.Env, in Input) {
	for _, a := range c.queries.Answers() {
		switch run := a.Value.run; {
		case a.Err != nil:
			run.cursor = logCursor{}
		case run.cursor == a.Value.cursor: // the state can be a moment ahead of the file
			c.queries.Next[a.Server] = in.Now + e.Timing.Interval
		default:
			run.cursor = a.Value.cursor
			delete(c.queries.Next, a.Server)
		}
	}
	clear(c.verdicts)
	primary := slices.IndexFunc(in.Servers, func(s topology.Server) bool { return s.Name == in.Primary && s.EverSeen })
	for i := range in.Servers {
		s := &in.Servers[i]
		replica := s.Up() && s.Flavor == topology.MariaDB && len(s.Replication) == 1 && s.Rebuilding == "" && i != primary
		if !replica || primary < 0 || s.NoSpace || s.LogReplicaWrites != topology.Yes || !in.Leads {
			delete(c.runs, s.Name)
			continue
		}
		c.pollReplica(ctx, e, in, s, &in.Servers[primary])
	}
}

func (c *harmlessLogs) pollReplica(ctx context.Context, e *env.Env, in Input, s, primary *topology.Server) {
	run, written := c.runs[s.Name], attach.LastWritten(s, s)
	if run == nil || written.Seq < run.written.Seq { // as after a change of its server_id or domain
		run = &replicaLog{}
		c.runs[s.Name] = run
		delete(c.queries.Next, s.Name)
	}
	if written != run.written {
		run.written, run.writtenAt = written, in.Now
	}
	q, open := questionFor(s, primary)
	switch answer := q.answer(&run.cursor); {
	case !open:
		c.skipToEnd(ctx, in, s, run)
	case answer == topology.Yes:
		if in.Now >= run.writtenAt+quietFor {
			c.verdicts[s.Name] = logVerdict{checked: run.cursor.LogPosition}
		}
	case answer == topology.No:
		c.verdicts[s.Name] = logVerdict{changed: true}
	case c.queries.IsDue(s, in.Now):
		reading, log := logReading{run: run, cursor: run.cursor}, &binlogPages{in.Fleet.Scans(), *s}
		c.queries.Start(ctx, s.Name, in.Now+harmlessRetry, func() (logReading, error) {
			err := reading.cursor.advance(ctx, log, q)
			if q.answer(&reading.cursor) == topology.Yes {
				e.Clock.Wake()
			}
			return reading, err
		})
	}
}

func (c *harmlessLogs) skipToEnd(ctx context.Context, in Input, s *topology.Server, run *replicaLog) {
	logged := newLogCursor(s, topology.LogPosition{}, s.BinlogState).last.Seq
	if logged < run.skipped+skipAfter || in.Now < run.skipAt || !c.queries.IsDue(s, in.Now) {
		return
	}
	run.skipped, run.skipAt = logged, in.Now+skipInterval // a log that hangs does not advance, so it is not asked again
	log := &binlogPages{in.Fleet, *s}
	c.queries.Start(ctx, s.Name, 0, func() (logReading, error) {
		cursor, err := cursorAtEnd(ctx, log)
		return logReading{run: run, cursor: cursor}, err
	})
}

func (*harmlessLogs) report(*env.Env, *snapshot.Snapshot, *Report) {}

// HarmlessReplicas names the MariaDB replicas whose errant transactions are all harmless, as of this tick's probes.
func (c *Checks) HarmlessReplicas() []string {
	verdicts := c.harmlessLogs.verdicts
	return slices.DeleteFunc(slices.Sorted(maps.Keys(verdicts)), func(server string) bool { return verdicts[server].changed })
}

func (c *harmlessLogs) forget(server string) {
	c.queries.Outdate(server)
	delete(c.runs, server)
}
