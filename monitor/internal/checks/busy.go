package checks

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/ability"
	"github.com/lockstep-ha/lockstep/internal/base/accounts"
	"github.com/lockstep-ha/lockstep/internal/base/allowance"
	"github.com/lockstep-ha/lockstep/monitor/internal/executor"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/topology"
)

// CodePrimaryBusy is the fault of a primary whose commits wait behind one that makes progress.
const CodePrimaryBusy = "primary_busy"

// MariaDB skips a comment with a version of MySQL 8.
const binlogBytesStatement = "SELECT SUM_NUMBER_OF_BYTES_WRITE AS written /*!80000 , CRC32(@@GLOBAL.gtid_owned) AS committing */ FROM " +
	accounts.FileIOTable + " WHERE EVENT_NAME='wait/io/file/sql/binlog'"

const (
	// maxUnansweredSamples bounds the sessions that are left on hung storage, where opening a table can block. After that many
	// timeouts the Performance Schema is left alone until the primary logs again, and the status query backs off.
	maxUnansweredSamples = 3
	maxSampleGap         = time.Minute
)

// busy feeds progress with samples, and reports its verdict.
type busy struct {
	progress
	server  string
	queries *queries[sampling]
	askedAt time.Duration
	// bytes is how the queries of the Performance Schema have gone.
	bytes health
}

// watchProgress queries the primary only while a write probe is in trouble, or a commit is slow to reach the replicas.
func (c *Checks) watchProgress(ctx context.Context, fleet *executor.Fleet, s *snapshot.Snapshot) {
	b := &c.busy
	p, i := s.Current()
	if p == nil {
		*b = busy{}
		return
	}
	if b.server != p.Name {
		*b = busy{server: p.Name}
	}
	askable := s.Rows[i].Answered && !fleet.Lacks(ability.Side)
	switch {
	case askable && c.Writes.server == p.Name && c.Writes.troubled(s):
		b.poll(ctx, fleet, s, s.Timing.Interval/2)
	case askable && b.flowedAt != 0 && s.Now-b.flowedAt > s.Timing.Interval+s.Timing.Timeout:
		b.poll(ctx, fleet, s, acksInterval) // every monitor does this, and only for its status
	default:
		b.queries = nil
		b.measure(commitSample{}, s.Now)
	}
	b.observe(s, i)
	c.Acks.transferring = b.within(s, acksInterval+s.Timing.Timeout) // its counters are that old
}

func (b *busy) poll(ctx context.Context, side executor.SideReader, s *snapshot.Snapshot, every time.Duration) {
	if b.queries == nil {
		b.queries, b.askedAt, b.bytes = newQueries[sampling](), s.Now-every, health{}
	}
	if p, _ := s.Current(); !p.BinlogPos.Equal(b.logged) {
		b.bytes = health{}
	}
	q, server := b.queries, b.server
	for _, got := range q.Answers() {
		b.measure(got.Value.commitSample, b.askedAt) // the answer may have waited for this tick
		if got.Value.askedBytes {
			b.bytes = b.bytes.After(got.Value.bytesErr)
		}
	}
	if excess := q.Health[server].Failures - maxUnansweredSamples; excess >= 0 {
		every = max(every, health{Failures: excess + 1}.Retry(maxSampleGap))
	}
	if !q.Waiting() && s.Now-b.askedAt >= every {
		b.askedAt = s.Now
		bytes := b.bytes
		ctx := allowance.For(ctx, guard) // other checks hang behind a large commit
		q.Start(ctx, server, 0, func() (sampling, error) { return readCommitSample(ctx, side, server, bytes) })
	}
}

// sampling is a sample, and how its query of the Performance Schema went.
type sampling struct {
	commitSample
	askedBytes bool
	bytesErr   error
}

// readCommitSample reports only timeouts as errors. Without the privilege or the Performance Schema, written stays zero.
func readCommitSample(ctx context.Context, side executor.SideReader, server string, bytes health) (got sampling, err error) {
	tables, err := side.Look(ctx, server, acksStatement)
	if err != nil || len(tables) != 1 {
		return got, onlyTimeout(err)
	}
	var acks Acks
	acks.record(&tables[0])
	got.waiting = topology.TriOf(acks.count != "")
	if bytes.Failures < maxUnansweredSamples && got.waiting == topology.No {
		if tables, err = side.Look(ctx, server, binlogBytesStatement); err == nil && len(tables) == 1 && len(tables[0].Rows) == 1 {
			got.written, _, _ = tables[0].Row(0).Uint("written")
			got.committing = tables[0].Row(0).String("committing")
		}
		got.askedBytes, got.bytesErr = true, onlyTimeout(err)
	}
	return got, nil
}

func onlyTimeout(err error) error {
	if errors.Is(err, context.DeadlineExceeded) || errors.Is(err, os.ErrDeadlineExceeded) {
		return err
	}
	return nil
}

func (b *busy) within(s *snapshot.Snapshot, d time.Duration) bool {
	return b.lastAt != 0 && s.Now-b.lastAt < d
}

// blindSpot is added to the reason for a failover that a large commit may have caused.
func (b *busy) blindSpot() string {
	if b.writeRate > 0 && b.writeRate < minWriteRate {
		return fmt.Sprintf("; its binary log grows by only %.0f KiB/s", b.writeRate/1024)
	}
	if b.queries == nil || b.bytes.Failures > 0 || b.sample.waiting != topology.No || b.sample.written != 0 {
		return ""
	}
	return "; a large commit looks the same without performance_schema=ON and SELECT on " + accounts.FileIOTable
}

func (b *busy) report(s *snapshot.Snapshot, r *Report) {
	if p := s.Server(b.server); p != nil && b.unsynced(p, s.Now) {
		r.fault(CodePrimaryBusy, p.Name, "commits on "+p.Name+" wait for its binary log to reach the disk, and show no progress",
			"wait if a large commit is running, and otherwise check the storage of "+p.Name+
				" (docs/operate/failover.md#a-primary-that-answers-but-does-not-serve)")
		return
	}
	if b.last == noWork || !b.within(s, s.Timing.Interval+s.Timing.Timeout) {
		return
	}
	doing := " is writing a large commit to its binary log"
	queueing := func(j int) bool { return topology.LinkTo(s.Servers, s.Graph, s.Index(b.server), j).Queueing }
	if b.last == sendingLog {
		doing = " is sending a large commit or a backlog to its replicas"
		if i := s.Index(b.server); i >= 0 && slices.ContainsFunc(listeners(s, i), queueing) {
			doing = " is sending a large event to replicas that read it under read_binlog_speed_limit"
		}
	}
	r.fault(CodePrimaryBusy, b.server, b.server+doing+", and other commits wait. It is not replaced while it makes progress",
		"wait, and do not kill the commit; split such jobs into smaller transactions")
}
