package runner

import (
	"io"
	"testing"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// messages collects what a logger writes.
type messages []string

func (m *messages) Run(_ *zerolog.Event, _ zerolog.Level, message string) { *m = append(*m, message) }

func TestAWaitIsLoggedOncePerCause(t *testing.T) {
	t.Parallel()
	const uuid = "ae11fa47-71ca-11e1-9e33-c80aa9429562"
	rec := &operation.Record{Kind: operation.Failover, Steps: []operation.StepRecord{
		{Name: "catch up", Server: "s2", Outcome: operation.Running},
	}}
	var steps stepLog
	var now time.Duration
	for _, phase := range []struct {
		reason string
		ticks  int
		logged bool
	}{
		{"no new answer yet", 3, false},
		{"900 transactions left (applied 0-1-5,1-2-3), about 1m2s", 40, true},
		{"7 transactions left (applied " + uuid + ":1-8:10), about 900ms", 40, false},
		{"no new answer yet", 2, false},
		{"6 transactions left (applied 0-1-9), about 1s", 40, false},
		{"db-1 does not answer", 40, true},
		{"db-2 does not answer", 40, true},
		{"end the client (KILL 7)", 40, true},
		{"end the client (KILL 8)", 40, true},
	} {
		var got, want messages
		for range phase.ticks {
			now += 250 * time.Millisecond
			steps = steps.record(zerolog.New(io.Discard).Hook(&got), now, rec, func(int) string { return phase.reason })
		}
		if phase.logged {
			want = messages{"the failover step 'catch up' on s2 is waiting: " + phase.reason}
		}
		require.Equal(t, want, got, phase.reason)
	}
}

func TestASlowStepHidesNoParallelStep(t *testing.T) {
	t.Parallel()
	rec := &operation.Record{Kind: operation.Switchover, Steps: []operation.StepRecord{
		{Name: "enable events", Server: "s2", Outcome: operation.Running},
		{Name: "confirm replication", Server: "s3", Outcome: operation.Failed, TookMS: 12, Detail: "access denied"},
	}}
	var steps stepLog
	var got messages
	for tick := range 5 {
		steps = steps.record(zerolog.New(io.Discard).Hook(&got), time.Duration(tick)*time.Second, rec, func(int) string { return "" })
	}
	require.Equal(t, messages{
		"the switchover step 'confirm replication' on s3 failed after 12ms: access denied",
		"the switchover step 'enable events' on s2 is still running",
	}, got)
}
