package planning

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/dialect"
	"github.com/lockstep-ha/lockstep/internal/dialect/mariadb"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

// far puts the servers 40 ms away for statements that contain a text, of which each takes some time.
func far(f *fake, sql string, each time.Duration) {
	f.slow = func(c Call) time.Duration {
		if !strings.Contains(c.SQL, sql) {
			return 0
		}
		return 40*time.Millisecond + time.Duration(strings.Count(c.SQL, sql))*each
	}
}

func manyEvents(n int, status string) (out []mariadb.Event) {
	for i := range n {
		out = append(out, event(fmt.Sprint("e", i), status))
	}
	return out
}

// watched drives a run and returns the longest time for which it has kept the monitor from looking at the servers.
func watched(f *fake, r *Run, until func() bool) (longest time.Duration) {
	for !r.Ended() && (until == nil || !until()) {
		c, began := f.look(), f.at
		again := r.Advance(context.Background(), c, f)
		longest = max(longest, f.at-began)
		f.at += again
	}
	return longest
}

// TestManyEvents: they are altered many a round trip, and between looks at the servers.
func TestManyEvents(t *testing.T) {
	t.Parallel()
	f, run := switchover(t)
	f.events["s1"], f.events["s2"] = manyEvents(1000, "ENABLED"), manyEvents(1000, "SLAVESIDE_DISABLED")
	far(f, "ALTER DEFINER", 2*time.Millisecond)
	require.Less(t, watched(f, run, nil), time.Second)
	require.Equal(t, operation.Done, run.Record.Outcome)
	require.Equal(t, manyEvents(1000, "ENABLED"), f.events["s2"])
	require.Equal(t, manyEvents(1000, "SLAVESIDE_DISABLED"), f.events["s1"])
	require.Less(t, run.Record.TurnedAt.Sub(run.Record.StartedAt), 5*time.Second)
	require.Contains(t, run.Record.Steps[0].Detail, "db.e19, and 980 more")
}

// TestManyEventsAreLeft: a switchover that is cancelled amid them enables those that it has disabled. What
// would take too long is left.
func TestManyEventsAreLeft(t *testing.T) {
	t.Parallel()
	for n, left := range map[int]bool{150: false, 5000: true} {
		t.Run(fmt.Sprint(n), func(t *testing.T) {
			t.Parallel()
			f, run := switchover(t)
			f.events["s1"] = manyEvents(n, "ENABLED")
			far(f, "ALTER DEFINER", 2*time.Millisecond)
			require.Less(t, watched(f, run, func() bool { return f.events["s1"][n/2].Status != "ENABLED" }), time.Second)
			require.True(t, run.Cancel())
			require.Less(t, watched(f, run, nil), 2*time.Second)
			require.Equal(t, operation.Cancelled, run.Record.Outcome)
			require.Equal(t, left, run.Left())
			require.True(t, f.server("s1").Writable())
			if !left {
				require.Equal(t, manyEvents(n, "ENABLED"), f.events["s1"])
			} else {
				require.Contains(t, run.Record.Detail, "there was no time left for it, and ")
			}
		})
	}
}

// TestManyConnections are ended many a round trip, though some have ended by themselves.
func TestManyConnections(t *testing.T) {
	t.Parallel()
	f, run := switchover(t)
	for id := range uint64(2000) {
		f.sessions["s1"] = append(f.sessions["s1"], 1000+id)
	}
	far(f, "KILL", 20*time.Microsecond)
	f.rule(rule{server: "s1", sql: "CONNECTION 1500", times: 1, answer: Answer{Known: true, Err: errTest, Code: 1094}})
	f.rule(rule{server: "s1", sql: "CONNECTION 1700", times: 1, answer: Answer{Known: true, Err: errTest, Code: 1095}})
	require.Less(t, watched(f, run, run.Turned), time.Second)
	require.Empty(t, f.sessions["s1"])
	text := strings.Join(run.Record.Warnings, "\n")
	require.Contains(t, text, "connection 1018, and 1980 more")
	require.Contains(t, text, "s1: app@10.1.1.1:5000, connection 1700: no luck")
}

func count(list []mariadb.Event, status string) (n int) {
	for _, e := range list {
		if e.Status == status {
			n++
		}
	}
	return n
}

// notSent is what a server whose lock is lost answers.
var notSent = Answer{Known: true, Err: fmt.Errorf("the lock is gone (%w)", ErrNotSent)}

// TestEventsThatCannotBeAltered hold up nobody for long: the primary has ended, or a backup holds the lock that
// each ALTER EVENT waits for.
func TestEventsThatCannotBeAltered(t *testing.T) {
	t.Parallel()
	for name, x := range map[string]struct {
		answer Answer
		slow   time.Duration
		limit  time.Duration
	}{
		"ended":   {notSent, 0, 4 * time.Second},
		"locked":  {Answer{Known: true, Code: 1205, Err: errTest}, 2 * time.Second, 8 * time.Second},
		"refused": {Answer{Known: true, Code: 1227, Err: errTest}, 0, time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f, run := switchover(t)
			f.events["s1"] = manyEvents(1000, "ENABLED")
			f.slow = func(c Call) time.Duration {
				if strings.Contains(c.SQL, "ALTER DEFINER") {
					return x.slow
				}
				return 0
			}
			f.rule(rule{server: "s1", sql: "ALTER DEFINER", answer: x.answer})
			watched(f, run, func() bool { return run.main.next > 0 })
			require.Less(t, time.Duration(run.Record.Steps[0].TookMS*1e6), x.limit)
			require.Contains(t, run.Record.Warnings[0], "disable events on s1: db.e0: ")
		})
	}
}

// TestEventsOfSeveralServers: reset-replication disables those of all replicas at once.
func TestEventsOfSeveralServers(t *testing.T) {
	t.Parallel()
	f := newFake(t, server(1), replica(2, 1), replica(3, 1))
	f.events["s1"], f.events["s3"] = manyEvents(1000, "ENABLED"), manyEvents(1000, "ENABLED")
	far(f, "ALTER DEFINER", 2*time.Millisecond)
	run := f.start(policy(), Request{Kind: operation.ResetReplication, To: "s2"})
	f.rule(rule{server: "s1", sql: "CHANGE MASTER", times: 1, answer: Answer{Known: true, Err: errTest}}) // it is later than s3
	watched(f, run, nil)
	require.Equal(t, operation.Done, run.Record.Outcome)
	require.Zero(t, count(f.events["s1"], "ENABLED")+count(f.events["s3"], "ENABLED"))
}

// TestEventsFarAway: a connection of its own takes five round trips, whatever is sent on it.
func TestEventsFarAway(t *testing.T) {
	t.Parallel()
	f, run := switchover(t)
	f.events["s1"] = manyEvents(1000, "ENABLED")
	sent := 0
	f.slow = func(c Call) time.Duration {
		if !strings.Contains(c.SQL, "ALTER DEFINER") {
			return 0
		}
		sent++
		return 150*time.Millisecond + time.Duration(strings.Count(c.SQL, "ALTER DEFINER"))*100*time.Microsecond
	}
	watched(f, run, run.Turned)
	require.Less(t, sent, 20)
}

// TestConnectionsOfALostServer are not ended one after the other in vain.
func TestConnectionsOfALostServer(t *testing.T) {
	t.Parallel()
	f, run := switchover(t)
	for id := range uint64(2000) {
		f.sessions["s1"] = append(f.sessions["s1"], 1000+id)
	}
	f.rule(rule{server: "s1", sql: "KILL", answer: notSent})
	for !run.Ended() && !run.Turned() {
		c, before := f.look(), f.verifies
		f.at += run.Advance(context.Background(), c, f)
		require.Less(t, f.verifies-before, 50)
	}
}

// enable takes the step that enables the events of a server. enabled are those that were enabled on the former primary; nil if unknown.
func enable(t *testing.T, f *fake, name string, enabled []dialect.Event) error {
	t.Helper()
	server, mover := *f.server(name), eventMover{journal: newJournal(&operation.Record{}, f)}
	mover.enabled, mover.recorded.Primary = enabled, name
	step := enableEvents(server)
	mover.journal.begin(f, step)
	for {
		require.NoError(t, f.Verify(t.Context()))
		if a, again := mover.move(t.Context(), f, step, enabling(server)); !again {
			return a.Err
		}
	}
}

// TestEventsThatAPersonDisabledStaySo though replication has given them the status of the others.
func TestEventsThatAPersonDisabledStaySo(t *testing.T) {
	t.Parallel()
	for name, turned := range map[string]bool{"undone": false, "given up after the promotion": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f, run := switchover(t)
			for i, status := range []string{"ENABLED", "SLAVESIDE_DISABLED"} {
				f.events[fmt.Sprint("s", i+1)] = append(manyEvents(2000, status), event("off", "SLAVESIDE_DISABLED"))
			}
			far(f, "ALTER DEFINER", 2*time.Millisecond)
			primary := "s1"
			if turned {
				primary = "s2"
				watched(f, run, func() bool { return f.events["s2"][100].Status == "ENABLED" })
				require.Less(t, count(f.events["s2"], "ENABLED"), 2000)
				run.Abandon(f, "the monitor has stood still")
			} else {
				watched(f, run, func() bool { return f.events["s1"][1500].Status != "ENABLED" })
				run.Cancel()
				watched(f, run, nil)
				require.True(t, run.Left())
			}
			require.NoError(t, enable(t, f, primary, run.events.enabled))
			require.Equal(t, 2000, count(f.events[primary], "ENABLED"))
			require.Equal(t, "SLAVESIDE_DISABLED", f.events[primary][2000].Status)
		})
	}
}

// TestEnablingIsTriedAgain where nothing could be sent for long: its error says so.
func TestEnablingIsTriedAgain(t *testing.T) {
	t.Parallel()
	f := newFake(t, server(1), replica(2, 1))
	f.events["s1"] = manyEvents(10, "SLAVESIDE_DISABLED")
	f.slow = func(Call) time.Duration { return time.Second }
	f.rule(rule{server: "s1", sql: "ALTER ", answer: notSent})
	require.ErrorIs(t, enable(t, f, "s1", nil), ErrNotSent)
}

// A rollback cannot pause between its attempts, and a failover may be waiting for it.
func TestRollbackLeavesEventsThatCannotBeSent(t *testing.T) {
	t.Parallel()
	for refusals, left := range map[int]bool{maxAttempts - 1: false, maxAttempts: true} {
		t.Run(fmt.Sprint(refusals), func(t *testing.T) {
			t.Parallel()
			f, run := switchover(t)
			f.events["s1"] = manyEvents(150, "ENABLED")
			far(f, "ALTER DEFINER", 2*time.Millisecond)
			watched(f, run, func() bool { return f.events["s1"][0].Status != "ENABLED" })
			f.slow = nil
			f.rule(rule{server: "s1", sql: "ALTER ", times: refusals, answer: notSent})
			require.True(t, run.Cancel())
			watched(f, run, nil)
			require.Equal(t, left, run.Left())
			if left {
				require.NoError(t, enable(t, f, "s1", run.events.enabled))
			}
			require.Equal(t, manyEvents(150, "ENABLED"), f.events["s1"])
		})
	}
}

// TestNewPrimaryWithoutConnections gets its events when it has some again, and is not asked all the time.
func TestNewPrimaryWithoutConnections(t *testing.T) {
	t.Parallel()
	f, run := switchover(t)
	f.rule(rule{server: "s2", sql: "ALTER DEFINER", times: 40, answer: Answer{Known: true, Err: errTest, Code: 1040}})
	f.drive(run, nil)
	require.Equal(t, operation.Done, run.Record.Outcome)
	require.Equal(t, "ENABLED", f.events["s2"][0].Status)
	require.Greater(t, run.Record.EndedAt.Sub(*run.Record.TurnedAt), 4*time.Second)
}

// TestEventsOnAConnectionOfTheirOwn: what alters them on MySQL leaves settings in the session that the one
// which holds the lock must not have. A connection that fails is tried again.
func TestEventsOnAConnectionOfTheirOwn(t *testing.T) {
	t.Parallel()
	f := newFake(t, server(1, func(s *topology.Server) { s.Flavor = topology.MySQL }), replica(2, 1))
	f.events["s1"] = manyEvents(1, "SLAVESIDE_DISABLED")
	f.rule(rule{server: "s1", sql: "ALTER ", times: 2, answer: Answer{Known: true, Shut: true, Err: errTest}})
	f.rule(rule{server: "s1", sql: "ALTER ", answer: Answer{Known: true}})
	f.rule(rule{server: "s1", sql: "super_read_only", answer: Answer{Known: true}})
	require.NoError(t, enable(t, f, "s1", nil))
	altered := 0
	for _, b := range f.batches {
		if strings.Contains(b[0].SQL, "ALTER ") {
			altered++
			require.True(t, b[0].Aside)
		}
	}
	require.Equal(t, 3, altered)
}
