package monitor

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/election"
)

func TestRetractedViewCountsTheRemainingVotes(t *testing.T) {
	t.Parallel()
	m, _, _ := tickedMonitor(t)
	m.view.Publish(&View{Monitor: MonitorView{Primary: true, Role: election.Primary, Majority: election.Tally{Held: 2, Needed: 2}}})
	m.view.Retract(election.Decision{Tally: election.Tally{Held: 1, Needed: 2}})
	v := m.View()
	require.False(t, v.Monitor.Primary)
	require.Equal(t, 1, v.Monitor.Majority.Held)
}
