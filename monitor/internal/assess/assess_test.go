package assess

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/internal/base/lockconn"
	"github.com/lockstep-ha/lockstep/internal/planning"
	"github.com/lockstep-ha/lockstep/locks"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/monitor/readiness"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

type (
	servers = []topology.Server
	change  = func(*Input, servers)
)

func setPosition(t testing.TB, s *topology.Server, text string) {
	t.Helper()
	state, err := gtid.ParseState(text)
	require.NoError(t, err)
	pos := state.Position()
	s.BinlogState, s.BinlogPos, s.CurrentPos, s.SlavePos = state, pos, pos, pos
	for i := range s.Replication {
		s.Replication[i].Received = pos
	}
}

// input is a cluster of n servers with lossless semi-sync and default timing; s1 is the primary.
func input(t testing.TB, n int, changes ...change) Input {
	t.Helper()
	timing, err := locks.Derive(locks.Settings{Interval: 2 * time.Second, Timeout: 3 * time.Second})
	require.NoError(t, err)
	in := Input{Sight: planning.Sight{Timing: timing, Policy: operation.Policy{ReplicationUser: "repl"}.WithDefaults(timing.Interval)}}
	list := make(servers, n)
	for i := range list {
		list[i] = topology.Server{
			Name: fmt.Sprint("s", i+1), Address: fmt.Sprintf("s%d:3306", i+1), Votes: 1,
			Evidence: topology.Answered, EverSeen: true, SeenAt: time.Hour, ServerID: uint64(i + 1),
			Flavor:   topology.MariaDB,
			ReadOnly: topology.TriOf(i > 0), ReplicationKnown: true, LogBin: topology.Yes, LogReplicaWrites: topology.Yes,
			SemiSync: topology.SemiSync{Known: true, PrimaryOn: i == 0, ReplicaOn: true, Timeout: 1000 * time.Hour,
				WaitPoint: "AFTER_SYNC", WaitNoReplica: true},
		}
		if i > 0 {
			list[i].Replication = []topology.Replication{{SourceServerID: 1, IO: "Yes", SQL: "Yes", UsesGTID: true}}
		}
		setPosition(t, &list[i], "0-1-100")
	}
	for _, apply := range changes {
		apply(&in, list)
	}
	in.Sight.Servers, in.Sight.Graph = list, topology.NewGraph(list)
	for _, s := range list {
		in.Voters = append(in.Voters, election.Server{Name: s.Name, Votes: s.Votes, Row: locks.Row{Answered: s.Up()}})
	}
	return in
}

func asynchronous(_ *Input, s servers) { s[0].SemiSync.PrimaryOn = false }

func ofRunning(in *Input, _ servers) { in.Sight.Mode = election.MajorityOfRunning }

func witness(_ *Input, s servers) { s[2].Promotion = topology.MustNot }

func filter(which ...int) change {
	return func(_ *Input, s servers) {
		for _, i := range which {
			s[i].Apply = topology.ParseApplySettings(map[string]string{"replicate_ignore_db": "scratch", topology.BinlogDoDB: ""})
			for k := range s[i].Replication {
				s[i].Replication[k].Filtered, s[i].Replication[k].Filters = true, s[i].Apply.Filters
			}
		}
	}
}

func TestBlockers(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../../docs/reference/codes.md")
	require.NoError(t, err)
	lastIsAsynchronous := func(in *Input, s servers) {
		s[len(s)-1].SemiSync.ReplicaOn = false
		in.Sight.AsynchronousSince = map[string]gtid.Position{s[len(s)-1].Name: s[0].BinlogPos}
	}
	unverified := func(in *Input, _ servers) { in.LoginUnverified = true }
	denied := func(_ *Input, s servers) {
		s[1].Faults = []topology.Fault{{Code: "access_denied", Text: "denied", Remedy: "change it"}}
	}
	idleClosed := func(_ *Input, s servers) {
		s[1].Faults = []topology.Fault{{Code: "idle_closed", Text: "closed", Remedy: "keep it"}}
	}
	for name, x := range map[string]struct {
		in    Input
		codes string
	}{
		"three servers":           {input(t, 3), ""},
		"an unsteady vote":        {input(t, 3, idleClosed), "idle_closed"},
		"a denied vote":           {input(t, 3, denied), "access_denied"},
		"a spare denied vote":     {input(t, 5, denied), ""},
		"a spare unsteady vote":   {input(t, 5, idleClosed), ""},
		"no vote is needed":       {input(t, 3, idleClosed, func(in *Input, _ servers) { in.Sight.Mode = election.None }), ""},
		"a witness":               {input(t, 3, witness), ""},
		"an asynchronous witness": {input(t, 3, witness, lastIsAsynchronous), ""},
		"a chain whose leaf was read last": {input(t, 3, func(_ *Input, s servers) {
			s[2].Replication[0].SourceServerID = 2
			setPosition(t, &s[2], "0-1-101")
		}), ""},
		"two servers":               {input(t, 2), "no_quorum no_acknowledger"},
		"two asynchronous servers":  {input(t, 2, asynchronous, ofRunning), ""},
		"two servers with one vote": {input(t, 2, asynchronous, ofRunning, func(_ *Input, s servers) { s[1].Votes = 0 }), "no_quorum"},
		"two that go asynchronous": {input(t, 2, ofRunning, func(in *Input, _ servers) {
			in.Sight.Policy.NoAcknowledger = operation.NoAcknowledgerAsync
		}), ""},
		"two acknowledgements":    {input(t, 3, func(_ *Input, s servers) { s[0].SemiSync.WaitCount = 2 }), "no_acknowledger"},
		"a shared filter":         {input(t, 3, filter(0, 1, 2)), ""},
		"all replicas filter":     {input(t, 3, filter(1, 2)), "no_candidate"},
		"one replica filters":     {input(t, 3, filter(0, 2)), "replica_may_be_ahead"},
		"it does not acknowledge": {input(t, 4, filter(3), lastIsAsynchronous), ""},
		"but would have to":       {input(t, 3, filter(2), lastIsAsynchronous), "no_acknowledger"},
		"a long password": {input(t, 3, func(in *Input, _ servers) {
			in.Sight.Policy.ReplicationPassword = strings.Repeat("x", 97)
		}), "replication_password"},
		"an untested password":      {input(t, 3, unverified), "login_unverified"},
		"that no commit depends on": {input(t, 3, unverified, asynchronous), ""},
		"an uncovered host": {input(t, 3, func(_ *Input, s servers) {
			s[0].Faults = []topology.Fault{{Code: "replication_host", Remedy: "create the account"}}
		}), "replication_host"},
		"untried TLS options":        {input(t, 3, wantsTLS), "replication_tls"},
		"which block no commit":      {input(t, 3, wantsTLS, asynchronous), ""},
		"TLS options in use":         {input(t, 3, wantsTLS, usesTLS), ""},
		"a stranger acknowledges":    {input(t, 3, func(in *Input, _ servers) { in.UnknownAcknowledgers = 1 }), "unknown_acknowledger"},
		"the primary in maintenance": {input(t, 3, func(_ *Input, s servers) { s[0].Maintenance = true }), "primary_in_maintenance"},
		"a replica denies access": {input(t, 5, func(_ *Input, s servers) { s[4].Evidence = topology.AccessDenied }),
			"replica_unobserved"},
	} {
		v, _ := Readiness(x.in)
		var codes []string
		for _, b := range v.Blockers {
			codes = append(codes, b.Code)
			require.NotEmpty(t, b.Remedy, name)
			require.Contains(t, string(page), "`"+b.Code+"`")
		}
		require.Equal(t, x.codes, strings.Join(codes, " "), name)
		require.Equal(t, x.codes == "", v.Ready, name)
		require.True(t, x.in.Sight.Servers[0].Up(), "the observation is not modified")
	}
}

func TestOutageDependsOnTheLeader(t *testing.T) {
	t.Parallel()
	const delay, far = 3 * time.Second, 40 * lockconn.FailoverRoundTrips
	for name, x := range map[string]struct {
		leader      planning.Leader
		silentDelay time.Duration
		crash, hang int64
	}{
		"nearby":                     {planning.Leader{}, delay, 1000, 4100},
		"distant":                    {planning.Leader{RoundTrip: 40 * time.Millisecond}, delay, 1000 + far, 4100 + far},
		"beside the primary":         {planning.Leader{BesidePrimary: true}, delay, 1000, 8950},
		"beside it, without a delay": {planning.Leader{BesidePrimary: true}, 0, 1000, 24000},
		"settling":                   {planning.Leader{Settling: true}, delay, 10000, 4100},
		"settling, without a delay":  {planning.Leader{Settling: true}, 0, 10000, 16000},
	} {
		in := input(t, 3)
		in.Sight.Leader, in.Sight.Policy.SilentPrimaryDelay, in.Sight.Revocation.AcknowledgersKnown = x.leader, x.silentDelay, true
		v, _ := Readiness(in)
		require.Equal(t, []int64{x.crash, x.hang}, []int64{v.CrashOutageMS, v.HangOutageMS}, name)
	}
}

func TestLastMonitorPromisesNoTakeover(t *testing.T) {
	t.Parallel()
	in := input(t, 3, func(_ *Input, s servers) { s[0].Site, s[1].Site, s[2].Site = "a", "b", "c" })
	in.Sight.Leader.BesidePrimary, in.Sight.Policy.SilentPrimaryDelay, in.Sight.Revocation.AcknowledgersKnown = true, 3*time.Second, true
	v, _ := Readiness(in)
	require.Contains(t, strings.Join(v.Advice, "\n"), "takeover")
	require.Equal(t, readiness.OutcomeFailover, v.Sites[0].Outcome)

	in.NoSpareMonitor = true
	v, _ = Readiness(in)
	require.True(t, v.Ready)
	require.EqualValues(t, 4100, v.HangOutageMS)
	require.NotContains(t, strings.Join(v.Advice, "\n"), "takeover")
	require.Contains(t, strings.Join(v.Advice, "\n"), "there is no failover")
	require.Equal(t, readiness.OutcomeWait, v.Sites[0].Outcome)
}

func TestOutageBeforeTheNetTimeoutIsLowered(t *testing.T) {
	t.Parallel()
	for heartbeat, hang := range map[time.Duration]int64{time.Second: 5050, 6 * time.Second: 12750} {
		in := input(t, 3)
		in.Sight.Policy.SilentPrimaryDelay, in.Sight.Revocation.AcknowledgersKnown = 2*time.Second, true
		for i := range in.Sight.Servers {
			s := &in.Sight.Servers[i]
			s.Version, _ = topology.ParseVersion("11.8.9-MariaDB")
			s.StopTakes = 12 * time.Second
			for j := range s.Replication {
				s.Replication[j].HeartbeatPeriod = heartbeat
			}
		}
		v, _ := Readiness(in)
		require.Equal(t, hang, v.HangOutageMS, heartbeat)
	}
}

func TestOutageAndLoss(t *testing.T) {
	t.Parallel()
	v, _ := Readiness(input(t, 3))
	require.Equal(t, readiness.Verdict{Ready: true, State: readiness.Ready, Successor: "s2", CrashOutageMS: 1000, HangOutageMS: 12500,
		Loss: readiness.LossNone, LossDetail: "no acknowledged commit", Blockers: []readiness.Blocker{}, PowerRisks: []readiness.Blocker{},
		Sites: []readiness.SiteLoss{}, Advice: []string{}}, v)

	open := input(t, 3)
	open.Sight.Revocation.StartsWritable = true
	v, _ = Readiness(open)
	require.Contains(t, v.LossDetail, "but s1 starts writable")

	v, _ = Readiness(input(t, 3, asynchronous))
	require.EqualValues(t, 12500, v.CrashOutageMS)
	require.Equal(t, readiness.LossUnreplicated, v.Loss)
	require.Contains(t, v.Advice[0], "trust_evidence")

	v, _ = Readiness(input(t, 3, asynchronous, ofRunning))
	require.EqualValues(t, 1000, v.CrashOutageMS)

	v, _ = Readiness(input(t, 3, filter(0, 1, 2)))
	require.Equal(t, readiness.LossFiltered, v.Loss)
}

func TestPowerFailure(t *testing.T) {
	t.Parallel()
	durable := func(_ *Input, s servers) {
		for i := range s {
			s[i].Durability = topology.Durability{SyncBinlog: topology.Yes, FlushLog: topology.FlushAtPrepare, Truncates: topology.No}
		}
	}
	const level3 = "SET GLOBAL innodb_flush_log_at_trx_commit=3; -- on "
	for name, x := range map[string]struct {
		change   change
		loss     readiness.Loss
		remedies []string
	}{
		"durable":      {func(*Input, servers) {}, readiness.LossNone, nil},
		"asynchronous": {asynchronous, readiness.LossUnreplicated, nil},
		"unknown":      {func(_ *Input, s servers) { s[0].Durability = topology.Durability{} }, "", nil},
		"a replica": {func(_ *Input, s servers) { s[2].Durability.SyncBinlog = topology.No }, readiness.LossNone,
			[]string{"sync_binlog=1; -- on s3"}},
		"the primary": {func(_ *Input, s servers) { s[0].Durability.FlushLog = "2" }, readiness.LossUnflushed,
			[]string{"trx_commit=1; -- on s1"}},
		"only a replica has restarted with the drop-in": {func(_ *Input, s servers) {
			s[1].Durability.Truncates, s[2].Durability.FlushLog = topology.Yes, topology.FlushAtCommit
		}, readiness.LossUnflushed, []string{level3 + "s1", level3 + "s2"}},
	} {
		v, _ := Readiness(input(t, 3, durable, x.change))
		require.True(t, v.Ready, name)
		require.Equal(t, x.loss, v.PowerLoss, name)
		require.Len(t, v.PowerRisks, len(x.remedies), name)
		for i, remedy := range x.remedies {
			require.Contains(t, v.PowerRisks[i].Remedy, remedy, name)
		}
	}
}

func TestUnknownOnlyWithoutAKnownBlocker(t *testing.T) {
	t.Parallel()
	v := readiness.Blocked(readiness.Blocker{Code: readiness.CodeHolderUnknown}, readiness.Blocker{Code: readiness.CodePaused})
	require.Equal(t, readiness.NotReady, v.State)
	require.Equal(t, readiness.Unknown, v.Without(readiness.CodePaused).State)
}

func BenchmarkAssess(b *testing.B) {
	for _, n := range []int{3, 30} {
		in := input(b, n)
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			for b.Loop() {
				Readiness(in)
			}
		})
	}
}

func TestVoteRemedy(t *testing.T) {
	for stored, want := range map[bool]string{false: "set votes = 1 for s3", true: "lockstepctl server add s3 --address "} {
		verdict, _ := Readiness(input(t, 3, func(in *Input, s servers) { in.ListStored, s[2].Votes = stored, 0 }))
		require.Equal(t, "no_quorum", verdict.Blockers[0].Code)
		require.Contains(t, verdict.Blockers[0].Remedy, want)
	}
}

func wantsTLS(in *Input, _ servers) { in.Sight.Policy.ReplicationTLS = true }

func usesTLS(_ *Input, s servers) { s[1].Replication[0].TLS, s[2].Replication[0].TLS = true, true }
