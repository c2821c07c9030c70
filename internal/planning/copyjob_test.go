package planning

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/util/sqlcode"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

func TestRebuildOfAServerWrittenDuringTheCopy(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		forced  bool
		begun   func(*RebuildFacts)
		deleted bool
	}{
		"not forced":           {},
		"forced":               {forced: true, deleted: true},
		"data already deleted": {begun: begun(operation.Replacing), deleted: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c, r := copyingTo(t, tc.begun)
			r.copy.forced = tc.forced
			c.driven(r, func() bool { return len(c.begins) == 1 })
			c.frozen = true // or the fake would overwrite the state
			c.server("s3").BinlogState, c.p.Asks = state("0-1-100,0-3-101"), true
			c.driven(r, r.Deleting)
			require.Equal(t, tc.deleted, c.allowed)
			if !tc.deleted {
				require.Contains(t, r.Record.Detail, "s3 now has transactions that s1 never had, up to 0-3-101")
				require.Equal(t, []operation.Phase{operation.Copying, operation.Over}, c.notes)
				require.Contains(t, c.log, "s3: START SLAVE '' IO_THREAD")
			}
		})
	}
}

// TestForcedRebuildOfADivergedReplica: s3 reports its own position as received, although s1 has sent it nothing.
func TestForcedRebuildOfADivergedReplica(t *testing.T) {
	t.Parallel()
	const refused, refusedByMySQL = sqlcode.MasterFatalErrorReadingBinlog, sqlcode.ServerSourceFatalErrorReadingBinlog
	for name, tc := range map[string]struct {
		logged, primary string
		errno           uint64
		duringCopy      bool
		deleted         bool
	}{
		"s1 has refused s3":             {logged: "0-4-104", primary: "0-1-100", errno: refused, deleted: true},
		"with MySQL's number":           {logged: "0-4-104", primary: "0-1-100", errno: refusedByMySQL, deleted: true},
		"s3 has not been refused":       {logged: "0-4-104", primary: "0-1-100"},
		"s2 can still get them from s1": {logged: "0-4-104", primary: "0-1-100,0-4-104", errno: refused},
		"the log of s3 lacks some":      {logged: "0-4-102", primary: "0-1-100", errno: refused},
		"the plan has not named them":   {logged: "0-4-104", primary: "0-1-100", errno: refused, duringCopy: true},
	} {
		diverge := func(s *topology.Server) {
			s.BinlogState, s.CurrentPos = state(tc.logged), position("0-4-104")
			s.Replication[0].Received, s.Replication[0].IO, s.Replication[0].IOErrno = s.CurrentPos, "No", tc.errno
		}
		target := replica(3, 1, looked)
		if !tc.duringCopy {
			diverge(&target)
		}
		c, r := copyingTo(t, nil, server(1), replica(2, 1), target)
		c.driven(r, func() bool { return len(c.begins) == 1 })
		c.frozen, c.p.Asks, c.server("s1").BinlogState = true, true, state(tc.primary)
		diverge(c.server("s3"))
		for range 10 {
			c.at += r.Advance(t.Context(), c.look(), c)
		}
		require.Equal(t, tc.deleted, c.allowed, name)
	}
}

func TestRebuildWaitsForNewProbesBeforeDeleting(t *testing.T) {
	t.Parallel()
	for _, slow := range []string{"s1", "s3"} {
		c, r := copyingTo(t, nil)
		c.p.Asks = true
		for range 10 {
			seen := c.look()
			seen.Servers[seen.Index(slow)].SentAt = start - second
			c.at += r.Advance(t.Context(), seen, c)
		}
		require.False(t, c.allowed, slow)
		c.driven(r, r.Deleting)
		require.True(t, c.allowed, slow)
	}
}

func TestCancelledRetryKeepsTheRebuildingLabel(t *testing.T) {
	t.Parallel()
	for _, phase := range []operation.Phase{operation.Replacing, operation.Copied} {
		c, r := copyingTo(t, begun(phase), server(1), replica(2, 1), server(3, looked))
		require.True(t, r.Cancel())
		c.driven(r, nil)
		require.NotContains(t, c.notes, operation.Over, phase)
		require.Contains(t, r.Record.Detail, "s3 may have incomplete data", phase)
	}
}

func TestUnfinishedDumpNeedsNoSpareVote(t *testing.T) {
	t.Parallel()
	c := newFake(t, server(1), replica(2, 1), server(3, looked)).look()
	c.Servers[2].DoneAt = 0
	f := facts(begun(operation.Replacing), func(f *RebuildFacts) { f.NeedsVote = "without the vote of s3" })
	_, err := PlanRebuild(c, policy(cloned), Request{Kind: operation.Rebuild, To: "s3"}, f)
	require.NoError(t, err)
	_, err = PlanRebuild(c, policy(copied), Request{Kind: operation.Rebuild, To: "s3"}, f)
	require.ErrorContains(t, err, f.NeedsVote, "a command may restart the server")
}
