package view

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/election"
)

// A monitor whose loop is stuck publishes no new view, so the readers of the last one check its age.
func TestRoleAndPrimaryExpireWithoutATick(t *testing.T) {
	t.Parallel()
	var shared Shared
	now := time.Minute
	v := &View{Primary: &Endpoint{}, facts: Facts{Deadline: time.Minute + time.Second, Lease: time.Minute + 2*time.Second}}
	v.Monitor.Role, v.Monitor.Majority.Mode = election.Primary, election.MajorityOfAll
	shared.Store(v)
	for _, want := range []struct {
		offered bool
		role    election.Role
	}{{true, election.Primary}, {false, election.Primary}, {false, election.Secondary}} {
		_, _, offered := shared.Primary(now)
		role, _ := shared.Role(now, time.Second)
		require.Equal(t, want.offered, offered, now)
		require.Equal(t, want.role, role, now)
		now += time.Second
	}
}

func TestExpiredViewDoesNotThrottle(t *testing.T) {
	v := View{Primary: &Endpoint{Name: "s1"}, facts: Facts{Deadline: 2},
		Backlog: BacklogView{LimitMS: 3000, Server: "s2", Throttling: true}}
	require.True(t, v.at(1).Backlog.Throttling)
	require.Equal(t, BacklogView{LimitMS: 3000}, v.at(2).Backlog)
}

func TestRetractedViewCountsTheRemainingVotes(t *testing.T) {
	t.Parallel()
	var shared Shared
	shared.Publish(&View{Monitor: MonitorView{Primary: true, Role: election.Primary, Majority: election.Tally{Held: 2, Needed: 2}}})
	shared.Retract(election.Decision{Tally: election.Tally{Held: 1, Needed: 2}})
	v := shared.At(0)
	require.False(t, v.Monitor.Primary)
	require.Equal(t, 1, v.Monitor.Majority.Held)
}
