package election

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/locks"
)

func TestOnlyASettledMajorityIsKeptWithHalf(t *testing.T) {
	timing, err := locks.Derive(locks.Settings{Interval: 2 * time.Second, Timeout: 3 * time.Second})
	require.NoError(t, err)
	c, rng := Config{Mode: MajorityOfRunning, Timing: timing}, rand.New(rand.NewPCG(1, 2))
	// The monitor holds both of two servers for a time. Then one has no connection left for it.
	for held, want := range map[time.Duration]Role{time.Second: Secondary, 2 * timing.Settle: Primary} {
		var st State
		var d Decision
		for since := time.Duration(0); since <= held; since += time.Second {
			o := heldAt(time.Minute+since, false, "a", "b")
			if o.Servers = o.Servers[:2]; since == held {
				o.Servers[1].Row, o.Servers[1].Full = locks.Row{Server: "b"}, true
			}
			st, d = Step(c, st, o, rng)
		}
		require.Equal(t, want, d.Role, held)
	}
}
