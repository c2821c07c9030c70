package sim

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

// returningPrimary returns a cluster whose former primary, s1, is about to return with waiting commits.
func returningPrimary(t *testing.T, meanwhile func(old *server)) (*cluster, *server, *write) {
	t.Helper()
	c := scripted(t, func(o *Options) { o.Flashback = true })
	old := c.servers[0]
	for _, s := range c.servers[1:] {
		c.net.part(old.name, s.name, time.Hour)
	}
	w := c.commitOn(old)
	c.commitOn(old)
	c.split(1, time.Hour)
	meanwhile(old)
	c.rest()
	c.net.heal()
	return c, old, w
}

// watchUnverified runs until done, for at most a time. No monitor may show rows that were not compared as those of a replica.
func (c *cluster) watchUnverified(t *testing.T, s *server, most time.Duration, done func() bool) bool {
	t.Helper()
	for end := c.w.now + most; c.w.now < end && !done(); c.w.run(c.w.now + 2*time.Millisecond) {
		require.Nil(t, c.w.failed)
		for _, m := range c.monitors {
			if servers := m.View().Servers; !m.gone && s.undoing.unverified && len(servers) > 0 && len(servers[s.index].Replication) > 0 {
				require.Contains(t, servers[s.index].State, topology.LabelRebuilding, "%s at %v", m.name, c.w.now)
			}
		}
	}
	return done()
}

func (c *cluster) allHealthy() bool {
	return !slices.ContainsFunc(c.monitors, func(m *instance) bool {
		v := m.View()
		return len(v.Servers) == 0 || len(v.Operations.Rebuilding) > 0 || len(v.Servers[0].Replication) == 0
	})
}

func (c *cluster) needsRebuild() bool {
	m := c.leader()
	return m != nil && slices.ContainsFunc(m.View().Faults, func(f monitor.FaultView) bool {
		return f.Code == "rebuild_unfinished" && f.Remedy == "lockstepctl rebuild s1"
	})
}

func TestFlashbackAfterAPartition(t *testing.T) {
	t.Parallel()
	c, old, w := returningPrimary(t, func(*server) {})
	require.True(t, c.watchUnverified(t, old, 15*time.Second, c.allHealthy))
	require.True(t, w.saved && !w.acked && !old.keeps(w))
	require.False(t, old.undoing.unverified || old.differs(c.primary()))
}

func TestFlashbackSparesWhatAKillConfirmed(t *testing.T) {
	t.Parallel()
	c, old, w := returningPrimary(t, func(old *server) { old.killWait(1) })
	require.False(t, c.watchUnverified(t, old, 30*time.Second, c.allHealthy))
	require.True(t, w.acked && old.keeps(w))
}

// The KILL comes between the inspection and the disconnection.
func TestFlashbackNoticesALateKill(t *testing.T) {
	t.Parallel()
	c, old, w := returningPrimary(t, func(*server) {})
	require.True(t, c.watchUnverified(t, old, 15*time.Second, c.flashbackAt("disconnect clients")))
	old.killWait(1)
	require.False(t, c.watchUnverified(t, old, 30*time.Second, c.allHealthy))
	require.True(t, w.acked && old.keeps(w))
}

func TestFlashbackMismatchNeedsARebuild(t *testing.T) {
	t.Parallel()
	c, old, _ := returningPrimary(t, func(old *server) { old.data.unloggedSum++ })
	require.True(t, c.watchUnverified(t, old, 30*time.Second, c.needsRebuild))
	c.replaceMonitors()
	require.False(t, c.watchUnverified(t, old, 30*time.Second, c.allHealthy))
	require.False(t, old.links[0].io, "it must not be the only one to acknowledge a commit")
}

func TestFailedFlashbackIsRepeatedAfterAPause(t *testing.T) {
	t.Parallel()
	c, old, _ := returningPrimary(t, func(old *server) { old.undoing.compareFails = true })
	require.True(t, c.watchUnverified(t, old, 15*time.Second, c.flashbackAt("compare rows")))
	require.False(t, c.watchUnverified(t, old, 15*time.Second, c.allHealthy))
	attempts := slices.DeleteFunc(c.leader().Operations(), func(r operation.Record) bool { return r.Kind != operation.Flashback })
	require.Len(t, attempts, 2)

	old.undoing.compareFails = false
	require.True(t, c.watchUnverified(t, old, 30*time.Second, c.allHealthy))
}

// A privileged client reconnects and commits between the disconnection and the save.
func TestFlashbackNoticesAWriteAfterTheDisconnection(t *testing.T) {
	t.Parallel()
	c, old, _ := returningPrimary(t, func(*server) {})
	require.True(t, c.watchUnverified(t, old, 15*time.Second, func() bool { return len(old.waiting) == 0 }))
	w := &write{c: c, from: c.leader(), sent: c.w.now, direct: true}
	old.write(w)
	old.killWait(1)
	require.False(t, c.watchUnverified(t, old, 30*time.Second, c.allHealthy))
	require.True(t, w.acked && old.keeps(w))
}

func (c *cluster) flashbackAt(step string) func() bool {
	return func() bool {
		return c.leader() != nil && slices.ContainsFunc(c.leader().Operations(), func(r operation.Record) bool {
			return r.Kind == operation.Flashback && slices.ContainsFunc(r.Steps, func(s operation.StepRecord) bool { return s.Name == step })
		})
	}
}

// The monitor dies every 20 ms into the flashback. The next one is on another host, or on the same.
func TestFlashbackSurvivesItsMonitor(t *testing.T) {
	t.Parallel()
	suite.Extended(t)
	for after, over := time.Duration(0), false; !over; after += 20 * time.Millisecond {
		for _, sameHost := range []bool{false, true} {
			t.Run(fmt.Sprint(after, " same host: ", sameHost), func(t *testing.T) {
				over = true // also if this run fails early
				c, old, w := returningPrimary(t, func(*server) {})
				require.True(t, c.watchUnverified(t, old, 15*time.Second, c.flashbackAt("disconnect clients")))
				over = c.watchUnverified(t, old, after, c.flashbackAt("return to service"))
				dead, other := c.leader().index, 1-c.leader().index
				if c.kill(c.monitors[dead], false); sameHost {
					c.kill(c.monitors[other], false)
					dead, other = other, dead
					c.start(other)
				}
				c.watchUnverified(t, old, 20*time.Second, func() bool { return false })
				c.start(dead)
				require.True(t, c.watchUnverified(t, old, 10*time.Second, c.allHealthy))
				require.False(t, w.acked || old.undoing.unverified || old.differs(c.primary()) || old.keeps(w))
			})
		}
	}
}

// interruptedAfterTheUndo returns a cluster whose primary monitor has died with the rows undone and the GTIDs intact.
func interruptedAfterTheUndo(t *testing.T) (*cluster, *server, *write) {
	t.Helper()
	c, old, w := returningPrimary(t, func(*server) {})
	for end := c.w.now + 15*time.Second; c.w.now < end && len(old.undoing.reversed) == 0; {
		c.w.run(c.w.now + 100*time.Microsecond)
	}
	c.restart(c.leader().index, 20*time.Second, func(m *instance) { c.kill(m, false) })
	require.True(t, old.has(w.gtid) && len(old.undoing.reversed) > 0)
	return c, old, w
}

func TestFlashbackLosesItsMonitorAfterTheUndo(t *testing.T) {
	t.Parallel()
	c, old, w := interruptedAfterTheUndo(t)
	require.True(t, c.watchUnverified(t, old, 30*time.Second, c.allHealthy))
	require.False(t, old.keeps(w) || old.undoing.unverified)
}

// The connection ends after the first of the statements that remove the GTIDs.
func TestFlashbackCompletesTheRemovalOfGTIDs(t *testing.T) {
	t.Parallel()
	c, old, w := interruptedAfterTheUndo(t)
	old.dropReversed()
	old.forgetHistory()
	require.True(t, c.watchUnverified(t, old, 30*time.Second, c.allHealthy))
	require.False(t, old.keeps(w) || old.undoing.unverified)
}

// A monitor of 0.3.0 leaves no record, and neither does a restore from a backup.
func TestFlashbackWithoutARecordNeedsARebuild(t *testing.T) {
	t.Parallel()
	for name, gtidsRemoved := range map[string]bool{"GTIDs intact": false, "GTIDs removed": true} {
		t.Run(name, func(t *testing.T) {
			c, old, _ := interruptedAfterTheUndo(t)
			if old.undoing.records = nil; gtidsRemoved {
				old.dropReversed()
				old.forgetHistory()
			}
			require.True(t, c.watchUnverified(t, old, 30*time.Second, c.needsRebuild))
		})
	}
}

// The note of a release says nothing about what the server commits later.
func TestFlashbackSparesACommitAfterAnInterruptedRelease(t *testing.T) {
	t.Parallel()
	for name, killed := range map[string]time.Duration{"before the next monitor": 0, "after its inspection": time.Minute} {
		t.Run(name, func(t *testing.T) {
			c, old, _ := returningPrimary(t, func(*server) {})
			require.True(t, c.watchUnverified(t, old, 15*time.Second, func() bool { return len(old.waiting) == 0 }))
			c.restart(c.leader().index, time.Second, func(m *instance) { c.kill(m, false) })
			w := &write{c: c, from: c.monitors[0], sent: c.w.now, direct: true}
			old.write(w)
			c.watchUnverified(t, old, killed, c.flashbackAt("disconnect clients"))
			old.killWait(1)
			require.False(t, c.watchUnverified(t, old, 30*time.Second, c.allHealthy))
			require.True(t, w.acked && old.keeps(w))
		})
	}
}

// The monitor dies after it has ended the waits, and leaves the server writable. Another commit gets stuck there.
func TestFlashbackLosesItsMonitorWhileItDisconnects(t *testing.T) {
	t.Parallel()
	for name, confirmed := range map[string]bool{"the later commit waits": false, "a KILL confirms it": true} {
		t.Run(name, func(t *testing.T) {
			c, old, _ := returningPrimary(t, func(old *server) { old.undoing.cutRelease = true })
			require.True(t, c.watchUnverified(t, old, 15*time.Second, func() bool { return len(old.waiting) == 0 }))
			c.restart(c.leader().index, time.Second, func(m *instance) { c.kill(m, false) })
			w := &write{c: c, from: c.monitors[0], sent: c.w.now, direct: true}
			old.write(w)
			if confirmed {
				old.killWait(1)
			}
			require.Equal(t, !confirmed, c.watchUnverified(t, old, time.Minute, c.allHealthy))
			require.Equal(t, confirmed, w.acked)
			require.Equal(t, confirmed, old.keeps(w))
		})
	}
}

func TestFlashbackEndsAlthoughTheRotationsDoNot(t *testing.T) {
	t.Parallel()
	c, old, w := returningPrimary(t, func(old *server) { old.slowLogs = old.c.w.now + time.Hour })
	c.pass(10 * time.Second)
	require.False(t, c.allHealthy())
	c.pass(30 * time.Second)
	require.Nil(t, c.w.failed)
	require.True(t, c.allHealthy())
	require.False(t, old.keeps(w) || old.undoing.unverified || old.differs(c.primary()))
}
