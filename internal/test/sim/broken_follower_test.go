package sim

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// A server's stop hook waits for the end of the switchover.
func TestSwitchoverDoesNotWaitForABrokenReplica(t *testing.T) {
	t.Parallel()
	onBothFlavors(t, "duplicate key", func(t *testing.T, c *cluster) {
		c.servers[2].duplicateKey = true
		c.commitOn(c.servers[0])
		c.pass(5 * time.Second)
		c.mustAccept(t, switchoverTo("s2"))
		c.pass(8 * time.Second)
		rec := c.newestRecord(t, operation.Switchover)
		require.Equal(t, operation.Done, rec.Outcome)
		require.Contains(t, strings.Join(rec.Warnings, "\n"), "s3 cannot apply what s2 sends: error 1062")
		require.True(t, c.confirmsOn(c.servers[1]))
	})
}
