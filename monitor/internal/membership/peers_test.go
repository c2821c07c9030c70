package membership

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/base/members"
	"github.com/lockstep-ha/lockstep/internal/presence"
	"github.com/lockstep-ha/lockstep/locks"
	"github.com/lockstep-ha/lockstep/monitor/internal/env"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot/snapshottest"
)

type stoppedClock struct{ env.Clock }

func (stoppedClock) Now() time.Duration { return time.Minute }

func TestAChangeWaitsUntilEveryMonitorIsRead(t *testing.T) {
	t.Parallel()
	k := &Keeper{env: &env.Env{Clock: stoppedClock{}}}
	hindrance := func(answered, incomplete bool) string {
		k.Observe([]locks.Row{{Answered: answered}}, []presence.Roster{{Incomplete: incomplete}})
		return k.hindrance(situation{peers: &k.peers}, members.Copies{}, Engine{})
	}
	require.Contains(t, hindrance(true, true), "has not been read")
	require.Empty(t, hindrance(true, false))
	require.Empty(t, hindrance(false, true), "a server that hangs must be removable")
}

func TestOneProbeDoesNotShowAnotherConfiguration(t *testing.T) {
	t.Parallel()
	k := &Keeper{env: &env.Env{Timing: locks.Timing{Interval: time.Second, Timeout: 2 * time.Second}}}
	excused := func(at time.Duration, peer locks.Peer) bool {
		k.env.Clock = snapshottest.Clock(at)
		k.Observe([]locks.Row{{Peer: peer}}, nil)
		return k.MayLag()
	}
	require.False(t, excused(time.Second, locks.PeerDisagrees), "lockstepctl check does not wait")
	excused(2*time.Second, locks.PeerAgrees)
	require.True(t, excused(3*time.Second, locks.PeerDisagrees))
	require.False(t, excused(5*time.Second, locks.PeerDisagrees))
}
