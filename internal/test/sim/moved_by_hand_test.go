package sim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestFormerPrimaryIsNotJudgedByAProbeFromBeforeItsLastWrite(t *testing.T) {
	t.Parallel()
	onBothFlavors(t, "moved between two ticks", func(t *testing.T, c *cluster) {
		s1, m := c.servers[0], c.leader()
		for tick := m.View().Tick; m.View().Tick == tick; {
			c.pass(10 * time.Millisecond)
		}
		c.writeDirectly(s1, 300*time.Millisecond)
		c.pass(500 * time.Millisecond)
		s1.readOnly = true
		c.pass(50 * time.Millisecond)
		promoteByHand(t, c, c.servers[2:])
		for range 100 {
			c.pass(200 * time.Millisecond)
			require.NotContains(t, faultCodes(m), "not_joined", "%v", m.View().Faults)
		}
		require.True(t, s1.follows(c.servers[1]))
	})
}
