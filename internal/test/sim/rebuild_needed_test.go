package sim

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// duringCopy returns a cluster whose rebuild of s3 copies until ready is called.
func duringCopy(t *testing.T, change func(*Options)) (c *cluster, ready func()) {
	t.Helper()
	c = scripted(t, func(o *Options) { o.Rebuild = true; change(o) })
	target := c.servers[2]
	c.command(c.leader(), monitor.Command{Action: monitor.ActRebuild, Server: target.name})
	until(t, c, time.Minute, time.Millisecond, func() bool { return c.copies[target] != nil })
	job := c.copies[target]
	job.over = true
	c.pass(21 * time.Second)
	return c, func() { job.over = false; job.copy(20) }
}

func (c *cluster) endedRebuild(t *testing.T) (record operation.Record) {
	t.Helper()
	c.runUntil(t, "the history has the rebuild", func() bool {
		return c.leader() != nil && slices.ContainsFunc(c.leader().History(), func(r operation.Record) bool {
			record = r
			return r.Kind == operation.Rebuild && r.EndedAt != nil
		})
	})
	return record
}

func TestRebuildGivesBackATargetThatIsNeeded(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		options func(*Options)
		dies    int
		ready   bool
		why     string
	}{
		"failover during the copy": {func(*Options) {}, 0, false, "s3 is needed to acknowledge the commits of s2"},
		"last acknowledger":        {func(o *Options) { o.Mode = election.MajorityOfRunning }, 1, true, "s3 is needed to acknowledge"},
		"last vote":                {func(o *Options) { o.SemiSync = false }, 1, true, "without the vote of s3"},
	} {
		t.Run(name, func(t *testing.T) {
			c, ready := duringCopy(t, tc.options)
			target := c.servers[2]
			if tc.ready {
				ready()
			}
			c.servers[tc.dies].crash("crash")
			require.Contains(t, c.endedRebuild(t).Detail, tc.why)
			require.False(t, c.copies[target].allowed)
			until(t, c, 3*time.Second, time.Millisecond, func() bool { return target.follows(c.primary()) })
			require.True(t, target.follows(c.primary()), "it rejoins at once")
			c.rest()
			require.True(t, target.follows(c.primary()))
			require.True(t, c.commitOn(c.primary()).acked)
			require.Empty(t, c.leader().View().Operations.Rebuilding)
		})
	}
}

func TestFailoverGetsATargetThatIsAhead(t *testing.T) {
	t.Parallel()
	for name, detached := range map[string]bool{"during the copy": false, "just before the deletion": true} {
		t.Run(name, func(t *testing.T) {
			c, _ := duringCopy(t, func(*Options) {})
			old, donor, target := c.servers[0], c.servers[1], c.servers[2]
			donor.freeze(c.w.now + time.Hour)
			w := c.commitOn(old)
			require.True(t, w.acked)
			if job := c.copies[target]; detached {
				job.tell(func() { job.p.Asks = true })
				until(t, c, time.Minute, time.Millisecond, func() bool { return !target.links[0].io })
				require.False(t, target.links[0].io)
				donor.links[0].io, donor.links[0].connected = false, false // it stays behind, but votes again
				donor.goOn()
				c.pass(2 * time.Second)
			}
			old.crash("crash")
			donor.goOn()
			until(t, c, 8*time.Second, time.Millisecond, func() bool { return c.primary() != nil && c.primary() != old })
			require.NotEqual(t, old.name, c.primary().name)
			require.Contains(t, c.endedRebuild(t).Detail, "the failover needs s3")
			c.rest()
			require.False(t, c.copies[target].allowed)
			require.True(t, c.primary().keeps(w))
			require.True(t, c.commitOn(c.primary()).acked)
		})
	}
}

func TestMonitorDiesJustBeforeTheDeletion(t *testing.T) {
	t.Parallel()
	c, ready := duringCopy(t, func(*Options) {})
	target, leader := c.servers[2], c.leader()
	ready()
	until(t, c, time.Minute, 100*time.Microsecond, func() bool { return !target.links[0].connected })
	c.kill(leader, false)
	record := c.endedRebuild(t)
	require.Equal(t, []string{operation.Abandoned, leader.name, "s2", "s3"},
		[]string{record.Outcome, record.Monitor, record.From, record.To})
	c.runUntil(t, "s3 replicates again", func() bool { return target.follows(c.primary()) && target.links[0].connected })
	require.Empty(t, c.leader().View().Operations.Rebuilding)
}
