package checks

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot/snapshottest"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

func TestWhenAPrimaryIsIsolated(t *testing.T) {
	t.Parallel()
	const delay, step, never = 3 * time.Second, 100 * time.Millisecond, time.Duration(0)
	position := func(text string) gtid.Position {
		p, err := gtid.ParsePosition(text)
		require.NoError(t, err)
		return p
	}
	type moment struct {
		*snapshot.Snapshot
		passed   time.Duration
		link     *topology.Replication // of the last replica
		wait     commitWait
		moving   bool
		stranger bool // an unknown semi-sync client
	}
	during := func(m *moment, from, to time.Duration, wait commitWait) commitWait {
		if m.passed >= from && m.passed < to {
			return wait
		}
		return m.wait
	}
	for name, test := range map[string]struct {
		change func(m *moment)
		want   time.Duration
	}{
		"cut off":                 {func(*moment) {}, 3500 * time.Millisecond},
		"the connection ends":     {func(m *moment) { m.link.IO = map[bool]string{true: "Yes", false: "Connecting"}[m.passed < time.Second] }, 3500 * time.Millisecond},
		"a replica restarts":      {func(m *moment) { m.Servers[2].StartedAt = min(m.passed, 2*time.Second) }, 5500 * time.Millisecond},
		"a slow commit":           {func(m *moment) { m.wait = during(m, 0, 5*time.Second, waitUnknown) }, 5700 * time.Millisecond},
		"no commit waits":         {func(m *moment) { m.wait = waitUnknown }, never},
		"a large event":           {func(m *moment) { m.wait = waitsForTransfer }, never},
		"it searches its log":     {func(m *moment) { m.wait = waitsForSearch }, 63500 * time.Millisecond},
		"a replica reconnects":    {func(m *moment) { m.wait = during(m, 2*time.Second, time.Hour, waitsForSearch) }, 655 * step},
		"cut off in a search":     {func(m *moment) { m.wait = during(m, 0, 5*time.Second, waitsForSearch) }, 8500 * time.Millisecond},
		"heartbeats arrive":       {func(m *moment) { m.link.Heartbeats = uint64(m.passed / time.Second) }, never},
		"a backlog arrives":       {func(m *moment) { m.link.ReadPos = uint64(m.passed / time.Second) }, never},
		"a speed limit":           {func(m *moment) { m.link.Queueing = true }, never},
		"a replica has all":       {func(m *moment) { m.link.Received = position("0-1-9") }, never},
		"a replica is stopped":    {func(m *moment) { m.link.IO = map[bool]string{true: "Yes", false: "No"}[m.passed < time.Second] }, never},
		"a replica is starting":   {func(m *moment) { m.link.IO = "Connecting" }, never},
		"a replica is down":       {func(m *moment) { m.Servers[2].Evidence = topology.Refused }, never},
		"a replica is slow":       {func(m *moment) { m.Servers[2].SentAt -= m.passed % (2 * time.Second) }, never},
		"the primary is slow":     {func(m *moment) { m.Servers[0].SentAt -= m.passed % (2 * time.Second) }, never},
		"it can fall back":        {func(m *moment) { m.Servers[0].SemiSync.Timeout = time.Minute }, never},
		"a stranger acknowledges": {func(m *moment) { m.stranger = true }, never},
		"in a switchover":         {func(m *moment) { m.moving = true }, never},
	} {
		n, got := isolation{}, never
		for passed := time.Duration(0); passed < 2*searchLimit && got == never; passed += step {
			s := snapshottest.New(election.Primary)
			s.Now += passed
			for i := range s.Servers {
				if s.Servers[i].SentAt = s.Now; i > 0 {
					s.Servers[i].Replication[0].Received = position("0-1-8")
				}
			}
			s.Servers[0].BinlogPos = position("0-1-9")
			s.Servers[0].SemiSync = topology.SemiSync{Known: true, PrimaryOn: true, WaitNoReplica: true, Timeout: 9000 * time.Hour, WaitPoint: "AFTER_SYNC"}
			m := moment{Snapshot: s, passed: passed, link: &s.Servers[2].Replication[0], wait: waitsForReplicas}
			if test.change(&m); n.observe(s, 0, delay, m.moving, !m.stranger) {
				n.answer = make(chan commitWait, 1)
				n.answer <- m.wait
			}
			if n.certain {
				got, m.link.IO = passed, "No"
				n.observe(s, 0, delay, true, true)
				require.True(t, n.certain, "%s: the failover stops the replicas", name)
				m.link.IO, m.link.ReadPos = "Yes", m.link.ReadPos+1
				n.observe(s, 0, delay, false, true)
				require.False(t, n.certain, "%s: a replica receives again", name)
			}
		}
		require.Equal(t, test.want, got, name)
	}
}
