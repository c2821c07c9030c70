package recovery

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/base/statetable"
	"github.com/lockstep-ha/lockstep/topology"
)

var lossless = topology.SemiSync{Known: true, PrimaryOn: true, ReplicaOn: true, Timeout: 1 << 62,
	WaitNoReplica: true, WaitPoint: "AFTER_SYNC"}

// waitingPrimary is s1, whose replica s2 is silent. s3 is a witness.
func waitingPrimary(t *testing.T) (Cluster, Sight) {
	t.Helper()
	c, v := lastSurvivor(t)
	up(t, &v[0], "0-1-10", "")
	up(t, &v[2], "", "")
	v[0].ReadOnly, v[0].SemiSync = topology.No, lossless
	v[2].Witness, v[2].Maintenance, v[2].Promotion = true, true, topology.MustNot
	return c, v
}

func name(s *Server, alone string, version uint64) {
	s.Rows[statetable.AloneName] = statetable.Row{Value: `{"server":"` + alone + `"}`, Version: version}
}

func TestWaitingPrimaryNeedsNoForce(t *testing.T) {
	t.Parallel()
	c, v := waitingPrimary(t)
	c.List.Version = 7_000_000 // of an earlier recovery
	v[0].Rows[statetable.PrimaryName] = statetable.Row{Value: `{"server":"s1"}`, Version: 1}
	p, err := NewPlan(c, v, Request{Server: "s1"})
	require.NoError(t, err)
	require.False(t, p.Done)
	require.Empty(t, p.Losses)
	require.True(t, p.Waiting)
	require.Equal(t, "whether s2 is down or only cut off", p.Unknowns[0])
	require.Contains(t, p.Unknowns[1], "whether s2 has been promoted")
	require.Contains(t, p.Next, "lockstepctl server add s2 --address s2:3306")
}

func TestRowIsReadBackBeforeSemiSyncGoesOff(t *testing.T) {
	t.Parallel()
	c, v := waitingPrimary(t)
	name(&v[2], "", 4)
	p, err := NewPlan(c, v, Request{Server: "s1", Now: time.Unix(5, 0)})
	require.NoError(t, err)
	for _, next := range []struct {
		server *Server
		read   uint64
	}{{&v[2], 4}, {&v[0], 0}} {
		w := p.open(v)
		require.True(t, w.again)
		require.Len(t, w.calls, 1)
		require.Equal(t, next.server.Name, w.calls[0].server)
		require.Contains(t, w.calls[0].sql, c.State.SwapAlone(statetable.Alone{Server: "s1"}, next.read, p.list.Version, writer))
		name(next.server, "s1", p.list.Version)
	}
	require.Contains(t, p.open(v).calls, call{server: "s1", sql: "SET GLOBAL rpl_semi_sync_master_enabled=0"})
}

func TestRowWhenSemiSyncStaysOn(t *testing.T) {
	t.Parallel()
	for was, want := range map[string]string{"s1": "", "s3": "s3"} {
		c, v := lastSurvivor(t)
		up(t, &v[1], "0-1-10", "s3")
		v[1].SemiSync, v[2].SemiSync, v[1].Replication[0].IO = lossless, lossless, "Yes"
		name(&v[2], was, 3)
		p, err := NewPlan(c, v, Request{Server: "s3", Force: true})
		require.NoError(t, err)
		require.Contains(t, p.open(v).calls[0].sql, c.State.SwapAlone(statetable.Alone{Server: want}, 0, p.list.Version, writer))
	}
}

func TestServerThatWasAloneIsGivenUpOnlyByForce(t *testing.T) {
	t.Parallel()
	c, v := lastSurvivor(t)
	name(&v[2], "s1", 3)
	_, err := NewPlan(c, v, Request{Server: "s3"})
	require.ErrorContains(t, err, "s1 has confirmed commits alone, and they are lost")
	p, err := NewPlan(c, v, Request{Server: "s3", Force: true})
	require.NoError(t, err)
	require.Equal(t, []string{"the commits that s1 has confirmed alone"}, p.Losses)

	v[2].Rebuilding = "its rebuild or flashback has not ended"
	p, err = NewPlan(c, v, Request{Server: "s3", Force: true})
	require.NoError(t, err)
	require.Contains(t, strings.Join(p.Losses, "\n"), "which can be all of the data")
}
