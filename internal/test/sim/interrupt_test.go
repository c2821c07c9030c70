package sim

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// procedure is something that the primary monitor does, and that any other monitor must be able to finish.
type procedure struct {
	name string
	kind operation.Kind
	// begin returns just before the monitor's first statement.
	begin func(c *cluster)
	// end repairs what the procedure needed to be broken, if anything.
	end func(c *cluster)
}

var procedures = []procedure{
	{"failover after a crash", operation.Failover, func(c *cluster) {
		c.commitOn(c.servers[0])
		c.servers[0].crash("crash")
	}, func(c *cluster) { c.servers[0].boot() }},
	{"failover with a backlog", operation.Failover, func(c *cluster) { crashWithBacklog(c) }, func(c *cluster) { c.servers[0].boot() }},
	{"failover after a partition", operation.Failover, cutOffAmidWrites, func(c *cluster) { c.net.heal() }},
	{"failover from stalled storage", operation.Failover, func(c *cluster) {
		c.servers[0].hang(c.w.now + interruptionLasts)
		// The failover begins after about 7 s. Later statements are repeated attempts to set the server read-only.
		c.w.after(10*time.Second, func() { c.onStatement = nil })
	}, func(*cluster) {}},
	{"failover beside a backup", operation.Failover, func(c *cluster) {
		c.backUp(c.servers[2], 2*interruptionLasts+10*time.Second)
		c.commitOn(c.servers[0])
		c.servers[0].crash("crash")
	}, func(c *cluster) { c.servers[0].boot() }},
	{"failover after a partition, beside a backup", operation.Failover, func(c *cluster) {
		c.backUp(c.servers[2], interruptionLasts)
		c.pass(5 * time.Second)
		cutOffAmidWrites(c)
	}, func(c *cluster) { c.net.heal() }},
	{"failover after a partition, through a donor", operation.Failover, func(c *cluster) {
		leaveLastCommitOnWitness(c)
		cutOffAmidWrites(c)
	}, func(c *cluster) { c.net.heal() }},
	{"switchover", operation.Switchover, func(c *cluster) {
		c.burst(0)
		c.command(c.leader(), switchoverTo("s2"))
	}, func(*cluster) {}},
	{"failover between sites", operation.Failover, crashBetweenSites, func(c *cluster) { c.servers[0].boot() }},
	{"switchover between sites", operation.Switchover, switchBetweenSites, func(*cluster) {}},
	{"flashback", operation.Flashback, func(c *cluster) {
		cutOffAmidWrites(c)
		c.pass(20 * time.Second)
		c.net.heal()
	}, func(*cluster) {}},
}

// cutOffAmidWrites leaves s1 with two commits that wait for an acknowledgement.
func cutOffAmidWrites(c *cluster) {
	for _, s := range c.servers[1:] {
		c.net.part("s1", s.name, time.Hour)
	}
	c.commitOn(c.servers[0])
	c.commitOn(c.servers[0])
	c.split(1, time.Hour)
}

// interruptionLasts is long enough for another monitor to take over and to finish.
const interruptionLasts = 40 * time.Second

// killedFor keeps a killed monitor away until the interim outcome has been taken.
const killedFor = 2 * interruptionLasts

var interruptions = []struct {
	name string
	do   func(c *cluster, m *instance)
}{
	{"killed", func(c *cluster, m *instance) {
		c.restart(m.index, killedFor, func(m *instance) { c.kill(m, false) })
	}},
	{"frozen", func(c *cluster, m *instance) { c.freeze(m, interruptionLasts/2) }},
	{"restarted", func(c *cluster, m *instance) { c.halt(m); c.startOnceStopped(m.index, m) }},
}

// TestMonitorStopsAfterEveryStatement requires the outcome of an undisturbed procedure, with no operator, wherever the
// primary monitor stops. A killed monitor stays away, so a monitor on another host has to finish.
func TestMonitorStopsAfterEveryStatement(t *testing.T) {
	t.Parallel()
	suite.Extended(t)
	for _, flavor := range []string{"MariaDB", "MySQL"} {
		for _, p := range procedures {
			t.Run(flavor+"/"+p.name, func(t *testing.T) {
				t.Parallel()
				want, statements := p.run(t, flavor, func(*cluster, *instance, int) {})
				require.Greater(t, len(statements), 5)
				require.Contains(t, want.final, "ready: true")
				for _, how := range interruptions {
					for n, statement := range statements {
						t.Run(fmt.Sprint(how.name, "/", n), func(t *testing.T) {
							t.Log("after", statement)
							got, _ := p.run(t, flavor, func(c *cluster, m *instance, at int) {
								if at == n {
									c.w.after(0, func() { how.do(c, m) })
								}
							})
							require.Equal(t, want, got)
						})
					}
				}
			})
		}
	}
}

// outcome is the state of the cluster before the procedure's fault has ended, and after that.
type outcome struct{ interim, final []string }

// run calls after for each statement of the primary monitor. A server carries out a whole batch even if its client
// has gone, so the statements of one batch and instant count as one.
func (p procedure) run(t *testing.T, flavor string, after func(c *cluster, m *instance, n int)) (o outcome, statements []string) {
	c := installedCluster(t, flavor)
	leader, last := c.leader(), time.Duration(0)
	p.begin(c)
	c.onStatement = func(m *instance, s *server, sql string) {
		if m == leader && c.w.now != last {
			after(c, m, len(statements))
			statements, last = append(statements, fmt.Sprintf("%v on %s: %.150s", c.w.now, s.name, sql)), c.w.now
		}
	}
	c.pass(interruptionLasts)
	c.onStatement = nil
	if p.kind == operation.Switchover && c.servers[1].openedAt == 0 {
		// A switchover that was interrupted before its promotion is undone, and the operator's next attempt works.
		c.starAround(t, c.servers[0])
		require.Equal(t, eventEnabled, c.servers[0].duties.event)
		p.begin(c)
	}
	c.pass(interruptionLasts)
	o.interim = c.finished(t, p.kind)
	p.end(c)
	c.pass(interruptionLasts)
	o.final = c.finished(t, p.kind)
	// A monitor that was killed after a late statement has yet to start again and to probe the servers.
	c.pass(max(0, last+killedFor+10*time.Second-c.w.now))
	for _, m := range c.monitors {
		require.False(t, m.gone, "%s is not running", m.name)
		o.final = append(o.final, fmt.Sprint("ready: ", m.View().Readiness.Ready), fmt.Sprint("faults: ", faultCodes(m)))
	}
	c.check.converged()
	require.Nil(t, c.w.failed)
	return o, statements
}

// installedCluster is set up as by init and prepare, and has a scheduled event and a promotion_sql_file.
func installedCluster(t *testing.T, flavor string) *cluster {
	t.Helper()
	c := scripted(t, func(o *Options) {
		if asPrepared(o); flavor == "MySQL" {
			*o = o.onMySQL()
		}
		*o = o.installed()
		o.Backups, o.AutoAck, o.WriteEvery = true, 10*time.Second, 2*time.Second
	})
	c.configure = func(m *instance, cfg *monitor.Config) []monitor.Option {
		cfg.Policy.PromotionSQL = []string{promotionSQL}
		return []monitor.Option{withFleet(storesHistory{m})}
	}
	c.createNightly(eventEnabled)
	c.replaceMonitors()
	c.rest()
	return c
}

// finished describes the servers that the primary monitor reaches by their roles, since either replica may be promoted.
func (c *cluster) finished(t *testing.T, kind operation.Kind) (out []string) {
	t.Helper()
	require.Nil(t, c.w.failed)
	m, p := c.leader(), c.primary()
	require.NotNil(t, m)
	for _, s := range c.servers {
		if !m.reaches(s) {
			continue
		}
		out = append(out, fmt.Sprintf(
			"primary=%t former=%t follows=%t read_only=%t semi_sync=%v event=%s promotion_sql=%t blocked=%t differs=%t",
			s == p, s.index == 0, s.follows(p), s.readOnly, s.semi, s.duties.event, s.duties.promotions > 0,
			s.blocker != nil, s.undoing.unverified || s.backup == nil && s.follows(p) && s.differs(p)))
	}
	slices.Sort(out)
	w := c.commitOn(p)
	c.pass(time.Second)
	recorded := slices.ContainsFunc(m.History(), func(r operation.Record) bool { return r.Kind == kind })
	deposes := strings.Contains(p.state["failover"].value, `"`+p.name+`"`)
	return append(out, fmt.Sprint("confirms writes: ", w.acked), fmt.Sprint("in the history: ", recorded), fmt.Sprint("counts as a failover: ", deposes),
		fmt.Sprint("operations running: ", running(m.View())))
}

func running(v monitor.View) bool {
	return v.Operations.Running != nil || len(v.Operations.Rebuilding) > 0
}
