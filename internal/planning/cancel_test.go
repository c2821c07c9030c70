package planning

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

// at reports whether a run is at the step of a name.
func at(r *Run, name string) func() bool {
	return func() bool { return r.main.next < len(r.Plan.Steps) && r.Plan.Steps[r.main.next].Name == name }
}

// TestCancelBeforeTheTurn: at whichever step a person cancels, everything is as
// it was before.
func TestCancelBeforeTheTurn(t *testing.T) {
	t.Parallel()
	_, sample := switchover(t)
	stopped := map[string]bool{}
	for _, st := range sample.Plan.Steps {
		f, run := switchover(t)
		f.frozen = st.Name == "catch up"
		if f.frozen {
			f.server("s1").BinlogPos = position("0-1-107")
		}
		f.drive(run, at(run, st.Name))
		if run.Turned() {
			continue // passed in the same call as the one before
		}
		stopped[st.Name] = true
		require.True(t, run.Cancel())
		n := len(f.log)
		f.drive(run, nil)
		require.Equal(t, operation.Cancelled, run.Record.Outcome)
		require.Contains(t, run.Record.Detail, "cancelled by an operator before the step "+st.Name)
		for _, l := range f.sent(n) {
			require.True(t, strings.HasSuffix(l, " ENABLE") || strings.HasSuffix(l, toWritable) || strings.HasSuffix(l, " BACKUP STAGE END"), "only what takes back: %s", l)
		}
		require.Equal(t, topology.No, f.server("s1").ReadOnly)
		require.Equal(t, topology.Yes, f.server("s2").ReadOnly)
		require.Equal(t, "ENABLED", f.events["s1"][0].Status)
		f.requireVerified()
		require.False(t, run.Cancel(), "it has ended")
	}
	require.Contains(t, stopped, "disable events")
	require.Contains(t, stopped, "catch up")
}

func TestCancelOfAFailoverStartsReceivingAgain(t *testing.T) {
	t.Parallel()
	f, run := hungPrimary(t, Request{Kind: operation.Failover, NotBefore: start + 60*second})
	f.drive(run, at(run, "wait for locks to expire"))
	require.Equal(t, "No", f.server("s2").Replication[0].IO)
	require.Equal(t, "No", f.server("s3").Replication[0].IO)
	require.True(t, run.Cancel())
	n := len(f.log)
	f.drive(run, nil)
	require.Equal(t, operation.Cancelled, run.Record.Outcome)
	require.Contains(t, run.Record.Detail, "undone: stop IO thread on s2, stop IO thread on s3")
	require.Equal(t, []string{"verify", "s2: START SLAVE '' IO_THREAD", "verify", "s3: START SLAVE '' IO_THREAD"}, f.log[n:])
	i := slices.IndexFunc(run.Record.Steps, func(s operation.StepRecord) bool { return s.Name == "undo stop IO thread" })
	require.Equal(t, operation.StepRecord{Name: "undo stop IO thread", Server: "s2", Statement: "START SLAVE '' IO_THREAD",
		StartedAt: run.Record.Steps[i].StartedAt, TookMS: 2, Outcome: operation.Done}, run.Record.Steps[i])
}

// TestReplicaThatWasNotReached: a replica whose connection was lost for a moment is told to stop
// receiving as soon as it is back, and is not waited for in vain. Where nobody knows whether it was
// told, it is told again before the wait ends.
func TestReplicaThatWasNotReached(t *testing.T) {
	t.Parallel()
	for within, answers := range map[time.Duration]rule{
		second:     {times: 2, answer: Answer{Known: true, Err: ErrNotSent}},
		5 * second: {times: 1, answer: Answer{Err: errTest}},
	} {
		f, run := hungPrimary(t, Request{Kind: operation.Failover})
		answers.server, answers.sql = "s3", "IO_THREAD"
		f.rule(answers)
		f.drive(run, run.Turned)
		require.False(t, f.look().acknowledgesTo(2, "s1"))
		require.Less(t, f.at-start, within)
		i := slices.IndexFunc(run.Record.Steps, func(s operation.StepRecord) bool { return s.Name == "stop IO thread" && s.Server == "s3" })
		require.Equal(t, operation.Done, run.Record.Steps[i].Outcome)
		require.Equal(t, "succeeded on retry", run.Record.Steps[i].Detail)
	}
}

// TestReplicasThatCannotBeTold hold a forced failover up no longer than one does, and are told no more
// often because of one another. Any other failover promotes nothing beside them.
func TestReplicasThatCannotBeTold(t *testing.T) {
	t.Parallel()
	refuses, slow := Answer{Known: true, Err: ErrNotSent}, Answer{Err: errTest}
	for _, x := range []struct {
		to      string
		answers map[string]Answer
		warned  string
	}{
		{"s2", map[string]Answer{"s3": refuses}, "s3"},
		{"s2", map[string]Answer{"s3": refuses, "s4": refuses, "s5": refuses}, "s3, s4, s5"},
		{"s3", map[string]Answer{"s2": refuses, "s4": refuses}, "s2, s4"},
		{"s2", map[string]Answer{"s3": refuses, "s4": slow}, "s3, s4"},
	} {
		f := newFake(t, server(1, silent, strong), replica(2, 1, acknowledges), replica(3, 1, acknowledges), replica(4, 1, acknowledges), replica(5, 1, acknowledges))
		for s, a := range x.answers {
			f.rule(rule{server: s, sql: "IO_THREAD", answer: a})
		}
		run := f.start(policy(), Request{Kind: operation.Failover, To: x.to})
		f.drive(run, nil)
		require.False(t, run.Turned(), x.warned)
		require.Contains(t, run.Record.Detail, "can still acknowledge commits of s1")

		began := f.at
		f.log, run = nil, f.start(policy(), Request{Kind: operation.Failover, To: x.to, Force: true})
		f.drive(run, run.Turned)
		require.True(t, run.Turned(), x.warned)
		require.Less(t, f.at-began, 17*second, x.warned)
		require.Contains(t, run.Record.Warnings, "wait for other IO threads to stop on s1: "+x.warned+" may still receive")
		require.Contains(t, run.Record.Warnings, "stop remaining semi-sync replicas on s1: "+x.warned+" may still receive")
		told := 0
		for _, l := range f.log {
			if strings.HasPrefix(l, "s4: ") && strings.Contains(l, "STOP SLAVE '' IO_THREAD") {
				told++
			}
		}
		if !x.answers["s4"].Known && x.answers["s4"].Err != nil {
			require.LessOrEqual(t, told, 5, "every 4 s")
		}
	}
}

func TestPrimaryThatAnswersAgain(t *testing.T) {
	t.Parallel()
	for _, automatic := range []bool{true, false} {
		f, run := hungPrimary(t, Request{Kind: operation.Failover, Automatic: automatic, NotBefore: start + 60*second})
		f.drive(run, at(run, "wait for locks to expire"))
		f.server("s1").Evidence = topology.Answered
		n := len(f.log)
		f.drive(run, nil)
		if !automatic {
			require.Equal(t, operation.Done, run.Record.Outcome, "a person knows what they do")
			continue
		}
		require.Equal(t, operation.Cancelled, run.Record.Outcome)
		require.Equal(t, "s1 answers again; undone: stop IO thread on s2, stop IO thread on s3", run.Record.Detail)
		require.Equal(t, []string{"s2: START SLAVE '' IO_THREAD", "s3: START SLAVE '' IO_THREAD"}, f.sent(n))
		require.Equal(t, topology.Yes, f.server("s2").ReadOnly)
	}
}

// TestNothingIsSentBeforeItIsAllowed: the new primary is not promoted before
// everybody has noticed, to the tick.
func TestNothingIsSentBeforeItIsAllowed(t *testing.T) {
	t.Parallel()
	f, run := hungPrimary(t, Request{Kind: operation.Failover, NotBefore: start + 30*second})
	f.drive(run, func() bool { return f.at >= start+30*second })
	require.Equal(t, topology.Yes, f.server("s2").ReadOnly)
	require.Equal(t, "wait for locks to expire", run.Plan.Steps[run.main.next].Name)
	f.drive(run, run.Turned)
	require.Equal(t, topology.No, f.server("s2").ReadOnly)
}

func TestAbandonUndoesNothing(t *testing.T) {
	t.Parallel()
	f, run := hungPrimary(t, Request{Kind: operation.Failover, NotBefore: start + 60*second})
	f.drive(run, at(run, "wait for locks to expire"))
	n := len(f.log)
	run.Abandon(f, "the majority was lost")
	require.True(t, run.Ended())
	require.Equal(t, operation.Abandoned, run.Record.Outcome)
	require.Equal(t, "aborted at the step wait for locks to expire on s1: the majority was lost; nothing is rolled back: "+
		"completed: stop IO thread on s3, stop IO thread on s2", run.Record.Detail)
	run.Advance(context.Background(), f.look(), f)
	require.Len(t, f.log, n, "nothing is sent after the end")

	f, run = switchover(t)
	run.Abandon(f, "the monitor is stopping")
	require.Contains(t, run.Record.Detail, "at the step disable events on s1: the monitor is stopping; nothing is rolled back: no server was changed")

	f, run = switchover(t)
	f.drive(run, run.Turned)
	run.Abandon(f, "the majority was lost")
	require.Contains(t, run.Record.Detail, "aborted after its last step: the majority was lost")
}

// TestUndoFails: what could not be taken back is named, with what to do.
func TestUndoFails(t *testing.T) {
	t.Parallel()
	f, run := switchover(t)
	f.rule(rule{server: "s2", sql: "RESET SLAVE", answer: Answer{Known: true, Err: errTest}})
	f.rule(rule{server: "s1", sql: "` ENABLE", answer: Answer{Known: true, Err: errTest}})
	f.drive(run, nil)
	require.Equal(t, operation.Failed, run.Record.Outcome)
	require.Contains(t, run.Record.Detail, `undoing "disable events" on s1 failed: db.a: no luck`)
	require.Contains(t, run.Record.Detail, "ALTER EVENT ... ENABLE for each of them")
	i := slices.IndexFunc(run.Record.Steps, func(s operation.StepRecord) bool { return s.Name == "undo disable events" })
	require.Equal(t, operation.Failed, run.Record.Steps[i].Outcome)
}

// TestNobodyHasMore: a replica that turns out to have received more than the
// candidate stops the failover.
func TestNobodyHasMore(t *testing.T) {
	t.Parallel()
	f := newFake(t, server(1, down), replica(2, 1, lost), replica(3, 1, lost))
	run := f.start(policy(), Request{Kind: operation.Failover})
	f.rule(rule{server: "s2", sql: "IO_THREAD", effect: true, times: 1, answer: Answer{Known: true},
		before: func() { f.frozen = true; f.server("s3").Replication[0].Received = position("0-1-101") }})
	f.drive(run, nil)
	require.Equal(t, operation.Undone, run.Record.Outcome)
	require.Contains(t, run.Record.Detail, "s3 has received more than s2 now; undone: stop IO thread on s2")
	require.Equal(t, topology.Yes, f.server("s2").ReadOnly)
}

// TestRelayLogIsAppliedFirst: while the candidate has relay log left it is not
// promoted, however long that takes.
func TestRelayLogIsAppliedFirst(t *testing.T) {
	t.Parallel()
	backlog := func() (*fake, *Run) {
		f := newFake(t, server(1, down), replica(2, 1, lost, received("0-1-150")))
		f.frozen = true
		return f, f.start(policy(), Request{Kind: operation.Failover})
	}
	f, run := backlog()
	f.drive(run, func() bool { return f.at > start+80*second })
	require.Empty(t, f.sent(0))
	f.frozen = false
	f.drive(run, nil)
	require.Equal(t, operation.Done, run.Record.Outcome)

	f, run = backlog()
	f.drive(run, nil)
	require.Equal(t, operation.Failed, run.Record.Outcome)
	require.Contains(t, run.Record.Detail, "step apply relay log on s2 took longer than 1m30s: s2 has yet to apply 50 transactions (received 0-1-150, applied 0-1-100); SQL thread: Yes")
	require.Empty(t, f.sent(0))
	require.InDelta(t, 90*second, run.Record.EndedAt.Sub(run.Record.StartedAt), float64(time.Second))
}

// TestRestIsAppliedToo: what arrived until the IO thread stopped is applied.
func TestRestIsAppliedToo(t *testing.T) {
	t.Parallel()
	f := newFake(t, server(1, down), replica(2, 1, lost))
	run := f.start(policy(), Request{Kind: operation.Failover})
	f.rule(rule{server: "s2", sql: "IO_THREAD", effect: true, times: 1, answer: Answer{Known: true},
		before: func() { f.frozen = true; f.server("s2").Replication[0].Received = position("0-1-101") }})
	f.drive(run, func() bool { return f.at > start+60*second })
	require.Equal(t, "apply remaining relay log", run.Plan.Steps[run.main.next].Name)
	require.Equal(t, topology.Yes, f.server("s2").ReadOnly)
	f.frozen = false
	f.drive(run, nil)
	require.Equal(t, operation.Done, run.Record.Outcome)
	require.Equal(t, "0-1-101", f.server("s2").CurrentPos.String())
}
