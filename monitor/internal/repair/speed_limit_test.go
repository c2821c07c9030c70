package repair

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/base/throttle"
	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// hotRows is a MariaDB cluster whose backlog grows although the commit delay is at its ceiling.
func hotRows(t *testing.T, shown uint64) *Input {
	t.Helper()
	in := overloaded(t)
	in.State.SpeedLimits, in.SpeedLimitsShared, in.AcknowledgersKnown = map[string]uint64{"s2": 0, "s3": 0}, true, true
	p := &in.Servers[0]
	p.Flavor, p.GroupCommit = topology.MariaDB, topology.GroupCommit{Count: 99973, Micros: 199973}
	p.Version, _ = topology.ParseVersion("10.11.9-MariaDB")
	p.SemiSync = topology.SemiSync{Known: true, PrimaryOn: true, WaitNoReplica: true, Timeout: 9000 * time.Hour, WaitPoint: "AFTER_SYNC"}
	for i := 1; i <= 2; i++ {
		in.Servers[i].SemiSync, in.Servers[i].ReadSpeedLimit = topology.SemiSync{Known: true, ReplicaOn: true}, shown
	}
	applied, err := gtid.ParsePosition("0-1-300")
	require.NoError(t, err)
	r := throttle.Replica{Name: "s2", At: 3 * time.Second, Applied: applied, Backlog: 1000, Read: topology.LogPosition{Offset: 2 << 20}}
	in.Backlog = in.Backlog.Next(throttle.Input{Now: r.At, Limit: in.Policy.MaxCatchUp, Replicas: []throttle.Replica{r}})
	return in
}

func TestWhichReplicasHaveASpeedLimit(t *testing.T) {
	for name, c := range map[string]struct {
		change  func(*Input)
		limited int
	}{
		"both acknowledge":            {func(*Input) {}, 2},
		"a switchover waits":          {func(in *Input) { in.Moving = true }, 2},
		"one does not acknowledge":    {func(in *Input) { in.Servers[2].SemiSync.ReplicaOn = false }, 1},
		"one is not connected":        {func(in *Input) { in.Servers[2].Replication[0].IO = "Connecting" }, 1},
		"a switchover holds clients":  {func(in *Input) { in.Moving, in.Holding = true, true }, 0},
		"a stranger acknowledges":     {func(in *Input) { in.AcknowledgersKnown = false }, 0},
		"semi-sync can fall back":     {func(in *Input) { in.Servers[0].SemiSync.Timeout = 10 * time.Second }, 0},
		"kills are not counted":       {func(in *Input) { in.Servers[0].Version.Patch = 8 }, 0},
		"monitors are being upgraded": {func(in *Input) { in.MixedVersions = true }, 0},
		"one is in maintenance":       {func(in *Input) { in.Servers[2].Maintenance = true }, 0},
		"the primary is down":         {func(in *Input) { in.Servers[0].Evidence = topology.Refused }, 0},
		"a new primary without delay": {func(in *Input) { in.Servers[0].GroupCommit = in.State.GroupCommit["s1"] }, 0},
		"one has a second channel": {func(in *Input) {
			in.Servers[2].Replication = append(in.Servers[2].Replication, topology.Replication{Name: "feed", Host: "elsewhere"})
		}, 0},
	} {
		begins, ends := hotRows(t, 0), hotRows(t, 507)
		c.change(begins)
		c.change(ends)
		require.Len(t, planSpeedLimits(begins), c.limited, name)
		require.Len(t, planRemoveSpeedLimits(ends), 2-c.limited, name)
	}
}

func TestNoSpeedLimitThatAnotherMonitorCouldNotTakeBack(t *testing.T) {
	in := hotRows(t, 0)
	in.SpeedLimitsShared = false
	require.Empty(t, planSpeedLimits(in))

	in = hotRows(t, 0)
	in.PeersUnread = true
	require.Empty(t, planSpeedLimits(in), "a peer may be older")

	in = hotRows(t, 9000)
	fixes := planSpeedLimits(in)
	require.Len(t, fixes, 2)
	for _, f := range fixes {
		require.NotNil(t, f.Save)
		require.Empty(t, f.Call.SQL, "the operator's value is stored first")
	}
}

func TestStopRemovesASpeedLimitThatNoProbeHasShown(t *testing.T) {
	in := hotRows(t, 0)
	in.Attempts.Record(LimitSpeed, planSpeedLimits(in)[0], in.Now, operation.Answer{}, sqlrows.Row{})
	in.Stopping = true
	fixes := planRemoveSpeedLimits(in)
	require.Len(t, fixes, 1)
	require.Contains(t, fmt.Sprint(fixes[0].Call), "MOD 10=7,0,")
}
