package sim

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// onBothFlavors runs a test on installed clusters of three servers.
func onBothFlavors(t *testing.T, name string, test func(*testing.T, *cluster)) {
	t.Helper()
	for _, mysql := range []bool{false, true} {
		t.Run(fmt.Sprintf("%s/mysql=%t", name, mysql), func(t *testing.T) {
			t.Parallel()
			c := scripted(t, func(o *Options) {
				if *o = o.afterPrepare(); mysql {
					*o = o.onMySQL()
				}
				*o = o.installed()
			})
			test(t, c)
			require.Nil(t, c.w.failed)
		})
	}
}

// types has a person run statements. Servers of both flavors understand those of MariaDB.
func (s *server) types(t *testing.T, sql string) {
	t.Helper()
	s.run(&session{owner: "person", user: "root", alive: true}, sql, func(a answer) { require.NoError(t, a.err, sql) })
}

const (
	stopByHand   = "STOP SLAVE ''"
	detachByHand = stopByHand + ";RESET SLAVE '' ALL"
)

func (s *server) pointByHand(t *testing.T, source string) {
	t.Helper()
	change := "CHANGE MASTER '' TO MASTER_HOST='" + source + "', MASTER_PORT=3306, MASTER_USE_GTID=slave_pos"
	if s.c.opt.MySQL {
		change = "CHANGE REPLICATION SOURCE TO SOURCE_HOST='" + source + "', SOURCE_AUTO_POSITION=1 FOR CHANNEL ''"
	}
	if len(s.links) > 0 {
		change = stopByHand + ";" + change
	}
	s.types(t, change+";START SLAVE ''")
}

// takeovers are the ways in which a change can meet another monitor.
var takeovers = map[string]func(c *cluster, change func()){
	"one monitor": func(_ *cluster, change func()) { change() },
	"the monitor dies afterwards": func(c *cluster, change func()) {
		change()
		c.pass(3 * time.Second)
		c.replaceMonitors()
	},
	"no monitor sees it": func(c *cluster, change func()) {
		c.replaceMonitors()
		change()
	},
}

func TestManualReadOnlyStaysUntilResume(t *testing.T) {
	t.Parallel()
	for name, meet := range takeovers {
		onBothFlavors(t, name, func(t *testing.T, c *cluster) {
			p := c.servers[0]
			for range 2 {
				meet(c, func() { p.stopWrites(time.Hour) })
				c.pass(3 * time.Minute)
				for _, s := range c.servers {
					require.True(t, s.readOnly, s.name)
				}
				require.True(t, reportsBrake(c.leader().View(), p))
				require.Equal(t, "lockstepctl resume", c.leader().View().Diagnoses[0].Command)
				c.command(c.leader(), monitor.Command{Action: monitor.ActResume})
				c.pass(3 * time.Second)
				c.starAround(t, p)
			}
		})
	}
}

func TestWhatEndsAManualReadOnly(t *testing.T) {
	t.Parallel()
	suite.Extended(t)
	for name, x := range map[string]struct {
		happens func(c *cluster)
		writes  bool
	}{
		"a restart":    {func(c *cluster) { c.crash(c.servers[0], false, 0) }, true},
		"a failure":    {func(c *cluster) { c.crash(c.servers[0], false, time.Hour) }, true},
		"a switchover": {func(c *cluster) { c.command(c.leader(), switchoverTo("s2")) }, true},
		"a power failure": {func(c *cluster) {
			for _, s := range c.servers {
				c.crash(s, true, 5*time.Second)
			}
			c.replaceMonitors()
		}, true},
		"enforce_writable = true": {func(c *cluster) {
			c.opt.KeepsReadOnly, c.servers[0].brake = false, nil
			c.replaceMonitors()
		}, true},
		"not the end of a pause": {func(c *cluster) {
			c.command(c.leader(), monitor.Command{Action: monitor.ActPause, For: "5s"})
		}, false},
		"not a lost connection":     {func(c *cluster) { c.endSessions(c.leader(), nil) }, false},
		"not the loss of a replica": {func(c *cluster) { c.crash(c.servers[1], false, time.Hour) }, false},
		"not a replica that starts writable": {func(c *cluster) {
			c.servers[1].cnf.readOnly = false
			c.crash(c.servers[1], false, 0)
		}, false},
	} {
		onBothFlavors(t, name, func(t *testing.T, c *cluster) {
			c.servers[0].stopWrites(time.Hour)
			c.pass(5 * time.Second)
			x.happens(c)
			c.pass(3 * time.Minute)
			_, _, offered := c.leader().Primary()
			require.Equal(t, x.writes, offered, c.leader().View().Reason)
			require.True(t, x.writes || c.servers[1].readOnly)
		})
	}
}

func TestClockStepHidesNoRestart(t *testing.T) {
	t.Parallel()
	for name, meet := range takeovers {
		onBothFlavors(t, name, func(t *testing.T, c *cluster) {
			p := c.servers[0]
			for range 2 {
				meet(c, func() {
					for _, s := range c.servers {
						c.crash(s, true, time.Second)
					}
					p.clockStep += time.Hour
				})
				c.pass(3 * time.Minute)
				c.starAround(t, p)
				require.True(t, p.semi.primary)
			}
			meet(c, func() { p.stopWrites(time.Hour) })
			c.pass(3 * time.Minute)
			require.True(t, reportsBrake(c.leader().View(), p), "the restart is not found a second time")
		})
	}
}

func TestReceiverThatGaveUpIsStarted(t *testing.T) {
	t.Parallel()
	for name, meet := range takeovers {
		onBothFlavors(t, name, func(t *testing.T, c *cluster) {
			s := c.servers[2]
			meet(c, func() {
				s.types(t, stopByHand+" IO_THREAD")
				s.links[0].errno = 2003
			})
			c.pass(time.Minute)
			require.True(t, s.follows(c.servers[0]))
		})
	}
}

func TestOwnLateReadOnlyIsUndone(t *testing.T) {
	t.Parallel()
	onBothFlavors(t, "a SET that waits beyond the promotion", func(t *testing.T, c *cluster) {
		s := c.servers[1]
		late := s.connect("an earlier monitor", "monitor")
		late.running, late.writing = true, true
		late.current = "SET GLOBAL super_read_only=IF(@@global.read_only=1,1,@@global.super_read_only)"
		c.mustFinish(t, switchoverTo("s2"))
		s.readOnly, s.sealedAt = true, c.w.now
		s.end(late, "its statement has ended")
		c.rest()
		c.starAround(t, s)
	})
	onBothFlavors(t, "a switchover whose monitor dies", func(t *testing.T, c *cluster) {
		c.afterStatement(c.servers[0], "SET STATEMENT lock_wait_timeout=1", c.killForGood)
		c.command(c.leader(), switchoverTo("s2"))
		c.runUntil(t, "s1 is read-only", func() bool { return c.servers[0].readOnly })
		c.rest()
		c.starAround(t, c.servers[0])
	})
	onBothFlavors(t, "an operation of an earlier release", func(t *testing.T, c *cluster) {
		c.replaceMonitors()
		for _, s := range c.servers {
			row := s.state["primary"]
			row.version += "0"
			s.state["primary"] = row
		}
		c.servers[0].readOnly, c.servers[0].sealedAt = true, c.w.now
		c.rest()
		c.starAround(t, c.servers[0])
	})
}

func TestSwitchoverByHandIsAdopted(t *testing.T) {
	t.Parallel()
	suite.Extended(t)
	type step func(*testing.T, *cluster)
	var (
		stop   step = func(t *testing.T, c *cluster) { c.servers[1].types(t, stopByHand) }
		detach step = func(t *testing.T, c *cluster) { c.servers[1].types(t, detachByHand) }
		open   step = func(_ *testing.T, c *cluster) { c.servers[1].readOnly, c.servers[1].opened = false, true }
		follow step = func(t *testing.T, c *cluster) { c.servers[2].pointByHand(t, "s2") }
		vouch  step = func(t *testing.T, c *cluster) { c.mustFinish(t, switchoverTo("s2")) }
	)
	for name, steps := range map[string][]step{
		"the textbook":        {detach, open, follow},
		"the manual":          {detach, open, vouch},
		"only stopped":        {stop, open, vouch},
		"writable first":      {open, follow, detach},
		"the replica first":   {follow, detach, open},
		"its channel is kept": {stop, open, follow},
	} {
		for dies := -1; dies < len(steps); dies++ {
			onBothFlavors(t, fmt.Sprint(name, "/monitors die before step ", dies), func(t *testing.T, c *cluster) {
				c.servers[0].stopWrites(time.Hour)
				for n, do := range steps {
					if n == dies {
						c.replaceMonitors()
					}
					c.rest()
					require.True(t, c.servers[0].readOnly)
					require.Equal(t, c.servers[1].opened, !c.servers[1].readOnly, "only the operator opens s2")
					do(t, c)
				}
				c.rest()
				c.starAround(t, c.servers[1])
				require.True(t, c.servers[1].semi.primary)
				require.False(t, c.servers[1].lacks(c.servers[0]) || c.ran(operation.Failover))
				require.True(t, c.leader().View().Readiness.Ready, c.leader().View().Readiness)
			})
		}
	}
}

// promoteTooEarly has a person promote s2 before any replica has applied the last writes.
func promoteTooEarly(t *testing.T, c *cluster) {
	t.Helper()
	p, s := c.servers[0], c.servers[1]
	for _, replica := range c.servers[1:] {
		replica.types(t, stopByHand+" SQL_THREAD")
	}
	c.rest()
	p.stopWrites(time.Hour)
	s.types(t, detachByHand)
	s.readOnly, s.opened = false, true
	c.servers[2].pointByHand(t, "s2")
}

func TestIncompleteSuccessorIsNotAdopted(t *testing.T) {
	t.Parallel()
	for name, decide := range map[string]func(*testing.T, *cluster){
		"the operator keeps the primary": func(t *testing.T, c *cluster) {
			c.command(c.leader(), monitor.Command{Action: monitor.ActResume})
			c.rest()
			c.mustFinish(t, monitor.Command{Action: monitor.ActRejoin, Server: "s2"})
			c.starAround(t, c.servers[0])
		},
		"the successor catches up": func(t *testing.T, c *cluster) {
			s := c.servers[1]
			s.pointByHand(t, "s1")
			c.rest()
			s.types(t, detachByHand)
			c.rest()
			require.Contains(t, c.leader().View().Diagnoses[0].Action, "SET GLOBAL read_only=0 on s2")
			s.readOnly, s.opened = false, true
			c.rest()
			c.starAround(t, s)
		},
	} {
		onBothFlavors(t, name, func(t *testing.T, c *cluster) {
			promoteTooEarly(t, c)
			c.rest()
			require.True(t, c.servers[0].readOnly && c.servers[1].readOnly)
			require.Contains(t, c.leader().View().Diagnoses[0].Happened, "s2, which lacks transactions of s1")
			decide(t, c)
		})
	}
}

func TestDivergedSuccessorIsReported(t *testing.T) {
	t.Parallel()
	onBothFlavors(t, "it takes a write at once", func(t *testing.T, c *cluster) {
		promoteTooEarly(t, c)
		c.commitOn(c.servers[1])
		c.rest()
		v := c.leader().View()
		require.Nil(t, v.Primary)
		require.False(t, v.Operations.Failed)
		require.True(t, c.servers[1].readOnly)
		require.Contains(t, v.Diagnoses[0].Happened, "s2, which lacks transactions of s1 and has taken writes")
	})
}

func TestPrimaryFailsInASwitchoverByHand(t *testing.T) {
	t.Parallel()
	onBothFlavors(t, "the successor has written, and still has its channel", func(t *testing.T, c *cluster) {
		s := c.servers[1]
		c.servers[0].stopWrites(time.Hour)
		c.rest()
		s.readOnly, s.opened = false, true
		w := c.commitOn(s)
		c.rest()
		require.Len(t, c.leader().View().Diagnoses, 1, "the write is not called errant")
		c.crash(c.servers[0], false, time.Hour)
		c.rest()
		require.Contains(t, c.leader().View().Operations.Pending, "has begun to promote s2")
		s.types(t, detachByHand)
		c.rest()
		c.offered(t, s, "after the last step")
		require.True(t, c.servers[2].keeps(w))
	})
}

func TestReplicaStoppedByHandStaysUntilRejoin(t *testing.T) {
	t.Parallel()
	suite.Extended(t)
	for name, meet := range takeovers {
		for _, sql := range []string{detachByHand, stopByHand + " IO_THREAD"} {
			onBothFlavors(t, name+"/"+sql, func(t *testing.T, c *cluster) {
				p, s := c.servers[0], c.servers[2]
				for range 2 {
					meet(c, func() { s.types(t, sql) })
					c.rest()
					c.mustAccept(t, monitor.Command{Action: monitor.ActResume})
					c.rest()
					require.False(t, s.follows(p))
					v := c.leader().View()
					require.Equal(t, "lockstepctl rejoin s3", v.Diagnoses[0].Command, "%+v", v.Diagnoses)
					require.Equal(t, sql != detachByHand, v.Readiness.Ready, "a failover repoints only a replica that has a channel")
					c.mustFinish(t, monitor.Command{Action: monitor.ActRejoin, Server: "s3"})
					c.starAround(t, p)
				}
			})
		}
	}
}

func TestDetachedReplicaKeepsItsData(t *testing.T) {
	t.Parallel()
	for name, happens := range map[string]func(*cluster){
		"its restart":  func(c *cluster) { c.crash(c.servers[2], false, time.Second) },
		"a switchover": func(c *cluster) { c.command(c.leader(), switchoverTo("s2")) },
		"a failover":   func(c *cluster) { c.crash(c.servers[0], false, 20*time.Second) },
		"it is opened": func(c *cluster) { c.servers[2].readOnly, c.servers[2].opened = false, true },
		"a power failure": func(c *cluster) {
			for _, s := range c.servers {
				c.crash(s, true, 5*time.Second)
			}
			c.replaceMonitors()
		},
	} {
		onBothFlavors(t, name, func(t *testing.T, c *cluster) {
			s := c.servers[2]
			s.types(t, detachByHand)
			c.pass(5 * time.Second)
			had := len(s.log)
			happens(c)
			c.pass(3 * time.Minute)
			require.Empty(t, s.links)
			require.Len(t, s.log, had)
			require.True(t, s.readOnly)
			_, _, offered := c.leader().Primary()
			require.True(t, offered, c.leader().View().Reason)
		})
	}
}

func TestEndOfMaintenanceHandsAReplicaBack(t *testing.T) {
	t.Parallel()
	onBothFlavors(t, "detached meanwhile", func(t *testing.T, c *cluster) {
		c.mustAccept(t, monitor.Command{Action: monitor.ActMaintenance, Server: "s3", Value: "on"})
		c.servers[2].types(t, detachByHand)
		c.rest()
		c.mustAccept(t, monitor.Command{Action: monitor.ActMaintenance, Server: "s3", Value: "off"})
		c.rest()
		c.starAround(t, c.servers[0])
	})
}

func TestRelayMadeByHandStays(t *testing.T) {
	t.Parallel()
	onBothFlavors(t, "below a former primary", func(t *testing.T, c *cluster) {
		c.mustFinish(t, switchoverTo("s2"))
		c.servers[2].pointByHand(t, "s1")
		c.rest()
		require.Equal(t, "s1", c.servers[2].links[0].from.name)
	})
}

func TestChannelAddedToThePrimaryByHandStays(t *testing.T) {
	t.Parallel()
	onBothFlavors(t, "ahead of a switchover", func(t *testing.T, c *cluster) {
		p := c.servers[0]
		p.links = append(p.links, &source{s: p, host: "s2", from: c.servers[1]})
		c.forbidGaps(t, p, 3)
		c.rest()
		require.Len(t, p.links, 1)
		d := c.leader().View().Diagnoses[0]
		require.Equal(t, "unused_channel", d.Code)
		remedy, _, _ := strings.Cut(d.Action, ";")
		p.types(t, remedy)
		c.rest()
		require.Empty(t, c.faults())
	})
}
