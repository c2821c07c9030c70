package planning

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/base/attach"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

func sharedFilter(s *topology.Server) {
	s.Apply = topology.ApplySettings{Known: true, Omissions: []string{"replicate_events_marked_for_skip=FILTER_ON_SLAVE"}}
}

func TestRewindNeedsProofThatTheGapWasFiltered(t *testing.T) {
	t.Parallel()
	loggedUpTo := func(text string, more ...change) topology.Server {
		s := replica(3, 1, append(more, sharedFilter)...)
		s.BinlogPos = position(text)
		return s
	}
	plan := func(history ...topology.Server) string {
		c := cluster(server(1, down, sharedFilter), replica(2, 1, lost, oneAhead, sharedFilter), history[len(history)-1])
		for _, s := range history {
			c.Logging = c.Logging.after(list(c.Servers[1], s))
		}
		p, err := PlanFailover(c, policy(), Request{})
		require.NoError(t, err)
		return p.String()
	}
	require.Contains(t, plan(loggedUpTo("0-1-80"), loggedUpTo("0-1-90"), loggedUpTo("0-1-90")), attach.RewindStatement)
	require.Contains(t, plan(loggedUpTo(""), loggedUpTo("0-1-90")), attach.RewindStatement)
	require.NotContains(t, plan(loggedUpTo("0-1-90"), loggedUpTo("0-1-90")), attach.RewindStatement)
	require.NotContains(t, plan(loggedUpTo("0-1-80"), loggedUpTo("0-1-90", threads("No", "No")), loggedUpTo("0-1-90")),
		attach.RewindStatement)
	require.NotContains(t, plan(loggedUpTo("0-1-80"), loggedUpTo("")), attach.RewindStatement)
}

// filtering is a replica with a shared filter that has logged less than it has applied.
func filtering(id int, logged, upTo string, more ...change) topology.Server {
	s := replica(id, 1, append(more, sharedFilter, received(upTo), applied(upTo))...)
	s.BinlogPos = position(logged)
	return s
}

func TestRewindWhenTheSourceFilteredTheSameGap(t *testing.T) {
	t.Parallel()
	rewinds := func(history ...[]topology.Server) bool {
		c := cluster(server(1, down, sharedFilter), filtering(2, "0-1-101", "0-1-101", lost), filtering(3, "0-1-90", "0-1-100", lost))
		for _, servers := range append(history, c.Servers) {
			c.Logging = c.Logging.after(servers)
		}
		p, err := PlanFailover(c, policy(), Request{})
		require.NoError(t, err)
		return strings.Contains(p.String(), attach.RewindStatement)
	}
	s3 := filtering(3, "0-1-90", "0-1-100")
	require.True(t, rewinds(list(filtering(2, "0-1-90", "0-1-100"), s3)))
	require.True(t, rewinds(list(filtering(3, "0-1-90", "0-1-95")), list(filtering(2, "0-1-90", "0-1-99"), s3)), "filtered writes continue")
	require.True(t, rewinds(list(filtering(3, "0-1-90", "0-1-95")), list(s3), list(filtering(2, "0-1-90", "0-1-95"), s3)), "s2 lags")
	require.False(t, rewinds(list(filtering(2, "0-1-90", "0-1-99"), s3)), "s2 may yet log a transaction of the gap")
	require.False(t, rewinds(list(filtering(2, "0-1-95", "0-1-100"), s3)), "s2 has logged one")
	require.False(t, rewinds(list(filtering(4, "0-1-90", "0-1-100"), s3)), "the proof is about another source")

	s2 := filtering(2, "0-1-101", "0-1-101")
	missed := func(upTo string) bool {
		return rewinds(list(s2, filtering(3, "0-1-90", "0-1-90")), list(s2, filtering(3, "0-1-90", upTo)), list(s2, filtering(3, "0-1-90", upTo, down)))
	}
	require.True(t, missed("0-1-100"), "a missed probe does not void the proof")
	require.False(t, missed("0-1-95"), "s3 has changed unobserved")
}

func TestReplicaThatCannotBeRewoundIsAnObstacle(t *testing.T) {
	t.Parallel()
	lossless := func(logged string) Cluster {
		c := cluster(server(1, sharedFilter), filtering(2, "0-1-90", "0-1-100"), filtering(3, logged, "0-1-100"))
		for i := range c.Servers {
			c.Servers[i].SemiSync = topology.SemiSync{
				Known: true, PrimaryOn: i == 0, ReplicaOn: true, Timeout: 1000 * time.Hour, WaitPoint: "AFTER_SYNC", WaitNoReplica: true,
			}
		}
		return c
	}
	obstacles := func(logged string) []Obstacle {
		return ForecastFailover(Sight{Cluster: lossless(logged), Policy: policy()}).Obstacles
	}
	require.Empty(t, obstacles("0-1-90"))
	restored := obstacles("0-1-50")
	require.NotEmpty(t, restored)
	require.Equal(t, "replica_may_not_follow", restored[0].Code)
	require.Contains(t, restored[0].Remedy, "unfiltered write")

	c := lossless("0-1-50")
	down(&c.Servers[0])
	c.Servers[1].BinlogPos = position("0-1-100")
	p, err := PlanFailover(c, policy(func(p *operation.Policy) { p.NoAcknowledger = operation.NoAcknowledgerAsync }), Request{})
	require.NoError(t, err)
	require.Equal(t, "s2", p.To, "the risk does not change the choice")
	require.Empty(t, p.warning, "nor does it turn semi-sync off")

	spare := filtering(4, "0-1-100", "0-1-100")
	spare.SemiSync.Known = true
	require.Equal(t, []int{3}, newPlanner(cluster(append(c.Servers, spare)...), policy()).acknowledgers(1).enlist)
}

func TestRewindRepeatsNoTransaction(t *testing.T) {
	t.Parallel()
	mayRewind := func(s2, s3 topology.Server) bool {
		return newPlanner(cluster(server(1, down, sharedFilter), s2, s3), policy()).mayRewind(2, &s2)
	}
	s2, s3 := filtering(2, "0-1-90", "0-1-100"), filtering(3, "0-1-90", "0-1-100")
	require.True(t, mayRewind(s2, s3))
	require.False(t, mayRewind(filtering(2, "0-1-90", "0-1-90"), s3), "s2 may yet log a transaction of the gap")
	s3.Apply = topology.ParseApplySettings(map[string]string{})
	require.False(t, mayRewind(s2, s3), "s3 may have a binary log filter")
}
