package sim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor"
)

func TestPauseLeavesThePrimaryReadOnly(t *testing.T) {
	t.Parallel()
	c := settledWith(t, 1, nil)
	c.command(c.leader(), monitor.Command{Action: monitor.ActPause})
	c.w.run(c.w.now + 5*time.Second)
	c.servers[0].readOnly = true
	c.w.run(c.w.now + time.Minute)
	require.True(t, c.servers[0].readOnly)
	c.command(c.leader(), monitor.Command{Action: monitor.ActResume})
	c.w.run(c.w.now + 5*time.Second)
	c.offered(t, c.servers[0], "after the pause")
}

func TestNoHandoverThatWouldLoseAPause(t *testing.T) {
	t.Parallel()
	seed := uint64(1)
	for expand(seed).State {
		seed++
	}
	c := withoutSecond(t, seed)
	c.command(c.leader(), monitor.Command{Action: monitor.ActPause})
	c.start(1)
	c.w.run(c.w.now + 3*settledIn(c.opt))
	require.Equal(t, "m1", c.leader().name)
	c.command(c.leader(), monitor.Command{Action: monitor.ActResume})
	c.w.run(c.w.now + 3*settledIn(c.opt))
	require.Equal(t, "m2", c.leader().name)
}
