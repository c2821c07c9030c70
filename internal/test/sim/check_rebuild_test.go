package sim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/monitor"
)

// deleteData leaves servers as a rebuild does that is interrupted before it installs the copy.
func deleteData(servers ...*server) {
	for _, s := range servers {
		s.crash("stopped to be rebuilt")
		s.wipe()
	}
}

// requireRebuildVerdict checks L1, which must fail with the given text, or need unfinished-rebuild if that text is empty.
func (c *cluster) requireRebuildVerdict(t *testing.T, violation string) {
	t.Helper()
	require.Nil(t, c.w.failed)
	c.check.converged()
	if violation == "" {
		require.Nil(t, c.w.failed)
		require.Contains(t, c.stats.Exempt, l1Rebuild.String())
		return
	}
	require.NotNil(t, c.w.failed)
	require.Contains(t, c.w.failed.Text, violation)
}

func TestUnfinishedRebuildExcusesOnlyAMajorityThatItPrevents(t *testing.T) {
	t.Parallel()
	const noLeader = "there is no primary monitor"
	for name, tc := range map[string]struct {
		mode             election.Mode
		servers, deleted int
		violation        string
	}{
		"two of three votes are left":    {election.MajorityOfAll, 3, 1, noLeader},
		"two of four votes are left":     {election.MajorityOfAll, 4, 2, ""},
		"only the running servers count": {election.MajorityOfRunning, 3, 2, noLeader},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := scripted(t, func(o *Options) { o.Mode, o.Servers = tc.mode, tc.servers })
			c.killMonitors()
			deleteData(c.servers[tc.servers-tc.deleted:]...)
			c.requireRebuildVerdict(t, tc.violation)
		})
	}
}

// TestUnfinishedRebuildExcusesOnlyAPrimaryThatItPrevents: the primary s1 is read-only, and a pause keeps it so.
func TestUnfinishedRebuildExcusesOnlyAPrimaryThatItPrevents(t *testing.T) {
	t.Parallel()
	const noPrimary = "offers no primary"
	mark := func(s *server) { s.state["rebuild "+s.name] = stateRow{value: `{"phase":"copied"}`} }
	for name, tc := range map[string]struct {
		leave     func(s []*server)
		violation string
	}{
		"one replica has no data":      {func(s []*server) { deleteData(s[4]) }, noPrimary},
		"two replicas have no data":    {func(s []*server) { deleteData(s[3], s[4]) }, ""},
		"a replica is half rebuilt":    {func(s []*server) { mark(s[4]) }, noPrimary},
		"the primary is half rebuilt":  {func(s []*server) { mark(s[0]) }, ""},
		"only a copy has transactions": {func(s []*server) { mark(s[4]); clear(s[0].place) }, ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := scripted(t, func(o *Options) { o.Servers = 5 })
			require.Empty(t, c.ask(monitor.Command{Action: monitor.ActPause}))
			c.servers[0].readOnly = true
			c.rest()
			tc.leave(c.servers)
			c.requireRebuildVerdict(t, tc.violation)
		})
	}
}

// TestPrimaryRestartsWhileItsOnlyReplicaHasNoData: the new monitors cannot tell that s1 is still the primary.
func TestPrimaryRestartsWhileItsOnlyReplicaHasNoData(t *testing.T) {
	t.Parallel()
	c := scripted(t, func(o *Options) { o.Mode, o.Servers = election.MajorityOfRunning, 2 })
	deleteData(c.servers[1])
	c.replaceMonitors()
	c.crash(c.servers[0], false, time.Second)
	c.rest()
	c.requireRebuildVerdict(t, "")
}
