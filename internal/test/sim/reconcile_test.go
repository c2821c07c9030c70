package sim

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/base/ability"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// afterStatement calls do once, when a server has begun a statement that starts with a prefix.
func (c *cluster) afterStatement(on *server, prefix string, do func(*instance)) {
	c.onStatement = func(m *instance, s *server, sql string) {
		if s == on && strings.HasPrefix(sql, prefix) {
			c.onStatement = nil
			c.w.after(0, func() { do(m) })
		}
	}
}

// killForGood kills a monitor, so that another one has to go on.
func (c *cluster) killForGood(m *instance) {
	c.restart(m.index, time.Hour, func(m *instance) { c.kill(m, false) })
}

// storesHistory is a fleet that can write the history table, so that a record outlives its monitor.
type storesHistory struct{ *instance }

func (f storesHistory) Lacks() ability.Set { return f.instance.Lacks() &^ ability.Lengthy }

// Lengthy runs a batch on a connection of its own. Its owner is not a monitor's name, because the history needs no majority.
func (f storesHistory) Lengthy(ctx context.Context, name, sql string, _ uint64) error {
	return f.visit(ctx, name, func(s *server, reply func(answer)) {
		s.run(&session{owner: "history of " + f.name, of: f.instance, user: "monitor", alive: true}, sql, reply)
	}).err
}

const opens = "SET GLOBAL read_only=0"

func TestOperatorsStopIsRespectedAfterAnOperation(t *testing.T) {
	t.Parallel()
	c := installedCluster(t, "MariaDB")
	c.command(c.leader(), switchoverTo("s2"))
	c.pass(5 * time.Second)
	c.starAround(t, c.servers[1])
	stopped := c.servers[2]
	stopped.byHand(false, stopped.links[0], "")
	c.killForGood(c.leader())
	c.rest()
	require.False(t, stopped.links[0].io || stopped.links[0].sql)
}

// The promotion is killed between its STOP SLAVE and the rest, and its monitor dies.
func TestOwnStopIsUndoneWithoutAutoRejoin(t *testing.T) {
	t.Parallel()
	c := underPolicy(t, asPrepared, manualOnly)
	target := c.servers[1]
	c.onStatement = func(m *instance, s *server, sql string) {
		if s == target && sql == "STOP SLAVE ''" {
			c.onStatement = nil
			for _, ses := range s.sorted() {
				ses.killed = ses.killed || ses.running && ses.of == m
			}
			c.w.after(0, func() { c.killForGood(m) })
		}
	}
	c.command(c.leader(), switchoverTo("s2"))
	until(t, c, time.Minute, time.Millisecond, func() bool { return len(target.links) == 1 && !target.links[0].io && !target.links[0].sql })
	require.False(t, target.links[0].sql)
	c.rest()
	c.rest()
	c.starAround(t, c.servers[0])
}

func TestEventThatWasDisabledStaysSoUnderAnotherMonitor(t *testing.T) {
	t.Parallel()
	c := installedCluster(t, "MariaDB")
	c.servers[0].duties.event = "DISABLED"
	c.afterStatement(c.servers[1], opens, c.killForGood)
	c.command(c.leader(), switchoverTo("s2"))
	c.rest()
	c.starAround(t, c.servers[1])
	require.Equal(t, 1, c.servers[1].duties.promotions)
	require.Equal(t, eventDisabled, c.servers[1].duties.event)
}

// The operation ends with warnings, because no replica connects within its limits.
func TestPromotionSQLRunsOnceAReplicaReturns(t *testing.T) {
	t.Parallel()
	c := installedCluster(t, "MariaDB")
	successor := c.servers[1]
	c.afterStatement(successor, opens, func(*instance) { c.net.part("s2", "s3", c.w.now+time.Minute) })
	c.servers[0].crash("crash")
	c.pass(50 * time.Second)
	require.False(t, running(c.leader().View()))
	require.Zero(t, successor.duties.promotions)
	c.pass(2 * time.Minute)
	require.Equal(t, 1, successor.duties.promotions)
}

func TestPrimaryThatFreezesInASwitchoverIsReplacedAsFast(t *testing.T) {
	t.Parallel()
	for _, flavor := range []string{"MariaDB", "MySQL"} {
		outage := func(switching bool) time.Duration {
			c := installedCluster(t, flavor)
			old, frozenAt := c.servers[0], time.Duration(0)
			freeze := func(*instance) { old.freeze(c.w.now + time.Hour); frozenAt = c.w.now }
			if switching {
				c.afterStatement(old, "ALTER EVENT", func(*instance) {
					c.onStatement = func(m *instance, s *server, sql string) {
						if s == old && strings.Contains(sql, "read_only=1") {
							c.onStatement = nil
							c.w.after(0, func() { freeze(m) })
						}
					}
				})
				c.command(c.leader(), switchoverTo("s2"))
			} else {
				freeze(nil)
			}
			until(t, c, time.Minute, 10*time.Millisecond, func() bool { return c.check.published != old && c.check.published.openedAt != 0 })
			require.NotZero(t, frozenAt)
			c.pass(time.Second)
			require.True(t, slices.ContainsFunc(c.leader().Operations(), func(r operation.Record) bool { return r.Kind == operation.Failover }))
			return c.check.published.openedAt - frozenAt
		}
		usual, switching := outage(false), outage(true)
		t.Logf("%s: %v, and %v in a switchover", flavor, usual, switching)
		// Simulated monitors send no pings, which would show the silence during the statement.
		require.Less(t, switching, usual+3*time.Second, "%s: only the statement under way comes first, with 2 s of timeout and 1 s of waiting for commits", flavor)
	}
}

func TestMoveLeavesAStoppedSQLThreadStopped(t *testing.T) {
	t.Parallel()
	moves := map[string]func(c *cluster){
		"switchover": func(c *cluster) { c.command(c.leader(), switchoverTo("s2")) },
		"failover":   func(c *cluster) { c.servers[0].crash("crash") },
		"failover whose monitor dies": func(c *cluster) {
			c.afterStatement(c.servers[2], "CHANGE", c.killForGood)
			c.servers[0].crash("crash")
		},
	}
	for _, flavor := range []string{"MariaDB", "MySQL"} {
		for name, move := range moves {
			t.Run(flavor+"/"+name, func(t *testing.T) {
				t.Parallel()
				c := installedCluster(t, flavor)
				successor, stopped := c.servers[1], c.servers[2]
				stopped.byHand(false, stopped.links[0], "")
				c.pass(5 * time.Second)
				applied := len(stopped.log)
				move(c)
				c.pass(2 * time.Minute)
				require.Nil(t, c.w.failed)
				require.Same(t, successor, c.primary())
				require.Same(t, successor, stopped.links[0].from)
				require.False(t, stopped.links[0].sql)
				require.Len(t, stopped.log, applied)
				w := c.commitOn(successor)
				c.pass(time.Second)
				require.True(t, w.acked, "the stopped replica still acknowledges commits")
			})
		}
	}
}
