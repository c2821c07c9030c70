package repair

import (
	"regexp"
	"slices"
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

func stoppedByFlush(in *Input) {
	flushedOnReplica(in)
	in.Servers[1].BinlogState, _ = gtid.ParseState("0-1-10,0-2-11")
	in.State.StrictModeOff, in.StrictModeShared = map[string]string{"s2": in.Servers[1].SlavePos.String()}, true
	in.State.StrictModeOffAt = in.Servers[1].SentAt
	link := &in.Servers[1].Replication[0]
	link.SQL, link.SQLErrno = "No", 1950
	link.SQLError = "An attempt was made to binlog GTID 0-1-11 which would create an out-of-order sequence number " +
		"with existing GTID 0-2-11, and gtid strict mode is enabled"
}

func TestCollisionIsLeftAlone(t *testing.T) {
	for name, change := range map[string]func(*Input){
		"not proven harmless":         func(in *Input) { in.HarmlessReplicas = nil },
		"the relay log would be lost": func(in *Input) { in.Servers[1].Replication[0].IO = "No" },
		"the change is not stored":    func(in *Input) { in.StrictModeShared = false },
		"maintenance":                 func(in *Input) { in.Servers[1].Maintenance = true },
		"its own rows are to come":    func(in *Input) { in.Servers[0].BinlogState, _ = gtid.ParseState("0-2-9000,0-1-9001") },
	} {
		in := healthy()
		stoppedByFlush(in)
		require.Len(t, passCollision.Plan(in), 1)
		change(in)
		require.Empty(t, passCollision.Plan(in), name)
	}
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

func TestWhichFillersThePrimaryLogs(t *testing.T) {
	for name, x := range map[string]struct {
		change    func(*Input)
		serverIDs string
	}{
		"passed":           {func(*Input) {}, "121"},
		"an idle primary":  {func(in *Input) { in.Servers[1].BinlogState, _ = gtid.ParseState("0-1-20,0-2-22") }, "11"},
		"covered":          {func(in *Input) { in.Servers[0].BinlogState, _ = gtid.ParseState("0-2-22,0-1-23") }, ""},
		"delayed":          {func(in *Input) { in.Servers[1].Replication[0].Delay = 60 }, ""},
		"s3 has lost rows": {func(in *Input) { in.Servers[2].BinlogState, _ = gtid.ParseState("0-2-5") }, ""},
		"commits hang":     {func(in *Input) { in.CommitsWaiting = true }, ""},
		"a busy primary": {func(in *Input) {
			in.CommitsWaiting, in.Previous = true, slices.Clone(in.Servers)
			in.Servers[0].BinlogPos, _ = gtid.ParsePosition("0-1-9000")
		}, "121"},
		"stopped":           {stoppedByFlush, ""},
		"no strict mode":    {func(in *Input) { in.Servers[1].StrictMode = topology.No }, ""},
		"no semi-sync":      {func(in *Input) { in.Servers[1].SemiSync.ReplicaOn = false }, ""},
		"10.5":              {func(in *Input) { in.Servers[1].Version, _ = topology.ParseVersion("10.5.9-MariaDB") }, ""},
		"s3 would drop one": {func(in *Input) { in.Servers[2].Apply.Filters = []string{"replicate_do_db=app"} }, ""},
	} {
		in := healthy()
		flushedOnReplica(in)
		x.change(in)
		got := ""
		for _, fix := range coverHarmlessErrant.Plan(in) {
			for _, match := range regexp.MustCompile(`server_id=(\d+)`).FindAllStringSubmatch(fix.Call.SQL, -1) {
				got += match[1]
			}
		}
		require.Equal(t, x.serverIDs, got, name)
	}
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
