package sim

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/internal/base/members"
	"github.com/lockstep-ha/lockstep/internal/test/suite"
)

// reinstall destroys a server, and does what lockstepctl server add does with the empty one.
func (c *cluster) reinstall(t *testing.T, s *server) {
	t.Helper()
	s.crash("its disk is lost")
	c.rest()
	s.wipe()
	c.remove(t, s.name)
	s.gutted = false
	s.boot()
	require.Empty(t, c.answerTo(t, members.Add, s.name).Refusal)
	require.Empty(t, c.answerTo(t, members.Seed, s.name).Refusal)
	c.runUntil(t, s.name+" votes", c.votes(s.name))
	c.rest()
}

// killLeaderAtWrite ends the primary monitor at the nth write to the list's table from now on. It starts again from its file.
func (c *cluster) killLeaderAtWrite(n int) {
	c.onListWrite = func() {
		if n--; n != 0 {
			return
		}
		c.w.after(0, func() {
			if l := c.leader(); l != nil {
				c.restart(l.index, 5*time.Second, func(m *instance) { c.kill(m, false) })
			}
		})
	}
}

func TestEveryServerIsReplacedInTurn(t *testing.T) {
	suite.Extended(t)
	t.Parallel()
	for name, before := range map[string]func(c *cluster, turn int){
		"all monitors restart in between":        func(c *cluster, _ int) { c.replaceMonitors() },
		"the primary monitor dies in the middle": func(c *cluster, turn int) { c.killLeaderAtWrite(1 + 3*turn) },
		"a monitor misses a round and takes over": func(c *cluster, turn int) {
			switch l := c.leader(); turn {
			case 1:
				c.cutOff(c.monitors[1-l.index], time.Hour, c.names()...)
			case 1 + len(c.servers):
				c.restart(l.index, time.Minute, func(m *instance) { c.kill(m, false) })
				c.net.heal()
			}
		},
	} {
		for _, x := range []Options{
			{Servers: 3, Mode: election.MajorityOfAll},
			{Servers: 4, Mode: election.MajorityOfAll},
			{Servers: 3, Mode: election.MajorityOfRunning},
		} {
			t.Run(fmt.Sprintf("%s, %d servers, %v", name, x.Servers, x.Mode), func(t *testing.T) {
				t.Parallel()
				c := scripted(t, func(o *Options) {
					o.Servers, o.Mode, o.Members, o.Rebuild, o.Length = x.Servers, x.Mode, true, true, 24*time.Hour
				})
				for turn := range 2 * x.Servers {
					before(c, turn)
					c.rest()
					w := c.commitOn(c.primary())
					c.reinstall(t, c.servers[x.Servers-1-turn%x.Servers])
					require.Equal(t, c.names(), c.list().Voters())
					for _, s := range c.servers {
						c.requireSound(t, s.keeps(w), "%s lacks a write after turn %d", s.name, turn)
					}
				}
				c.offered(t, c.primary(), "at the end")
			})
		}
	}
}
