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

// rehearse has a person stop the primary's writes, and try a change on the last server, which has all transactions.
func rehearse(t *testing.T, c *cluster, meet func(*cluster, func())) (s *server, trial *write) {
	t.Helper()
	s = c.servers[len(c.servers)-1]
	c.servers[0].stopWrites(time.Hour)
	c.pass(3 * time.Second)
	meet(c, s.detachForTrial)
	c.rest()
	require.NotNil(t, c.check.trial)
	return s, c.check.trial
}

func atOnce(_ *cluster, change func()) { change() }

// awaitsDecision requires that nothing has become the primary, and that the operator is told both ways on.
func (c *cluster) awaitsDecision(t *testing.T, opened *server, trial *write) {
	t.Helper()
	for _, m := range c.monitors {
		_, _, offered := m.Primary()
		require.False(t, offered, m.View().Reason)
	}
	for _, s := range c.servers {
		require.True(t, s == opened || s.readOnly && !s.keeps(trial), s.String())
	}
	require.Empty(t, opened.links)
	d := c.leader().View().Diagnoses[0]
	require.Contains(t, d.Action, "lockstepctl switchover "+opened.name, "%+v", d)
	require.Contains(t, d.Action, "discard the copy")
}

// confirms requires that a switchover makes the opened server the primary, with what was written there.
func (c *cluster) confirms(t *testing.T, opened *server, trial *write) {
	t.Helper()
	c.check.trial = nil // the operator wants that write
	require.Contains(t, c.mustFinish(t, switchoverTo(opened.name)).Reason, "reach all other servers")
	c.starAround(t, opened)
	require.True(t, opened.semi.primary && c.servers[0].keeps(trial))
	require.False(t, opened.lacks(c.servers[0]))
	require.Empty(t, c.faults())
}

// discards follows the other remedy.
func (c *cluster) discards(t *testing.T, opened *server, trial *write) {
	t.Helper()
	opened.readOnly, opened.opened = true, false
	c.rest()
	c.awaitsDecision(t, opened, trial)
	c.command(c.leader(), monitor.Command{Action: monitor.ActResume})
	c.rest()
	c.offered(t, c.servers[0], "after resume")
	require.False(t, c.servers[0].keeps(trial))
	c.mustRefuse(t, switchoverTo(opened.name), "unfit", opened.name)
}

var decisions = map[string]func(*cluster, *testing.T, *server, *write){"confirmed": (*cluster).confirms, "discarded": (*cluster).discards}

func TestCopyIsNotAdopted(t *testing.T) {
	t.Parallel()
	for name, meet := range takeovers {
		onBothFlavors(t, name, func(t *testing.T, c *cluster) {
			s, trial := rehearse(t, c, meet)
			c.pass(3 * time.Minute)
			c.awaitsDecision(t, s, trial)
			require.False(t, s.readOnly)
		})
	}
	for name, happens := range map[string]func(*cluster){
		"a pause":              func(c *cluster) { c.command(c.leader(), monitor.Command{Action: monitor.ActPause}) },
		"resume":               func(c *cluster) { c.command(c.leader(), monitor.Command{Action: monitor.ActResume}) },
		"the primary restarts": func(c *cluster) { c.crash(c.servers[0], false, 0) },
		"the copy restarts":    func(c *cluster) { c.crash(c.servers[2], false, time.Second) },
		"a power failure": func(c *cluster) {
			for _, s := range c.servers {
				c.crash(s, true, 5*time.Second)
			}
			c.replaceMonitors()
		},
	} {
		for decision, decide := range decisions {
			onBothFlavors(t, name+"/"+decision, func(t *testing.T, c *cluster) {
				s, trial := rehearse(t, c, atOnce)
				happens(c)
				c.pass(3 * time.Minute)
				c.awaitsDecision(t, s, trial)
				decide(c, t, s, trial)
			})
		}
	}
}

func TestSwitchoverDoesNotPassOverACopy(t *testing.T) {
	t.Parallel()
	onBothFlavors(t, "as by the stop hook", func(t *testing.T, c *cluster) {
		s, trial := rehearse(t, c, atOnce)
		c.mustRefuse(t, monitor.Command{Action: monitor.ActSwitchover, From: "s1"}, "elsewhere_ahead", "s3 has been opened by hand")
		c.mustRefuse(t, switchoverTo("s2"), "elsewhere_ahead", "s3 has been opened by hand")
		c.awaitsDecision(t, s, trial)
	})
}

func TestCopyThatIsDownIsNotPassedOver(t *testing.T) {
	t.Parallel()
	onBothFlavors(t, "by monitors that have never seen it", func(t *testing.T, c *cluster) {
		s, _ := rehearse(t, c, atOnce)
		c.crash(s, false, time.Hour)
		c.replaceMonitors()
		c.rest()
		c.mustRefuse(t, switchoverTo("s2"), "elsewhere_ahead", "s3 has been opened by hand")
	})
}

func TestServerThatWasOncePromotedCanBeACopy(t *testing.T) {
	t.Parallel()
	onBothFlavors(t, "after a move back by hand", func(t *testing.T, c *cluster) {
		s1, s2, s3 := c.servers[0], c.servers[1], c.servers[2]
		c.mustFinish(t, switchoverTo("s3"))
		c.rest()
		s3.stopWrites(time.Hour)
		c.rest()
		s1.types(t, detachByHand)
		s1.readOnly, s1.opened = false, true
		s2.pointByHand(t, "s1")
		c.pass(time.Minute)
		c.starAround(t, s1)
		s, trial := rehearse(t, c, atOnce)
		c.awaitsDecision(t, s, trial)
	})
}

func TestCopyInAPair(t *testing.T) {
	t.Parallel()
	for name, meet := range takeovers {
		eachPair(t, name, []string{"pair"}, func(*Options) {}, func(t *testing.T, c *cluster, _, _ *server) {
			s, trial := rehearse(t, c, meet)
			c.awaitsDecision(t, s, trial)
			c.confirms(t, s, trial)
		})
	}
}

func TestCopyInMaintenanceIsRemembered(t *testing.T) {
	t.Parallel()
	onBothFlavors(t, "it is closed before the maintenance ends", func(t *testing.T, c *cluster) {
		c.mustAccept(t, monitor.Command{Action: monitor.ActMaintenance, Server: "s3", Value: "on"})
		s, trial := rehearse(t, c, atOnce)
		s.readOnly, s.opened = true, false
		c.mustAccept(t, monitor.Command{Action: monitor.ActMaintenance, Server: "s3", Value: "off"})
		c.discards(t, s, trial)
	})
}

func TestReopenedPrimaryEndsARehearsal(t *testing.T) {
	t.Parallel()
	for name, meet := range takeovers {
		onBothFlavors(t, name, func(t *testing.T, c *cluster) {
			s, trial := rehearse(t, c, atOnce)
			p := c.servers[0]
			meet(c, func() {
				p.endBrake()
				p.readOnly, p.opened = false, true
			})
			c.rest()
			c.offered(t, p, "after it was reopened")
			require.True(t, s.readOnly && len(s.links) == 0 && !p.keeps(trial))
		})
	}
}

func TestCopyOutlastsThePrimary(t *testing.T) {
	suite.Extended(t)
	t.Parallel()
	for decision, decide := range map[string]func(*testing.T, *cluster) *server{
		"confirmed": func(t *testing.T, c *cluster) *server {
			c.check.trial = nil
			c.mustFinish(t, monitor.Command{Action: monitor.ActFailover, Server: "s3", Force: true})
			return c.servers[2]
		},
		"followed": func(t *testing.T, c *cluster) *server {
			c.check.trial = nil
			c.servers[1].pointByHand(t, "s3")
			return c.servers[2]
		},
		"discarded": func(t *testing.T, c *cluster) *server {
			c.servers[2].readOnly, c.servers[2].opened = true, false
			c.rest()
			require.False(t, c.ran(operation.Failover), "a restart would close the copy too")
			c.mustRefuse(t, monitor.Command{Action: monitor.ActFailover}, "elsewhere_ahead", "s3 has been opened by hand")
			c.mustFinish(t, monitor.Command{Action: monitor.ActFailover, Server: "s2"})
			return c.servers[1]
		},
	} {
		for name, meet := range takeovers {
			onBothFlavors(t, name+"/"+decision, func(t *testing.T, c *cluster) {
				_, trial := rehearse(t, c, atOnce)
				meet(c, func() { c.crash(c.servers[0], false, time.Hour) })
				c.pass(3 * time.Minute)
				v := c.leader().View()
				require.Nil(t, v.Primary)
				require.Contains(t, v.Operations.Pending, "lockstepctl failover s3 --force", v.Reason)
				require.Contains(t, v.Diagnoses[0].Action, "decide whether to keep the writes of s3")
				require.False(t, c.ran(operation.Failover) || c.servers[1].keeps(trial))
				p := decide(t, c)
				c.rest()
				c.offered(t, p, "after the decision")
				require.Equal(t, p.name == "s3", c.servers[1].keeps(trial))
			})
		}
	}
}

func TestConfirmationLosesNothingSilently(t *testing.T) {
	t.Parallel()
	onBothFlavors(t, "the copy was detached too early", func(t *testing.T, c *cluster) {
		s := c.servers[2]
		s.types(t, stopByHand)
		c.rest()
		c.servers[0].stopWrites(time.Hour)
		c.pass(3 * time.Second)
		s.detachForTrial()
		c.rest()
		require.Contains(t, c.leader().View().Diagnoses[0].Action, "lose the transactions that it lacks: lockstepctl switchover s3 --force")
		c.mustRefuse(t, switchoverTo("s3"), "behind", "s3 lacks transactions of s1")
		plan := c.mustAccept(t, monitor.Command{Action: monitor.ActSwitchover, Server: "s3", Force: true, DryRun: true}).Plan
		require.Contains(t, plan.Overrides, "s3 lacks transactions of s1, and no longer replicates: promoting it loses them")
	})
	onBothFlavors(t, "the primary commits after the plan", func(t *testing.T, c *cluster) {
		s, trial := rehearse(t, c, atOnce)
		p := c.servers[0]
		c.afterStatement(p, "", func(*instance) {
			p.append(&write{c: c, gtid: p.nextGTID(), on: p, boots: p.boots, at: c.w.now, checksum: c.checksums.Uint64()})
		})
		reply := c.mustAccept(t, switchoverTo("s3"))
		c.pass(3 * time.Minute)
		record, _ := c.leader().Operation(reply.ID)
		require.Equal(t, operation.Undone, record.Outcome, "%+v", record)
		c.awaitsDecision(t, s, trial)
	})
}

func TestConfirmationOutlivesItsMonitor(t *testing.T) {
	suite.Extended(t)
	t.Parallel()
	for statements := range 10 {
		onBothFlavors(t, fmt.Sprint("after statement ", statements), func(t *testing.T, c *cluster) {
			s, trial := rehearse(t, c, atOnce)
			c.check.trial = nil
			left := statements
			c.onStatement = func(m *instance, _ *server, _ string) {
				if left--; left < 0 && m != nil {
					c.onStatement = nil
					c.w.after(0, func() { c.killForGood(m) })
				}
			}
			c.command(c.leader(), switchoverTo("s3"))
			c.pass(time.Minute)
			if c.leader().View().Primary == nil && statements == 0 { // no server has the intent yet
				c.awaitsDecision(t, s, trial)
				c.mustFinish(t, switchoverTo("s3"))
			}
			c.starAround(t, s)
			require.True(t, s.semi.primary && c.servers[0].keeps(trial))
		})
	}
}
