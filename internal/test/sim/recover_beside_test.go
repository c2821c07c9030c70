package sim

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/app/recovery"
	"github.com/lockstep-ha/lockstep/internal/base/serversql"
	"github.com/lockstep-ha/lockstep/internal/test/suite"
)

// TestLostAddressLeadsToTheNewPrimary moves the name or the floating address of the old primary to the survivor.
func TestLostAddressLeadsToTheNewPrimary(t *testing.T) {
	t.Parallel()
	c := scripted(t, func(o *Options) { o.Members = true })
	w := c.loseMajority(t)
	require.NoError(t, c.recoverAs(t, recovery.Request{Server: "s3"}, -1))
	c.servers[0].leadsTo = "s3"
	c.serves(t, c.servers[2], w)
	require.False(t, c.monitors[1].reports("lost_server"))
}

// overtaken is a console at which something else happens just before one batch.
type overtaken struct {
	*console
	before    int
	meanwhile func()
}

func (o *overtaken) Exec(ctx context.Context, server, sql string) error {
	if o.before--; o.before == -1 {
		o.meanwhile()
	}
	return o.console.Exec(ctx, server, sql)
}

// twoOfFive leaves s4 and s5.
func twoOfFive(t *testing.T) (*cluster, *write) {
	t.Helper()
	c := scripted(t, func(o *Options) { o.Members, o.Servers, o.WriteEvery = true, 5, 24*time.Hour })
	w := c.commitOn(c.servers[0])
	c.pass(time.Second)
	for _, s := range c.servers[:3] {
		c.crash(s, true, time.Hour)
	}
	c.pass(20 * time.Second)
	return c, w
}

// TestTwoRecoveries plans two at once, and lets the second run only after the first has ended.
func TestTwoRecoveries(t *testing.T) {
	t.Parallel()
	for _, later := range []time.Duration{-2 * time.Second, 0, 2 * time.Second} {
		c, w := twoOfFive(t)
		plans := map[string]*recovery.Plan{}
		var k *console
		order := []string{"s4", "s5"}
		if later < 0 {
			order = []string{"s5", "s4"}
		}
		for _, name := range order {
			plan, console, err := c.planRecovery(t, recovery.Request{Server: name})
			require.NoError(t, err)
			plans[name], k = &plan, console
			c.pass(later.Abs())
		}
		require.NoError(t, plans["s4"].Run(t.Context(), k, func(string) {}))
		require.ErrorContains(t, plans["s5"].Run(t.Context(), k, func(string) {}), "another lockstepctl recover", later)
		require.False(t, c.servers[3].readOnly, later)
		c.serves(t, c.servers[3], w)
	}
}

// TestRecoveryIsOvertaken runs a whole second recovery while the first is about to forget its source.
func TestRecoveryIsOvertaken(t *testing.T) {
	t.Parallel()
	c, w := twoOfFive(t)
	plan, k, err := c.planRecovery(t, recovery.Request{Server: "s4"})
	require.NoError(t, err)
	o := &overtaken{console: k, before: -1, meanwhile: func() { require.NoError(t, c.recoverAs(t, recovery.Request{Server: "s5"}, -1)) }}
	err = plan.Run(t.Context(), o, func(step string) {
		if step == "forget the former sources" {
			o.before = 0
		}
	})
	require.ErrorContains(t, err, "another lockstepctl recover")
	require.True(t, c.servers[3].readOnly)
	c.rest()
	c.serves(t, c.servers[4], w)
}

func TestRecoverEndsARelaxedSyncBinlog(t *testing.T) {
	t.Parallel()
	c := scripted(t, func(o *Options) { o.Members, o.WriteEvery = true, 24*time.Hour })
	c.loseMajority(t)
	c.kill(c.monitors[1], false)
	s3 := c.servers[2]
	s3.sync.value = serversql.RelaxedSyncBinlog
	require.NoError(t, c.recoverAs(t, recovery.Request{Server: "s3"}, -1))
	require.Equal(t, "1", s3.sync.value)
}

// TestRecoverOneSiteWithCrossSiteSemiSync keeps two neighbors, which start with the replica side of semi-sync off.
func TestRecoverOneSiteWithCrossSiteSemiSync(t *testing.T) {
	t.Parallel()
	for _, first := range []int{2, 0} {
		c := threeSites(t, func(o *Options) { o.Members, o.WriteEvery = true, 24*time.Hour })
		p, replica, w := c.servers[first], c.servers[first+1], c.commitOn(c.servers[0])
		c.pass(time.Second)
		for _, s := range c.servers {
			if s != p && s != replica {
				c.crash(s, true, time.Hour)
			}
		}
		c.pass(20 * time.Second)
		require.NoError(t, c.recoverAs(t, recovery.Request{Server: p.name}, -1))
		require.True(t, p.semi.primary, p.name)
		c.serves(t, p, w)
		c.crash(replica, false, 5*time.Second)
		c.rest()
		c.serves(t, p, w)
		require.Equal(t, []string{replica.name}, c.acknowledgersOf(p))
	}
}

// TestInterruptedRecoveryOfTwoNeighbors also interrupts the statements that enlist the replica.
func TestInterruptedRecoveryOfTwoNeighbors(t *testing.T) {
	suite.Extended(t)
	t.Parallel()
	for batches, ended := 0, false; !ended; batches++ {
		c := threeSites(t, func(o *Options) { o.Members, o.WriteEvery = true, 24*time.Hour })
		w := c.commitOn(c.servers[0])
		c.pass(time.Second)
		c.loseSite("b", time.Hour)
		c.loseSite("c", time.Hour)
		c.pass(20 * time.Second)
		err := c.recoverAs(t, recovery.Request{Server: "s1"}, batches)
		if ended = err == nil; !ended {
			require.ErrorIs(t, err, errInterrupted)
			if c.pass(20 * time.Second); batches == 3 { // s2 is stopped, and commits wait
				require.True(t, c.leader().reports("awaits_recover"))
			}
			require.NoError(t, c.recoverAs(t, recovery.Request{Server: "s1"}, -1), "after %d batches", batches)
		}
		c.rest()
		c.offered(t, c.servers[0], "after the recovery")
		next := c.commitOn(c.servers[0])
		c.pass(time.Second)
		require.True(t, c.servers[0].keeps(w) && next.acked, "after %d batches", batches)
		require.True(t, c.servers[0].semi.primary, "after %d batches", batches)
		require.Equal(t, []string{"s2"}, c.acknowledgersOf(c.servers[0]), "after %d batches", batches)
	}
}
