package sim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestEndLeavesNoCoroutine(t *testing.T) {
	t.Parallel()
	for name, leave := range map[string]func(*cluster, *instance){
		"a monitor that stops before it has stored its history": func(c *cluster, m *instance) {
			c.primary().crash("crash")
			for end := c.w.now + time.Minute; m.View().Operations.Running == nil && c.w.now < end; {
				c.pass(time.Millisecond)
			}
			c.halt(m)
			c.rest()
		},
		"a replaced monitor": func(c *cluster, m *instance) {
			c.start(m.index)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := installedCluster(t, "MariaDB")
			m := c.leader()
			leave(c, m)
			require.False(t, m.p.ended)
			c.end()
			require.True(t, m.p.ended)
		})
	}
}

func TestRunThatPanicsLeavesNoCoroutine(t *testing.T) {
	t.Parallel()
	s := Expand(1)
	c := newCluster(s.Seed, s.Options, false)
	c.w.at(time.Second, func() { panic("a bug") })
	require.Panics(t, func() { c.play(s) })
	require.True(t, c.monitors[0].p.ended)
}
