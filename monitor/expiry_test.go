package monitor

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/internal/seam"
)

type manualClock struct {
	seam.Clock
	now time.Duration
}

func (c *manualClock) Now() time.Duration { return c.now }

// A monitor whose loop is stuck publishes no new view, so the readers of the last one check its age.
func TestRoleAndPrimaryExpireWithoutATick(t *testing.T) {
	t.Parallel()
	clock := &manualClock{now: time.Minute}
	m := &Monitor{clock: clock}
	v := &View{Primary: &Endpoint{}, deadline: time.Minute + time.Second, lease: time.Minute + 2*time.Second}
	v.Monitor.Role, v.Monitor.Majority.Mode = election.Primary, election.MajorityOfAll
	m.view.Store(v)
	for _, want := range []struct {
		offered bool
		role    election.Role
	}{{true, election.Primary}, {false, election.Primary}, {false, election.Secondary}} {
		_, _, offered := m.Primary()
		role, _ := m.Role()
		require.Equal(t, want.offered, offered, clock.Now())
		require.Equal(t, want.role, role, clock.Now())
		clock.now += time.Second
	}
}
