package logins

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/backend"
	"github.com/lockstep-ha/lockstep/internal/base/accounts"
	"github.com/lockstep-ha/lockstep/monitor/internal/background"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot/snapshottest"
	"github.com/lockstep-ha/lockstep/topology"
)

// oldLoginsRig is s2 below s1, whose IO thread 7 started by 100 s, and whose login was last proven at 199 s.
func oldLoginsRig() (*oldLogins, Input, topology.Graph) {
	in := Input{Now: 200 * time.Second, Primary: "s1", Leads: true, Servers: []topology.Server{
		{Name: "s1", Address: "a:1",
			Evidence: topology.Answered, EverSeen: true, ServerID: 1},
		{Name: "s2", Address: "b:1",
			Evidence: topology.Answered, EverSeen: true, ServerID: 2,
			Replication: []topology.Replication{{Host: "a", Port: 1, User: "repl", SourceServerID: 1, IO: "Yes", SQL: "Yes"}}},
	}}
	c := newOldLogins(&account{queries: background.NewQueries[refusal](), accepted: map[string]bool{"s1": true}, refusals: map[string]int{},
		acceptedAt: map[string]time.Duration{"s1": 199 * time.Second}})
	c.judgeLogin = func(string, string, *topology.Replication) accounts.Verdict {
		return accounts.Verdict{Works: topology.Yes}
	}
	c.user, c.password = "repl", "old"
	c.record("s1", changed(50*time.Second), 150*time.Second)
	c.record("s2", thread(7, 100*time.Second, 150*time.Second), 150*time.Second)
	return c, in, topology.NewGraph(in.Servers)
}

func changed(after time.Duration) askedAges {
	return askedAges{Changes: map[string]backend.PasswordChange{"repl": {Stamp: int64(after), After: after}}}
}

func thread(id uint64, startedBy, askedAt time.Duration) askedAges {
	return askedAges{Thread: id, StartedBy: startedBy, askedAt: askedAt}
}

func TestPasswordChangedOnTheSource(t *testing.T) {
	t.Parallel()
	c, in, graph := oldLoginsRig()
	c.find(in, graph)
	require.Empty(t, c.found)

	c.record("s1", changed(198*time.Second), in.Now)
	c.find(in, graph)
	require.Contains(t, c.found, "s2")
	require.False(t, c.found["s2"].Replaceable, "the login may have come before the change")

	c.logins.acceptedAt["s1"] = in.Now
	c.find(in, graph)
	require.True(t, c.found["s2"].Replaceable)
	in.Now += proofLasts
	c.find(in, graph)
	require.False(t, c.found["s2"].Replaceable, "the proof is too old")

	c.record("s2", thread(8, in.Now, in.Now), in.Now)
	c.find(in, graph)
	require.Empty(t, c.found)
}

func TestPasswordChangedInTheConfiguration(t *testing.T) {
	t.Parallel()
	c, in, graph := oldLoginsRig()
	e := snapshottest.Env()
	e.Policy.ReplicationUser, e.Policy.ReplicationPassword = "repl", "new"
	c.noteReload(e, in, graph)
	secondary := in
	secondary.Leads = false
	c.find(secondary, graph)
	require.Empty(t, c.found)
	c.find(in, graph)
	require.True(t, c.found["s2"].Reloaded)
	c.annotate(&in.Servers[1])
	require.Contains(t, in.Servers[1].Faults[0].Remedy, "check replication_password", "it may be mistyped")
	require.False(t, c.found["s2"].Replaceable, "its thread is not known yet, so the change could not be recognized")

	c.record("s2", thread(7, 100*time.Second, in.Now), in.Now)
	c.find(in, graph)
	require.True(t, c.found["s2"].Replaceable)
	c.record("s2", thread(8, in.Now, in.Now), in.Now)
	c.find(in, graph)
	require.Empty(t, c.found)
}

func TestReplicaIsReinstalledAfterAReload(t *testing.T) {
	t.Parallel()
	c, in, graph := oldLoginsRig()
	e := snapshottest.Env()
	e.Policy.ReplicationUser, e.Policy.ReplicationPassword = "repl", "new"
	c.noteReload(e, in, graph)

	empty := in
	empty.Servers = slices.Clone(in.Servers)
	empty.Servers[1].Replication, empty.Servers[1].ReplicationKnown = nil, true
	c.noteReload(e, empty, topology.NewGraph(empty.Servers))

	c.record("s2", thread(8, in.Now, in.Now), in.Now)
	c.find(in, graph)
	require.Empty(t, c.found, "its new channel has the configured login")
}

func TestThreadWhoseAgeStartsAgain(t *testing.T) {
	t.Parallel()
	c, in, graph := oldLoginsRig()
	c.record("s1", changed(190*time.Second), in.Now)
	c.record("s2", thread(7, in.Now, in.Now), in.Now)
	c.find(in, graph)
	require.Contains(t, c.found, "s2")

	in.Servers[1].StartedAt = 195 * time.Second
	c.find(in, graph)
	require.Empty(t, c.found, "a restarted server uses the id again")
}

func TestSourceDatesAThread(t *testing.T) {
	t.Parallel()
	c, in, graph := oldLoginsRig()
	in.Servers[1].Flavor = topology.MariaDB
	require.Empty(t, c.undated(in.Servers, graph, 0), "the probe may show an earlier thread")
	in.Servers[1].SentAt = in.Now
	old := dating{c.undated(in.Servers, graph, 0), in.Now - 10*time.Second}
	c.date(old, in.Now)
	c.find(in, graph)
	require.Contains(t, c.found, "s2")
	require.Empty(t, c.undated(in.Servers, graph, 0), "it is asked once")

	c.record("s2", thread(8, in.Now, in.Now), in.Now)
	c.date(old, in.Now)
	c.find(in, graph)
	require.Empty(t, c.found, "a late answer says nothing about the next thread")
}

func TestWhichLoginsAreCurrent(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]func(*oldLogins, *Input){
		"":                func(*oldLogins, *Input) {},
		"rotated":         func(c *oldLogins, in *Input) { c.record("s1", changed(198*time.Second), in.Now) },
		"reloaded":        func(c *oldLogins, _ *Input) { c.reloaded["s2"] = 0 },
		"no grant tables": func(c *oldLogins, in *Input) { c.record("s1", askedAges{}, in.Now) },
		"not asked yet":   func(c *oldLogins, _ *Input) { delete(c.ages, "s2") },
		"monitor refused": func(c *oldLogins, _ *Input) { c.logins.refusals["s1"] = 1 },
		"another account": func(c *oldLogins, _ *Input) { c.user = "other" },
		"not connected":   func(_ *oldLogins, in *Input) { in.Servers[1].Replication[0].IO = "Connecting" },
		"a second channel": func(_ *oldLogins, in *Input) {
			in.Servers[1].Replication = append(in.Servers[1].Replication, topology.Replication{Name: "feed"})
		},
	} {
		c, in, graph := oldLoginsRig()
		change(c, &in)
		c.find(in, graph)
		require.Equal(t, name == "", slices.Contains(c.current, "s2"), name)
	}
}
