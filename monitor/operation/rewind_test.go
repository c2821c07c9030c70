package operation

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/topology"
)

func TestRewindNeedsProofThatTheGapWasFiltered(t *testing.T) {
	t.Parallel()
	filters := func(s *topology.Server) {
		s.Apply = topology.ApplySettings{Known: true, Omissions: []string{"replicate_events_marked_for_skip=FILTER_ON_SLAVE"}}
	}
	loggedUpTo := func(text string, more ...change) topology.Server {
		s := replica(3, 1, append(more, filters)...)
		s.BinlogPos = position(text)
		return s
	}
	plan := func(history ...topology.Server) string {
		c := cluster(server(1, down, filters), replica(2, 1, lost, oneAhead, filters), history[len(history)-1])
		for _, s := range history {
			c.Logging = c.Logging.after(list(s))
		}
		p, err := PlanFailover(c, policy(), Request{})
		require.NoError(t, err)
		return p.String()
	}
	require.Contains(t, plan(loggedUpTo("0-1-80"), loggedUpTo("0-1-90"), loggedUpTo("0-1-90")), rewindStatement)
	require.Contains(t, plan(loggedUpTo(""), loggedUpTo("0-1-90")), rewindStatement)
	require.NotContains(t, plan(loggedUpTo("0-1-90"), loggedUpTo("0-1-90")), rewindStatement)
	require.NotContains(t, plan(loggedUpTo("0-1-80"), loggedUpTo("0-1-90", threads("No", "No")), loggedUpTo("0-1-90")), rewindStatement)
	require.NotContains(t, plan(loggedUpTo("0-1-80"), loggedUpTo("")), rewindStatement)
}
