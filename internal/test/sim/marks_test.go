package sim

import (
	"encoding/json"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/base/members"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

// markedCluster has four servers. The flashback of s1 has failed, and s2 is the primary.
func markedCluster(t *testing.T) *cluster {
	t.Helper()
	c := newCluster(1, Options{Servers: 4, Monitors: 2, Interval: time.Second, Timeout: time.Second, Floor: time.Second, SemiSync: true,
		ReadOnly: true, State: true, Flashback: true, Lag: 2 * time.Millisecond, NetTimeout: 8 * time.Second, WriteEvery: 2 * time.Second}, true)
	t.Cleanup(c.end)
	c.lists = map[uint64]string{}
	c.configure = func(m *instance, _ *monitor.Config) []monitor.Option {
		return []monitor.Option{withFleet(&resizable{m, []string{"s1", "s2", "s3", "s4"}})}
	}
	c.rest()
	old := c.servers[0]
	for _, s := range c.servers[1:] {
		c.net.part(old.name, s.name, time.Hour)
	}
	c.commitOn(old)
	c.split(1, time.Hour)
	old.data.unloggedSum++
	c.rest()
	c.net.heal()
	c.runUntil(t, "s1 needs a rebuild", c.needsRebuild)
	require.Equal(t, "s2", c.primary().name)
	old.data.unloggedSum-- // no monitor compares it again, and the checker would while it is no member
	return c
}

func (c *cluster) runUntil(t *testing.T, what string, done func() bool) {
	t.Helper()
	for end := c.w.now + 2*time.Minute; !done(); c.w.run(c.w.now + time.Second) {
		c.requireSound(t, c.w.now < end, "timed out: %s", what)
	}
}

// answerTo leaves a request about a server on the primary, and returns the answer.
func (c *cluster) answerTo(t *testing.T, action members.Action, name string) members.Status {
	t.Helper()
	return c.answerAbout(t, action, members.Member{Name: name, Address: name + ":3306", Votes: 1})
}

func (c *cluster) answerAbout(t *testing.T, action members.Action, m members.Member) (status members.Status) {
	t.Helper()
	r := members.Request{ID: c.w.now.String(), Action: action, Server: m}
	text, err := json.Marshal(r)
	require.NoError(t, err)
	p := c.primary()
	p.membersStatement("CREATE TABLE IF NOT EXISTS "+membersTable, &answer{})
	p.members["request"] = memberRow{members.Rank{Ballot: p.members["request"].Ballot + 1}, string(text), c.w.now}
	c.runUntil(t, "an answer", func() bool {
		status = members.Status{}
		return json.Unmarshal([]byte(p.members["status"].value), &status) == nil && status.Request == r.ID
	})
	return status
}

func (c *cluster) votes(name string) func() bool {
	return func() bool { return slices.Contains(c.list().Voters(), name) }
}

func (c *cluster) remove(t *testing.T, name string) {
	t.Helper()
	require.Empty(t, c.answerTo(t, members.Remove, name).Refusal)
	c.runUntil(t, name+" has left", func() bool { _, listed := c.list().Find(name); return !listed })
}

// removeAndAdd removes s1, lets something happen to it, adds it again and returns the answer to the request to attach it.
func (c *cluster) removeAndAdd(t *testing.T, meanwhile func(*server)) members.Status {
	t.Helper()
	c.remove(t, "s1")
	meanwhile(c.servers[0])
	c.replaceMonitors()
	c.rest()
	require.Empty(t, c.answerTo(t, members.Add, "s1").Refusal)
	return c.answerTo(t, members.Attach, "s1")
}

func TestMarkedServerCanBeReplaced(t *testing.T) {
	t.Parallel()
	c := markedCluster(t)
	c.remove(t, "s4")
	c.answerTo(t, members.Add, "s4")
	c.runUntil(t, "s4 votes", c.votes("s4"))
	c.remove(t, "s1")
	require.Equal(t, []string{"s2", "s3", "s4"}, c.list().Voters())
}

// The request of server add to attach a server can come after the automatic rejoin, and even after the server's vote.
func TestAttachAfterAutomaticRejoin(t *testing.T) {
	t.Parallel()
	for votes := range 2 {
		c, s4 := markedCluster(t), members.Member{Name: "s4", Address: "s4:3306", Votes: votes}
		c.remove(t, "s4")
		require.Empty(t, c.answerAbout(t, members.Add, s4).Refusal)
		c.runUntil(t, "s4 replicates", func() bool { return len(c.servers[3].links) > 0 })
		c.rest()
		require.Equal(t, votes > 0, c.votes("s4")())
		status := c.answerAbout(t, members.Attach, s4)
		require.Empty(t, status.Refusal)
		require.Empty(t, status.Operation)
		if votes > 0 {
			require.Equal(t, "s4 is not being added", c.answerAbout(t, members.Seed, s4).Refusal, "a voter's data is not replaced")
		}
	}
}

// Its table is one of the two that are left for a majority, but it does not count as an acknowledger.
func TestMarkedServerStoresTheList(t *testing.T) {
	t.Parallel()
	c := markedCluster(t)
	c.remove(t, "s4")
	other := c.servers[2]
	c.crash(other, false, time.Hour)
	c.w.run(c.w.now + 3*time.Second)
	c.servers[0].links[0].io = true
	c.servers[0].links[0].begin()
	c.rest()
	require.Contains(t, c.answerTo(t, members.Remove, other.name).Refusal, "too few replicas would acknowledge")
	require.Empty(t, c.answerTo(t, members.Add, "s4").Refusal)
}

func TestMarkSurvivesRemoval(t *testing.T) {
	t.Parallel()
	c := markedCluster(t)
	require.Contains(t, c.removeAndAdd(t, func(*server) {}).Refusal, "s1 needed a rebuild when it was removed")
	c.w.run(c.w.now + time.Minute)
	require.False(t, c.votes("s1")())
	require.Contains(t, c.faults(), "rebuild_unfinished s1")

	c.command(c.leader(), monitor.Command{Action: monitor.ActRejoin, Server: "s1"})
	c.w.run(c.w.now + 30*time.Second)
	require.Contains(t, c.faults(), "rebuild_unfinished s1")
	c.command(c.leader(), monitor.Command{Action: monitor.ActRejoin, Server: "s1", Force: true})
	c.runUntil(t, "an operator has vouched for s1", c.votes("s1"))
}

func TestMarkEndsWithTheData(t *testing.T) {
	t.Parallel()
	for _, restored := range []bool{false, true} {
		c := markedCluster(t)
		c.removeAndAdd(t, func(s *server) {
			if s.state = nil; restored { // a backup has the state table of its server
				s.state = maps.Clone(c.primary().state)
			}
		})
		c.runUntil(t, "s1 votes", c.votes("s1"))
		require.Empty(t, c.faults())
	}
}

// awaitingPrimary returns a cluster whose primary, s1, has restarted without a transaction that only the frozen s2 has.
func awaitingPrimary(t *testing.T) *cluster {
	t.Helper()
	c := scripted(t, func(o *Options) { asPrepared(o); o.WriteEvery, o.Rebuild = time.Hour, true })
	p := c.servers[0]
	c.commitOn(p)
	c.net.cut("s1", "s3", c.w.now+time.Second)
	c.net.cut("s2", "s1", c.w.now+time.Second)
	require.True(t, c.servers[1].keeps(c.commitOn(p)))
	c.servers[1].freeze(time.Hour)
	c.crash(p, false, 0)
	c.w.run(c.w.now + 20*time.Second)
	require.Contains(t, c.faults(), "read_only_primary s1")
	return c
}

func TestSuspectIsNotUsed(t *testing.T) {
	t.Parallel()
	for name, handOver := range map[string]bool{"same monitor": false, "the next monitor sees the wait end": true} {
		c := awaitingPrimary(t)
		p := c.servers[0]
		if handOver {
			c.replaceMonitors()
		}
		p.readOnly, p.opened = false, true
		c.rest()
		confirmed := c.commitOn(p)
		require.True(t, confirmed.acked, name)
		c.servers[1].goOn()
		c.rest()

		v := c.leader().View()
		require.Contains(t, c.faults(), "reused_gtids s2", name)
		require.Contains(t, v.Servers[1].State, topology.LabelDrained, name)
		require.Equal(t, "s3", v.Readiness.Successor, name)
		require.False(t, v.Readiness.Ready, "%s: s2 may be alone to acknowledge a commit", name)

		c.crash(p, false, time.Hour)
		c.rest()
		require.Equal(t, "s3", c.primary().name, name)
		require.True(t, c.primary().keeps(confirmed), name)
	}
}

func TestAwaitedReplicaThatReturnsIsNoSuspect(t *testing.T) {
	t.Parallel()
	c := awaitingPrimary(t)
	c.replaceMonitors()
	c.servers[1].goOn()
	c.rest()
	c.rest()
	require.NotNil(t, c.leader().View().Primary)
	require.NotContains(t, c.faults(), "reused_gtids s2")
}

// The data is new although the last steps of the rebuild fail, so no second rebuild is needed.
func TestMarksEndWithARebuildThatFailsLate(t *testing.T) {
	t.Parallel()
	for fault, marked := range map[string]func(*testing.T) *cluster{
		"reused_gtids s2": awaitingPrimary,
		"unlogged_rows s2": func(t *testing.T) *cluster {
			t.Helper()
			c, s1 := withClosedBinlog(t)
			s1.crash("crash")
			s1.boot()
			return c
		},
	} {
		c := marked(t)
		c.rest()
		p := c.servers[0]
		p.readOnly, p.opened, p.semi.primary = false, true, true
		c.rest()
		c.commitOn(p)
		c.servers[1].goOn()
		c.rest()
		require.Contains(t, c.faults(), fault)

		c.command(c.leader(), monitor.Command{Action: monitor.ActRebuild, Server: "s2", Force: true})
		c.runUntil(t, "the data of s2 is being replaced", func() bool { return !c.servers[1].up })
		c.net.part("s1", "s2", time.Hour)
		c.runUntil(t, "the rebuild has failed", func() bool {
			return slices.ContainsFunc(c.leader().Operations(), func(r operation.Record) bool {
				return r.Kind == operation.Rebuild && r.Outcome == operation.Failed
			})
		})
		c.rest()
		require.NotContains(t, c.faults(), fault)
	}
}
