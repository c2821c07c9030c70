package checks

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/internal/util/task"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot/snapshottest"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

func TestOnlyLoggedWritesMoveTheByteCounter(t *testing.T) {
	t.Parallel()
	s := testdb.New(t, testdb.Options{ExtraArgs: []string{"--performance-schema=ON"}})
	before := s.MustQuery(t, binlogBytesStatement)
	s.MustExec(t, "SET sql_log_bin=0", "CREATE DATABASE unlogged", "SET sql_log_bin=1")
	require.Equal(t, before, s.MustQuery(t, binlogBytesStatement))
	s.MustExec(t, "CREATE DATABASE logged")
	require.NotEqual(t, before, s.MustQuery(t, binlogBytesStatement))
}

// inlineTasks runs each task before Go returns.
type inlineTasks struct{ task.Scheduler }

func (inlineTasks) Go(f func()) task.Task {
	f()
	return nil
}

// hangingSide counts statements, of which one times out.
type hangingSide struct {
	hangs string
	sent  map[string]int
}

func (h *hangingSide) Look(_ context.Context, _, sql string) ([]sqlrows.Table, error) {
	if h.sent[sql]++; sql == h.hangs {
		return nil, context.DeadlineExceeded
	}
	return []sqlrows.Table{{}}, nil
}

func TestSamplingOutlastsTimeouts(t *testing.T) {
	t.Parallel()
	ctx, s, b := task.WithScheduler(context.Background(), inlineTasks{}), snapshottest.New(election.Primary), busy{server: "s1"}
	halfAMinute := func(hangs string) map[string]int {
		side := &hangingSide{hangs, map[string]int{}}
		for range 30 {
			s.Now += time.Second
			b.poll(ctx, side, s, time.Second)
			b.observe(s, 0)
		}
		return side.sent
	}
	require.Equal(t, map[string]int{acksStatement: 5}, halfAMinute(acksStatement), "it backs off")
	require.Empty(t, b.blindSpot())

	require.Equal(t, map[string]int{acksStatement: 30, binlogBytesStatement: maxUnansweredSamples}, halfAMinute(binlogBytesStatement))
	require.Equal(t, topology.No, b.sample.waiting)
	require.Empty(t, b.blindSpot(), "a timeout is no missing privilege")

	s.Servers[0].BinlogPos, _ = gtid.ParsePosition("0-1-1000")
	require.Equal(t, map[string]int{acksStatement: 30, binlogBytesStatement: 30}, halfAMinute(""), "the storage works again")
	require.NotEmpty(t, b.blindSpot())
}
