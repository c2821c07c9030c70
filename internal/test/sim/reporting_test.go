package sim

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/base/members"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/topology"
)

func TestReportingReplicaIsDrainedFromTheStart(t *testing.T) {
	t.Parallel()
	c := newCluster(1, Options{Servers: 4, Monitors: 2, Interval: time.Second, Timeout: time.Second, Floor: time.Second, SemiSync: true,
		ReadOnly: true, State: true, Lag: 2 * time.Millisecond, NetTimeout: 8 * time.Second, WriteEvery: 2 * time.Second}, true)
	t.Cleanup(c.end)
	c.lists = map[uint64]string{}
	c.configure = func(m *instance, _ *monitor.Config) []monitor.Option {
		return []monitor.Option{withFleet(&resizable{m, []string{"s1", "s2", "s3", "s4"}})}
	}
	c.rest()
	s4 := members.Member{Name: "s4", Address: "s4:3306", Promotion: "must_not"}
	// all reports whether every monitor's view of s4 meets a condition. A monitor that lacks s4 has the zero view.
	all := func(holds func(monitor.ServerView) bool) func() bool {
		return func() bool {
			return !slices.ContainsFunc(c.monitors, func(m *instance) bool {
				servers := append(m.View().Servers, monitor.ServerView{})
				return !holds(servers[3])
			})
		}
	}
	drained := func(s monitor.ServerView) bool { return slices.Contains(s.State, topology.LabelDrained) }
	expected := func(s monitor.ServerView) bool {
		return drained(s) && slices.Contains(s.Expected, topology.LabelDrained)
	}
	setDrain := func(value string) {
		t.Helper()
		require.Empty(t, c.ask(monitor.Command{Action: monitor.ActDrain, Server: "s4", Value: value}))
	}

	require.Empty(t, c.answerAbout(t, members.Remove, s4).Refusal)
	c.runUntil(t, "s4 has left", all(func(s monitor.ServerView) bool { return s.Name == "" }))
	require.Empty(t, c.answerAbout(t, members.AddDrained, s4).Refusal)
	c.runUntil(t, "s4 replicates", all(func(s monitor.ServerView) bool {
		replicates := slices.Contains(s.State, topology.LabelReplica)
		require.True(t, !replicates || drained(s), "it has got readers")
		return replicates && expected(s)
	}))

	setDrain("on")
	require.True(t, all(expected)(), "a rolling restart must not turn it into a warning")
	setDrain("off")
	c.runUntil(t, "s4 gets readers", all(func(s monitor.ServerView) bool { return !drained(s) }))
	setDrain("on")
	c.runUntil(t, "s4 has an ordinary drain", all(func(s monitor.ServerView) bool { return drained(s) && !expected(s) }))
	require.Empty(t, c.answerAbout(t, members.AddDrained, s4).Refusal)
	c.runUntil(t, "the drain of the member is expected", all(expected))
}
