package sim

import (
	"encoding/json"
	"flag"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/base/members"
	"github.com/lockstep-ha/lockstep/monitor"
)

var everyWrite = flag.Bool("every-write", false, "interrupt a change of the server list at every write with every fault, not at a sample")

func (c *cluster) cutOff(m *instance, d time.Duration, servers ...string) {
	for _, s := range servers {
		c.net.part(m.name, s, c.w.now+d)
	}
}

// changingCluster has five servers, of which the monitors' files have the first three.
func changingCluster(seed uint64) *cluster {
	c := newCluster(seed, Options{Servers: 5, Monitors: 2, Interval: time.Second, Timeout: time.Second, Floor: time.Second, SemiSync: true,
		ReadOnly: true, State: true, Lag: 20 * time.Millisecond, NetTimeout: 8 * time.Second, WriteEvery: 2 * time.Second, Length: time.Hour}, true)
	c.lists = map[uint64]string{}
	c.configure = func(m *instance, cfg *monitor.Config) []monitor.Option {
		cfg.Servers = cfg.Servers[:3]
		return []monitor.Option{withFleet(&resizable{m, []string{"s1", "s2", "s3"}})}
	}
	return c
}

func (c *cluster) request(t *testing.T, action members.Action, name string) {
	t.Helper()
	c.requestOn(t, c.servers[0], action, name)
}

func (c *cluster) requestOn(t *testing.T, s *server, action members.Action, name string) {
	t.Helper()
	request, err := json.Marshal(members.Request{ID: c.w.now.String(), Action: action, Server: members.Member{Name: name, Address: name + ":3306", Votes: 1}})
	require.NoError(t, err)
	s.membersStatement("CREATE TABLE IF NOT EXISTS "+membersTable, &answer{})
	s.members["request"] = memberRow{members.Rank{Ballot: s.members["request"].Ballot + 1}, string(request), c.w.now}
}

// change does what lockstepctl does, and repeats it until the list is as asked for.
func (c *cluster) change(t *testing.T, action members.Action, name string) {
	t.Helper()
	for try := 0; ; try++ {
		m, listed := c.list().Find(name)
		if action == members.Add && m.Votes == 1 || action == members.Remove && !listed {
			return
		}
		c.requireSound(t, try < 60, "%s %s does not end", action, name)
		if try%10 == 0 {
			c.request(t, action, name)
		}
		c.w.run(c.w.now + 3*time.Second)
	}
}

func (c *cluster) requireSound(t *testing.T, ok bool, format string, args ...any) {
	t.Helper()
	if !ok || c.w.failed != nil {
		t.Fatalf("%s; violation: %v; status: %s\n%s", fmt.Sprintf(format, args...), c.w.failed, c.servers[0].members["status"].value,
			strings.Join(c.w.trace[max(0, len(c.w.trace)-40):], "\n"))
	}
}

func (c *cluster) replaceTwo(t *testing.T) {
	t.Helper()
	c.w.run(10 * time.Second)
	c.change(t, members.Add, "s4")
	c.change(t, members.Add, "s5")
	c.change(t, members.Remove, "s2")
	c.change(t, members.Remove, "s3")
}

func (c *cluster) requireFollowed(t *testing.T) {
	t.Helper()
	c.w.run(c.w.now + 40*time.Second)
	for _, m := range c.monitors {
		v := m.View()
		followed := slices.EqualFunc(v.Servers, []string{"s1", "s4", "s5"}, func(s monitor.ServerView, name string) bool { return s.Name == name && s.Votes == 1 })
		c.requireSound(t, followed && v.Primary != nil && c.leader() != nil, "%s has %+v", m.name, v.Servers)
	}
	c.requireSound(t, len(c.servers[1].links)+len(c.servers[2].links) == 0, "a removed server still replicates")
}

// TestListChangeInterrupted strikes the primary monitor at each write to the list's table. One that dies starts again from its file.
func TestListChangeInterrupted(t *testing.T) {
	t.Parallel()
	faults := []func(c *cluster, m *instance){
		func(c *cluster, m *instance) {
			c.kill(m, false)
			c.w.after(20*time.Second, func() { c.start(m.index) })
		},
		func(c *cluster, m *instance) { c.cutOff(m, 20*time.Second, "s1", "s2", "s3", "s4", "s5") },
		func(c *cluster, m *instance) { c.cutOff(m, 20*time.Second, "s2", "s4", "s5") },
		func(c *cluster, m *instance) { m.frozen = c.w.now + 15*time.Second },
	}
	for at, writes := 1, 1; at <= writes; at++ {
		for k, fault := range faults {
			if !*everyWrite && (at%13 != 1 || at/13%len(faults) != k) {
				continue
			}
			c, n := changingCluster(uint64(at)), 0
			c.onListWrite = func() {
				if n++; n == at {
					c.w.after(0, func() {
						if m := c.leader(); m != nil {
							fault(c, m)
						}
					})
				}
			}
			c.replaceTwo(t)
			c.requireFollowed(t)
			c.end()
			if at == 1 {
				writes = n
				t.Logf("%d writes", n)
			}
		}
	}
}

// restartAmongRemoved starts a monitor that reaches only the two removed servers, a majority of its file.
func (c *cluster) restartAmongRemoved() {
	late := c.monitors[1-c.leader().index]
	c.kill(late, false)
	c.w.run(c.w.now + time.Second)
	c.start(late.index)
	c.cutOff(c.monitors[late.index], time.Minute, "s1", "s4", "s5")
	c.w.run(c.w.now + time.Minute)
}

func TestOldFileGainsNoMajority(t *testing.T) {
	t.Parallel()
	c := changingCluster(1)
	defer c.end()
	c.replaceTwo(t)
	c.restartAmongRemoved()
	c.requireFollowed(t)
}

// TestVoteNeedsTheList makes the table unreadable on the two removed servers, so that an old file cannot be corrected there.
func TestVoteNeedsTheList(t *testing.T) {
	t.Parallel()
	c := changingCluster(1)
	defer c.end()
	c.replaceTwo(t)
	for _, s := range c.servers[1:3] {
		s.members["list"] = memberRow{Rank: s.members["list"].Rank, value: "damaged"}
	}
	c.restartAmongRemoved()
	c.requireFollowed(t)
}

// TestUnreachableAcknowledgerStays removes a replica that only the monitors cannot reach.
func TestUnreachableAcknowledgerStays(t *testing.T) {
	t.Parallel()
	c := changingCluster(1)
	defer c.end()
	c.w.run(10 * time.Second)
	c.change(t, members.Add, "s4")
	c.change(t, members.Add, "s5")
	for _, m := range c.monitors {
		c.cutOff(m, 2*time.Minute, "s3")
	}
	c.request(t, members.Remove, "s3")
	c.w.run(c.w.now + 110*time.Second)
	m, _ := c.list().Find("s3")
	require.Equal(t, members.Leaving, m.State)
	require.Contains(t, c.servers[0].members["status"].value, "may still be acknowledging")
	c.change(t, members.Remove, "s3")
	require.Empty(t, c.servers[2].links)
}

// TestAcknowledgerThatReconnectsStays kills the connection of such a replica, as lockstepctl does for a dead host.
func TestAcknowledgerThatReconnectsStays(t *testing.T) {
	t.Parallel()
	c := changingCluster(1)
	defer c.end()
	c.w.run(10 * time.Second)
	c.change(t, members.Add, "s4")
	c.change(t, members.Add, "s5")
	for _, m := range c.monitors {
		c.cutOff(m, time.Hour, "s3")
	}
	c.request(t, members.Remove, "s3")
	for range 5 { // at different moments between two counts
		c.w.run(c.w.now + 41*time.Second)
		m, _ := c.list().Find("s3")
		require.Equal(t, members.Leaving, m.State)
		require.Contains(t, c.servers[0].members["status"].value, `"lingering":{"server":"s3","server_id":3,"primary":"s1"`)
		link := c.servers[2].links[0]
		link.disconnect()
		c.w.after(5*time.Second, link.begin) // slowed by a name server
	}
}

// TestOwnLateDetachIsUndone: a backup holds up the statements that detach a leaving server, until their monitor has been replaced.
func TestOwnLateDetachIsUndone(t *testing.T) {
	t.Parallel()
	for name, addedFirst := range map[string]bool{"added afterwards": false, "added before": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := changingCluster(1)
			defer c.end()
			c.w.run(10 * time.Second)
			c.change(t, members.Add, "s4")
			c.change(t, members.Add, "s5")
			s := c.servers[2]
			await := func(what string, done func() bool) {
				for limit := c.w.now + time.Minute; !done(); c.pass(10 * time.Millisecond) {
					c.requireSound(t, c.w.now < limit, "waiting for %s", what)
				}
			}
			c.backUp(s, time.Hour)
			c.request(t, members.Remove, s.name)
			await("the stop", s.isStopping)
			c.kill(c.leader(), false)
			c.request(t, members.Add, s.name)
			if c.pass(3 * time.Second); addedFirst {
				await("the addition", func() bool { m, _ := c.list().Find(s.name); return m.State == members.Joining })
				c.pass(2 * time.Second)
			}
			s.end(s.backup, "the backup is done")
			await("the rejoin", func() bool { return s.follows(c.servers[0]) && c.hasVote(s) })
		})
	}
}
