package backend

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/fakedb"
	"github.com/lockstep-ha/lockstep/topology"
)

func TestCuts(t *testing.T) {
	t.Parallel()
	var c cut
	for _, idle := range []time.Duration{4000, 4100, 3900} {
		c.note(idle * time.Millisecond)
	}
	require.Equal(t, enoughCuts, c.times)
	c.survived(4 * time.Second)
	require.Equal(t, enoughCuts, c.times, "it was about to be closed")
	c.survived(6 * time.Second)
	require.Zero(t, c.times)
	for range enoughCuts {
		c.note(time.Second)
		for range 20 {
			c.survived(time.Second)
		}
	}
	require.Zero(t, c.times, "restarts that are months apart")
	c.note(4 * time.Second)
	c.note(time.Second)
	require.Equal(t, 1, c.times, "a person, or a restart")
}

// TestConnectionThatIsCutIsAFault: each session ends before it is used again.
func TestConnectionThatIsCutIsAFault(t *testing.T) {
	t.Parallel()
	s := fakedb.New(t, fakedb.Options{})
	s.SetStatus("Uptime", "3600") // in the first second of a server, every new session looks like a restart
	f, wake := fleetOf(t, s)
	var faults []topology.Fault
	cuts := 0
	for len(faults) == 0 {
		servers, _ := f.Observe(t.Context())
		faults = servers[0].Faults
		if id := f.Rows()[0].Session; id != 0 && len(faults) == 0 {
			require.True(t, s.Kill(uint32(id)))
			cuts++
			<-wake
		}
		require.Less(t, cuts, 10*enoughCuts) // on a machine that stands still some are not alike
	}
	require.GreaterOrEqual(t, cuts, enoughCuts)
	require.Len(t, faults, 1)
	require.Equal(t, "idle_closed", faults[0].Code)
}
