package repair

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// flushedOnReplica gives s2 a harmless errant transaction that its applier has passed.
func flushedOnReplica(in *Input) {
	in.HarmlessReplicas = []string{"s2"}
	for i := range in.Servers {
		sv := &in.Servers[i]
		sv.Version, _ = topology.ParseVersion("10.11.9-MariaDB")
		sv.StrictMode, sv.LogReplicaWrites, sv.Apply.Known, sv.SemiSync.ReplicaOn = topology.Yes, topology.Yes, true, true
		sv.BinlogState, _ = gtid.ParseState("0-1-20")
	}
	in.Servers[1].BinlogState, _ = gtid.ParseState("0-2-11,0-1-20")
	in.Servers[1].Replication[0].UsesGTID = true
}

func TestStrictModeStaysOffWhileTheRefusedTransactionRuns(t *testing.T) {
	in := healthy()
	sv := &in.Servers[1]
	in.State.StrictModeOff, in.State.StrictModeOffAt = map[string]string{"s2": sv.SlavePos.String()}, sv.SentAt
	sv.Replication[0].SQL = "No"
	require.Empty(t, restoreStrictMode.Plan(in), "the start may be under way")
	sv.SentAt += 2 * in.Timing.Settle
	require.Len(t, restoreStrictMode.Plan(in), 1, "the applier has not started")
	sv.Replication[0].SQL = "Yes"
	require.Empty(t, restoreStrictMode.Plan(in))
}

func TestStrictModeStaysOffForAWhileBesideAJob(t *testing.T) {
	in := healthy()
	flushedOnReplica(in)
	sv := &in.Servers[1]
	in.State.StrictModeOff, in.State.StrictModeOffAt = map[string]string{"s2": "0-1-1"}, sv.SentAt
	require.False(t, keepsStrictModeOff(in, sv))
	in.HarmlessReplicas = nil
	require.True(t, keepsStrictModeOff(in, sv))
	sv.SentAt += time.Hour
	require.False(t, keepsStrictModeOff(in, sv))
}

func TestHarmlessStatementDoesNotKeepARestartedPrimaryReadOnly(t *testing.T) {
	in := healthy()
	flushedOnReplica(in)
	p, sv := &in.Servers[0], &in.Servers[1]
	p.ReadOnly = topology.Yes
	sv.BinlogState, _ = gtid.ParseState("0-1-20,0-2-21")
	for i := range in.Servers {
		s := &in.Servers[i]
		s.CurrentPos, s.BinlogPos, s.SlavePos = s.BinlogState.Position(), s.BinlogState.Position(), p.BinlogState.Position()
	}
	require.True(t, mayResume(in, 0).OK())

	in.HarmlessReplicas = nil
	require.False(t, mayResume(in, 0).OK(), "the transaction may have changed data")

	in.HarmlessReplicas = []string{"s2"}
	p.BinlogState, _ = gtid.ParseState("0-1-19")
	p.CurrentPos, p.BinlogPos, p.SlavePos = p.BinlogState.Position(), p.BinlogState.Position(), gtid.Position{}
	in.Servers[2].Overruled, in.Servers[2].Evidence = true, topology.TimedOut
	require.Contains(t, mayResume(in, 0)[0].Text, "s2 has", "the primary has lost a transaction")
}
