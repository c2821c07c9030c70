package sim

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

var forcedFailover = monitor.Command{Action: monitor.ActFailover, Force: true}

// obstacles keep s1 from serving for a time, although it answers and no automatic failover starts.
var obstacles = map[string]func(c *cluster, lasts time.Duration){
	"large commit":    func(c *cluster, lasts time.Duration) { c.commitLarge(c.leader(), lasts, 0) },
	"slow link":       func(c *cluster, lasts time.Duration) { c.commitLarge(c.leader(), 0, lasts) },
	"max_connections": func(c *cluster, lasts time.Duration) { c.servers[0].conditions.crowded = c.w.now + lasts },
}

// obstacleShows is long enough for every check to report its fault.
const obstacleShows = 15 * time.Second

// obstructed returns a cluster whose primary has such an obstacle, and has it for some more time.
func obstructed(t *testing.T, flavor, obstacle string, more time.Duration) *cluster {
	t.Helper()
	c := installedCluster(t, flavor)
	obstacles[obstacle](c, obstacleShows+more)
	c.pass(obstacleShows)
	c.offered(t, c.servers[0], "it does not serve")
	return c
}

// writeDirectly has clients that bypass the monitors write to a server for a time.
func (c *cluster) writeDirectly(s *server, lasts time.Duration) (writes []*write) {
	for after := time.Duration(0); after < lasts; after += 50 * time.Millisecond {
		w := &write{c: c, from: c.leader()}
		c.w.after(after, func() { w.sent = c.w.now; c.send(w, s) })
		writes = append(writes, w)
	}
	return writes
}

// replacedWithoutLoss requires a whole cluster around another primary than s1, which has those of the writes that were confirmed.
func (c *cluster) replacedWithoutLoss(t *testing.T, writes []*write) {
	t.Helper()
	p := c.primary()
	require.NotSame(t, c.servers[0], p)
	w := c.commitOn(p)
	c.pass(time.Second)
	c.whole(t, w)
	require.False(t, slices.ContainsFunc(writes, func(w *write) bool { return w.acked && !p.keeps(w) }), "a confirmed write is lost")
}

func TestForceReplacesAPrimaryThatDoesNotServe(t *testing.T) {
	suite.Extended(t)
	t.Parallel()
	for _, flavor := range []string{"MariaDB", "MySQL"} {
		for obstacle := range obstacles {
			// The obstacle ends at different steps of the failover, and after it.
			for _, more := range []time.Duration{6 * time.Second, 8 * time.Second, 30 * time.Second} {
				t.Run(fmt.Sprint(flavor, "/", obstacle, "/", more), func(t *testing.T) {
					c := obstructed(t, flavor, obstacle, more)
					require.NotContains(t, fmt.Sprint(c.leader().View().Diagnoses), "--force", "waiting may still help")
					refusal := c.mustRefuse(t, monitor.Command{Action: monitor.ActFailover}, "primary_up", "answers, although")
					require.True(t, refusal.Force)
					require.NotContains(t, refusal.Remedy, "--force")

					writes := c.writeDirectly(c.servers[0], 12*time.Second)
					reply := c.mustAccept(t, forcedFailover)
					require.Contains(t, reply.Plan.Notes[0], "no confirmed commit is lost")
					c.pass(time.Minute + more)
					record, _ := c.leader().Operation(reply.ID)
					require.Equal(t, operation.Done, record.Outcome, "%+v", record)
					c.replacedWithoutLoss(t, writes)
				})
			}
		}
	}
}

func TestForceReplacesAPrimaryThatRefusesTheMonitors(t *testing.T) {
	t.Parallel()
	for _, flavor := range []string{"MariaDB", "MySQL"} {
		t.Run(flavor, func(t *testing.T) {
			c := installedCluster(t, flavor)
			old := c.servers[0]
			old.full = c.w.now + time.Minute
			for _, m := range c.monitors {
				c.endSessions(m, nil, old)
			}
			c.pass(obstacleShows)
			require.Equal(t, "too many connections", c.leader().View().Servers[0].Evidence)
			writes := c.writeDirectly(old, 12*time.Second)
			require.Empty(t, c.mustAccept(t, forcedFailover).Plan.Overrides)
			c.pass(2 * time.Minute)
			require.True(t, writes[0].acked)
			c.replacedWithoutLoss(t, writes)
		})
	}
}

func TestForceLeavesAPrimaryThatServes(t *testing.T) {
	t.Parallel()
	c := obstructed(t, "MariaDB", "large commit", 5*time.Second)
	dryRun := forcedFailover
	dryRun.DryRun = true
	c.mustAccept(t, dryRun)
	c.kept(t, c.servers[0])
	c.pass(obstacleShows)
	require.False(t, c.mustRefuse(t, forcedFailover, "primary_up", "use switchover").Force)
	c.kept(t, c.servers[0])
}

func TestForceGivesUpNoCommitOfAPrimaryThatAnswers(t *testing.T) {
	t.Parallel()
	c := obstructed(t, "MariaDB", "max_connections", time.Hour)
	c.net.cut("s1", "s2", c.w.now+time.Minute)
	require.True(t, c.commitOn(c.servers[0]).acked)
	c.servers[2].crash("crash")
	c.pass(2 * time.Second)
	require.False(t, c.mustRefuse(t, forcedFailover, "primary_up", "--force overrides no check").Force)
	c.kept(t, c.servers[0])
}

func TestObstacleComesBeforeLesserWarnings(t *testing.T) {
	t.Parallel()
	c := obstructed(t, "MariaDB", "max_connections", time.Hour)
	c.servers[2].crash("crash")
	c.pass(obstacleShows)
	diagnoses := c.leader().View().Diagnoses
	require.Greater(t, len(diagnoses), 1)
	require.Equal(t, "max_connections", diagnoses[0].Code)
}

func TestForceSaysWhatItCanLose(t *testing.T) {
	t.Parallel()
	c := scripted(t, func(o *Options) { o.SemiSync = false })
	obstacles["max_connections"](c, time.Hour)
	c.pass(obstacleShows)
	named := forcedFailover
	named.Server = "s3"
	c.mustAccept(t, monitor.Command{Action: monitor.ActPromotion, Server: "s3", Value: "must_not"})
	plan := c.mustAccept(t, named).Plan
	require.Contains(t, plan.Notes[0], "confirmed commits CAN BE LOST: s1 can confirm commits that no replica has")
	require.Len(t, plan.Overrides, 1)
	require.Contains(t, plan.Notes[0], "overridden checks: 1")
	c.rest()
	c.offered(t, c.servers[2], "forced")
}

func TestAcceptedNoteBindsTheFailover(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]func(*cluster){
		"nothing changes": nil,
		"replica crashes": func(c *cluster) { c.servers[3].crash("crash") },
		"primary crashes": func(c *cluster) { c.servers[0].crash("crash") },
	} {
		t.Run(name, func(t *testing.T) {
			c := underPolicy(t, func(o *Options) { asPrepared(o); o.Servers = 5 }, manualOnly)
			obstacles["max_connections"](c, time.Hour)
			c.pass(obstacleShows)
			command := forcedFailover
			command.DryRun = true
			note := c.mustAccept(t, command).Plan.Notes[0]
			require.Contains(t, note, "no confirmed commit is lost")
			command.DryRun, command.Value = false, evidence.AcceptsNote+note
			if change != nil {
				change(c)
				c.pass(4 * time.Second)
				c.mustRefuse(t, command, "not_safe_yet", "the cluster has changed")
				return
			}
			writes := c.writeDirectly(c.servers[0], 12*time.Second)
			c.mustAccept(t, command)
			c.pass(time.Minute)
			p := c.check.published
			require.NotSame(t, c.servers[0], p)
			require.False(t, slices.ContainsFunc(writes, func(w *write) bool { return w.acked && !p.keeps(w) }),
				"a confirmed write is lost")
		})
	}
}

func TestInterruptedForceRestoresThePrimary(t *testing.T) {
	t.Parallel()
	for name, interrupt := range map[string]func(*cluster){
		"cancelled":    func(c *cluster) { c.command(c.leader(), monitor.Command{Action: monitor.ActCancel}) },
		"monitor dies": func(c *cluster) { c.kill(c.leader(), false) },
		"undo fails": func(c *cluster) {
			c.net.cut(c.leader().name, "s1", c.w.now+20*time.Second)
			c.command(c.leader(), monitor.Command{Action: monitor.ActCancel})
		},
	} {
		t.Run(name, func(t *testing.T) {
			c := underPolicy(t, asPrepared, manualOnly)
			obstacles["max_connections"](c, time.Hour)
			c.pass(obstacleShows)
			c.command(c.leader(), forcedFailover)
			c.pass(time.Second)
			require.True(t, c.servers[0].readOnly)
			interrupt(c)
			c.rest()
			c.starAround(t, c.servers[0])
		})
	}
}

// A forced failover that is interrupted before its promotion is undone, like a switchover, and the next attempt works.
func TestMonitorStopsInAForcedFailover(t *testing.T) {
	t.Parallel()
	suite.Extended(t)
	const lasts = time.Minute
	run := func(t *testing.T, flavor, obstacle string, after func(c *cluster, m *instance, n int)) (statements int) {
		c := obstructed(t, flavor, obstacle, lasts)
		leader, last := c.leader(), time.Duration(0)
		c.onStatement = func(m *instance, _ *server, _ string) {
			if m == leader && c.w.now != last {
				after(c, m, statements)
				statements, last = statements+1, c.w.now
			}
		}
		writes := c.writeDirectly(c.servers[0], 15*time.Second)
		c.command(leader, forcedFailover)
		c.pass(10 * time.Second)
		c.onStatement = nil
		if c.pass(interruptionLasts); c.check.published == c.servers[0] {
			c.offered(t, c.servers[0], "undone")
			c.mustAccept(t, forcedFailover)
		}
		c.pass(killedFor)
		c.replacedWithoutLoss(t, writes)
		return statements
	}
	for flavor, obstacle := range map[string]string{"MariaDB": "large commit", "MySQL": "max_connections"} {
		t.Run(flavor+"/"+obstacle, func(t *testing.T) {
			t.Parallel()
			statements := run(t, flavor, obstacle, func(*cluster, *instance, int) {})
			require.Greater(t, statements, 5)
			for _, how := range interruptions {
				for n := range statements {
					t.Run(fmt.Sprint(how.name, "/", n), func(t *testing.T) {
						run(t, flavor, obstacle, func(c *cluster, m *instance, at int) {
							if at == n {
								c.w.after(0, func() { how.do(c, m) })
							}
						})
					})
				}
			}
		})
	}
}
