package sim

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

func switchFrom(server string) monitor.Command {
	return monitor.Command{Action: monitor.ActSwitchover, From: server}
}

func TestSwitchoverFromMovesOnlyAnUnpausedPrimary(t *testing.T) {
	t.Parallel()
	c := scripted(t, asPrepared)
	require.Equal(t, monitor.Reply{Text: "s2 is not the primary; nothing was changed"}, c.mustAccept(t, switchFrom("s2")))
	_, err := c.replyTo(t, c.leader(), switchFrom("s9"))
	require.ErrorIs(t, err, monitor.ErrInvalid)

	c.mustAccept(t, monitor.Command{Action: monitor.ActPause})
	require.Nil(t, c.mustAccept(t, switchFrom("s1")).Plan)
	c.mustAccept(t, monitor.Command{Action: monitor.ActResume})
	require.False(t, c.ran(operation.Switchover))

	require.Equal(t, "s2", c.mustFinish(t, switchFrom("s1")).To)
	require.Nil(t, c.mustAccept(t, switchFrom("s1")).Plan, "a repeated command")
	c.offered(t, c.servers[1], "after the switchover")
}

func TestSwitchoverFromItsTargetWaits(t *testing.T) {
	t.Parallel()
	c := scripted(t, func(o *Options) { asPrepared(o); o.Lag = 8 * time.Second })
	c.commitOn(c.servers[0])
	target := c.mustAccept(t, switchFrom("s1")).Plan.To
	_, err := c.replyTo(t, c.leader(), switchFrom(target))
	require.ErrorIs(t, err, monitor.ErrBusy, "it is not the primary yet, but must not stop")
}

// reboot stops the server and the monitor of a host cleanly, and starts both again later.
func (c *cluster) reboot(host int, down time.Duration) {
	c.shutDown(c.servers[host], down)
	c.restart(host, down, c.halt)
}

// The hooks of the replicas have returned at once, so those hosts go down at any point of the primary's switchover.
func TestAllHostsRebootAtOnce(t *testing.T) {
	t.Parallel()
	suite.Extended(t)
	const batches = 24
	for _, mysql := range []bool{false, true} {
		for n := range batches {
			for last, hook := range []time.Duration{0, time.Second, 15 * time.Second} {
				t.Run(fmt.Sprintf("mysql=%v/batch=%d/hook=%v", mysql, n, hook), func(t *testing.T) {
					t.Parallel()
					c := scripted(t, func(o *Options) {
						if asPrepared(o); mysql {
							*o = o.onMySQL()
						}
						*o = o.installed()
						o.Monitors, o.WriteEvery = 3, 200*time.Millisecond
					})
					down := []time.Duration{30 * time.Second, 30 * time.Second, 30 * time.Second}
					down[(last+n)%3] = time.Minute
					rebooted := false
					rebootAll := func(*instance) {
						if !rebooted {
							rebooted = true
							c.reboot(1, down[1])
							c.reboot(2, down[2])
							c.w.after(hook, func() { c.reboot(0, down[0]) })
						}
					}
					c.afterBatch(n, rebootAll)
					c.command(c.leader(), switchFrom("s1"))
					c.pass(5 * time.Second)
					rebootAll(nil) // the switchover had fewer batches
					c.pass(3 * time.Minute)

					p := c.primary()
					require.NotNil(t, p)
					c.offered(t, p, "all hosts are back")
					c.starAround(t, p)
					for _, w := range c.check.writes {
						require.True(t, !w.acked || p.keeps(w), "%s is lost", w.gtid)
					}
					require.True(t, c.leader().View().Readiness.Ready, "%+v", c.leader().View().Readiness)
				})
			}
		}
	}
}
