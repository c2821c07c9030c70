package sim

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/base/report"
	"github.com/lockstep-ha/lockstep/monitor"
)

var acknowledgeCommand = monitor.Command{Action: monitor.ActAcknowledge}

// loseSpare kills the secondary monitor, waits for the alarm, and returns the index of that monitor.
func (b *mailbox) loseSpare() int {
	b.t.Helper()
	spare := b.c.monitors[1-b.c.leader().index]
	b.c.kill(spare, false)
	b.expect(5 * time.Second)
	v := b.c.leader().View()
	require.Contains(b.t, strings.Join(v.Notes, "\n"), v.Monitor.Name+" is the only monitor left")
	b.expect(report.RestartGrace - 15*time.Second)
	require.Equal(b.t, monitor.HealthOK, b.c.leader().View().Health)
	require.Contains(b.t, b.expect(20*time.Second, "alarm"), "only monitor left")
	b.requireLastMonitorWarning()
	return spare.index
}

func (b *mailbox) requireLastMonitorWarning() {
	b.t.Helper()
	v := b.c.leader().View()
	require.Equal(b.t, monitor.HealthWarning, v.Health)
	require.Len(b.t, v.Diagnoses, 1)
	require.Equal(b.t, report.CodeLastMonitor, v.Diagnoses[0].Code)
	require.True(b.t, v.Readiness.Ready)
}

func (c *cluster) restartLeader() {
	m := c.leader()
	c.kill(m, false)
	c.start(m.index)
}

func TestLastMonitorIsOneAlarm(t *testing.T) {
	t.Parallel()
	withMailbox(t, "until a second monitor appears", func(t *testing.T, c *cluster, box *mailbox) {
		spare := box.loseSpare()
		c.restartLeader()
		box.expect(30 * time.Second)
		box.requireLastMonitorWarning()
		box.expect(time.Minute)
		c.start(spare)
		require.Contains(t, box.expect(time.Minute, "all_clear"), "The cluster is healthy")
		c.restartLeader()
		box.expect(time.Minute)
		require.Equal(t, monitor.HealthOK, c.leader().View().Health)
	})
	withMailbox(t, "until it is acknowledged", func(t *testing.T, c *cluster, box *mailbox) {
		box.loseSpare()
		require.Contains(t, c.mustAccept(t, acknowledgeCommand).Text, "spare monitors is acknowledged")
		box.expect(time.Minute, "all_clear")
		c.restartLeader()
		box.expect(30 * time.Second)
		v := c.leader().View()
		require.Equal(t, monitor.HealthOK, v.Health)
		require.NotContains(t, strings.Join(v.Notes, "\n"), report.SparesLostText)
	})
	withMailbox(t, "beside other problems", func(t *testing.T, c *cluster, box *mailbox) {
		spare := box.loseSpare()
		c.stopForGood("s3")
		box.expect(90*time.Second, "alarm s3")
		c.byName("s3").boot()
		require.Contains(t, box.expect(90*time.Second, "all_clear s3"), "One warning remains")
		c.mustAccept(t, monitor.Command{Action: monitor.ActPause})
		c.stopForGood("s1")
		box.expect(time.Minute, "alarm s1")
		c.byName("s1").boot()
		box.expect(10 * time.Second)
		c.mustAccept(t, monitor.Command{Action: monitor.ActResume})
		box.expect(time.Minute, "all_clear s1")
		c.start(spare)
		require.Contains(t, box.expect(time.Minute, "all_clear"), "only monitor left")
	})
}

func TestAcknowledgedFailoverKeepsTheLastMonitorWarning(t *testing.T) {
	t.Parallel()
	for _, early := range []bool{true, false} {
		withMailbox(t, map[bool]string{true: "before", false: "after"}[early]+" the warning", func(t *testing.T, c *cluster, box *mailbox) {
			box.expect(70 * time.Second)
			c.kill(c.leader(), true)
			c.stopForGood("s1")
			box.expect(2*time.Minute, "alarm s1")
			if early {
				require.Contains(t, c.mustAccept(t, acknowledgeCommand).Text, "the failover from s1")
				require.Equal(t, "there is no failover to acknowledge", c.mustAccept(t, acknowledgeCommand).Text)
			}
			box.expect(9*time.Minute, "alarm")
			if !early {
				require.Contains(t, c.mustAccept(t, acknowledgeCommand).Text, "run lockstepctl ack again")
			}
			c.byName("s1").boot()
			box.expect(2*time.Minute, "all_clear s1")
			box.requireLastMonitorWarning()
		})
	}
}
