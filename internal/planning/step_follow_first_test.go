package planning

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

func TestWhichSwitchoversTestTheConnection(t *testing.T) {
	t.Parallel()
	primary, target, third := server(1, strong), replica(2, 1, acknowledges), replica(3, 1, acknowledges)
	closed := server(1, strong, func(s *topology.Server) { s.ReadOnly = topology.Yes })
	for name, x := range map[string]struct {
		f     *fake
		r     Request
		tests bool
	}{
		"three servers":     {f: newFake(t, primary, target, third), tests: true},
		"pair":              {f: newFake(t, primary, target)},
		"asynchronous":      {f: newFake(t, server(1), replica(2, 1), replica(3, 1))},
		"stop hook":         {f: newFake(t, primary, target, third), r: Request{From: "s1"}},
		"force":             {f: newFake(t, primary, target, third), r: Request{Force: true}},
		"read-only primary": {f: newFake(t, closed, target, third)},
		"only acknowledger": {f: newFake(t, primary, replica(2, 1), third)},
	} {
		x.r.Kind, x.r.To = operation.Switchover, "s2"
		plan, err := planned(x.f.look(), policy(), x.r)
		require.NoError(t, err, name)
		require.Equal(t, x.tests, strings.Contains(plan.String(), "confirm connection"), name)
	}
}

func TestUnansweredFirstFollowerGetsNoSecondStatement(t *testing.T) {
	t.Parallel()
	f := newFake(t, server(1, strong), replica(2, 1, acknowledges), replica(3, 1, acknowledges, noPathTo("s2")))
	run := f.start(policy(), Request{Kind: operation.Switchover, To: "s2"})
	f.rule(rule{server: "s3", sql: "CHANGE", answer: Answer{Err: context.DeadlineExceeded}})
	f.drive(run, nil)
	require.Contains(t, run.Record.Detail, "no replica could test that again")
	require.Equal(t, operation.Undone, run.Record.Outcome)
	require.True(t, f.server("s1").Writable())
	require.Equal(t, 1, strings.Count(strings.Join(f.sent(0), "\n"), "CHANGE"))
}

func TestSlowFirstFollowerDoesNotUndoASwitchover(t *testing.T) {
	t.Parallel()
	const almost = connectLimit - 100*time.Millisecond
	// The repointing ends after one time, and the IO thread stays in a state for another.
	for name, x := range map[string]struct {
		repoints, stays time.Duration
		state           string
		want            string
	}{
		"slow statement":       {repoints: 3 * connectLimit, want: operation.Done},
		"then a slow start":    {repoints: almost, stays: almost, state: "Connecting", want: operation.Done},
		"slow after its login": {stays: 3 * connectLimit, state: "Preparing", want: operation.Done},
		"no connection":        {repoints: almost, stays: 3 * connectLimit, state: "Connecting", want: operation.Undone},
	} {
		f := newFake(t, server(1, strong), replica(2, 1, acknowledges), replica(3, 1, acknowledges))
		run := f.start(policy(), Request{Kind: operation.Switchover, To: "s2"})
		f.rule(rule{server: "s3", sql: "CHANGE", times: 1, answer: Answer{Err: context.DeadlineExceeded}, effect: true})
		f.drive(run, func() bool { return len(run.firstFollowers) > 0 })
		for began := f.at; !run.Ended() && f.server("s2").ReadOnly == topology.Yes; f.at += 10 * time.Millisecond {
			c := f.look()
			link := c.Servers[2].Replication[0]
			switch passed := f.at - began; {
			case passed < x.repoints:
				link.IO = "No"
			case passed < x.repoints+x.stays:
				link.IO = x.state
			}
			c.Servers[2].Replication = []topology.Replication{link}
			run.Advance(t.Context(), c, f)
		}
		f.drive(run, nil)
		require.Equal(t, x.want, run.Record.Outcome, "%s: %s", name, run.Record.Detail)
	}
}

func TestOnlyADistantReplicaCountsWhileItPrepares(t *testing.T) {
	t.Parallel()
	source, s := server(2), replica(3, 2)
	link := &s.Replication[0]
	link.IO = "Preparing"
	require.False(t, hasConnected(&s, &source, link))
	s.SentAt -= distant
	require.True(t, hasConnected(&s, &source, link))
	link.SourceServerID = 1
	require.False(t, hasConnected(&s, &source, link))
}
