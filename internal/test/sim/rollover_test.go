package sim

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/base/statetable"
)

func TestRolloverWithdrawsTheClaimInEveryMonitor(t *testing.T) {
	t.Parallel()
	c := scripted(t, func(o *Options) { o.SemiSync = true })
	for _, stage := range []struct {
		number   uint64
		lossless bool
	}{{960_000, true}, {1_000_005, false}} {
		c.servers[0].rotations = stage.number - 1
		c.pass(70 * time.Second)
		require.Contains(t, c.faults(), "binlog_rollover s1")
		for _, m := range c.monitors {
			require.Equal(t, stage.lossless, m.View().Servers[0].SemiSync.Lossless)
		}
	}
}

func TestNewMonitorKnowsTheRolloverOfADeadPrimary(t *testing.T) {
	t.Parallel()
	for rotations, lossless := range map[uint64]bool{100_000: true, 1_000_000: false} {
		c := scripted(t, func(o *Options) { o.SemiSync, o.Flashback = true, true })
		old := c.servers[0]
		old.rotations = rotations
		c.pass(70 * time.Second)
		c.crash(old, false, time.Hour)
		c.replaceMonitors()
		c.pass(time.Minute)
		require.NotEqual(t, old, c.primary())
		record := c.primary().state[statetable.DeposedPrefix+"s1"].value
		require.Equal(t, lossless, strings.Contains(record, `"lossless":true`), record)
	}
}
