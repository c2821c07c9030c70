package planning

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

// The donor restarts while the answer to the promotion is lost, and the successor cannot be set read-only again.
func TestDonorReconnectsDuringThePromotion(t *testing.T) {
	t.Parallel()
	witness := func(s *topology.Server) { s.Promotion = topology.MustNot }
	f := newFake(t, server(1, silent, strong), replica(2, 1, lost, acknowledges, received("0-1-99"), applied("0-1-99")),
		replica(3, 1, lost, acknowledges, witness))
	f.rule(rule{server: "s2", sql: "read_only=0", effect: true, answer: Answer{Err: errTest}, before: func() {
		f.server("s3").Replication[0].IO = "Connecting"
	}})
	f.rule(rule{server: "s2", sql: "read_only=1", answer: Answer{Known: true, Err: errTest}})
	run := f.start(policy(), Request{Kind: operation.Failover})
	f.drive(run, nil)
	require.False(t, run.Turned())
	require.Contains(t, run.Record.Detail, "s3 may have reconnected to s1")
	require.NotContains(t, strings.Join(f.log, "\n"), "CHANGE MASTER 10.0.0.2")
	require.Contains(t, f.log[len(f.log)-1], "read_only=1", "nothing more is undone beside a writable successor")
}

// A replica that started at once would confirm the former primary's waiting commits before its publication.
func TestReplicaOfAdoptedFormerPrimaryStartsLater(t *testing.T) {
	t.Parallel()
	for _, former := range []bool{false, true} {
		c := cluster(server(1, silent, strong), server(2, strong), replica(3, 1, lost, acknowledges))
		if former {
			c.Replaced = []string{"s2"}
		}
		early, err := newFailover(planner{c: c, p: policy()}, Request{Kind: operation.Failover}, &checks{}).repointEarly(1, false)
		require.NoError(t, err)
		var sent []string
		for _, step := range early.steps {
			if st, ok := step.action.(statement); ok {
				sent = append(sent, st.sql...)
			}
		}
		_, after, repointed := strings.Cut(strings.Join(sent, ";"), "CHANGE MASTER")
		require.True(t, repointed)
		require.Equal(t, !former, strings.Contains(after, "START SLAVE"))
	}
}
