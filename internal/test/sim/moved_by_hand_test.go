package sim

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor"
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

// openReplicaByHand begins a move of the primary, in which the successor still replicates.
func openReplicaByHand(c *cluster) (primary, opened *server) {
	primary, opened = c.servers[0], c.servers[1]
	primary.stopWrites(time.Hour)
	c.rest()
	opened.readOnly, opened.opened = false, true
	c.rest()
	return primary, opened
}

func TestResumeTakesBackAnUnusedPromotion(t *testing.T) {
	t.Parallel()
	resume := func(c *cluster) {
		c.command(c.leader(), monitor.Command{Action: monitor.ActResume})
		c.rest()
	}
	onBothFlavors(t, "the replica has taken no write", func(t *testing.T, c *cluster) {
		p, _ := openReplicaByHand(c)
		require.Contains(t, c.leader().View().Diagnoses[0].Action, "to keep s1 as the primary, run lockstepctl resume")
		resume(c)
		c.starAround(t, p)
	})
	onBothFlavors(t, "the replica has taken a write", func(t *testing.T, c *cluster) {
		p, s := openReplicaByHand(c)
		c.commitOn(s)
		c.rest()
		require.NotContains(t, c.leader().View().Diagnoses[0].Action, "lockstepctl resume")
		resume(c)
		require.True(t, p.readOnly)
		require.False(t, s.readOnly)
	})
	onBothFlavors(t, "a write arrives just after the command", func(t *testing.T, c *cluster) {
		p, s := openReplicaByHand(c)
		c.command(c.leader(), monitor.Command{Action: monitor.ActResume})
		var late []*write
		for step := 0; step < 2000 && !s.readOnly; step++ {
			late = append(late, c.writeDirectly(s, time.Millisecond)...)
			c.pass(time.Millisecond)
		}
		c.rest()
		require.True(t, slices.ContainsFunc(late, func(w *write) bool { return w.acked }))
		require.True(t, p.readOnly, "the primary lacks the replica's writes")
	})
}
