package view

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor/readiness"
	"github.com/lockstep-ha/lockstep/topology"
)

// workingView has the primary s1 and two healthy replicas.
func workingView() View {
	v := View{Primary: &Endpoint{Name: "s1"}, Readiness: readiness.Blocked(),
		Operations: OperationsView{AutoFailover: true, AutoRejoin: true}}
	v.Servers = []ServerView{{Name: "s1", Evidence: topology.Answered.String(), State: []string{topology.LabelPrimary}, Votes: 1}}
	for _, name := range []string{"s2", "s3"} {
		v.Servers = append(v.Servers, ServerView{Name: name, Evidence: topology.Answered.String(), State: []string{topology.LabelReplica},
			Votes: 1, Source: "s1"})
	}
	return v
}

func TestMaintenanceWarningSuggestsTheWitnessRole(t *testing.T) {
	t.Parallel()
	v := workingView()
	s := &v.Servers[2]
	s.State, s.Promotion = []string{topology.LabelMaintenance}, string(topology.MustNot)
	require.Contains(t, diagnoser{&v}.diagnoseServer(s).Happened, "witness = true")
	s.Replication = []ReplicationView{{}}
	require.NotContains(t, diagnoser{&v}.diagnoseServer(s).String(), "witness")
}

func TestDiagnosesNameOnlyRootCauses(t *testing.T) {
	t.Parallel()
	const atRisk = " Writes continue, but the cluster may not survive a failure of s1. "
	const ready = " Writes continue, and a failover would still work. "
	block := func(v *View, codes ...string) {
		for _, code := range codes {
			v.Readiness = v.Readiness.With(readiness.Blocker{Code: code, Text: "there is " + code, Remedy: "mend it"})
		}
	}
	label := func(v *View, label string) { v.Servers[2].State = append(v.Servers[2].State, label) }
	for name, x := range map[string]struct {
		change func(*View)
		want   []string
	}{
		"healthy": {func(*View) {}, nil},
		"down": {func(v *View) {
			v.Servers[2].Evidence, v.Servers[2].State = topology.Refused.String(), []string{topology.LabelDown}
			block(v, "no_quorum", "no_acknowledger")
		}, []string{"s3 is down (connection refused). Writes continue, but if s1 fails, too few votes are left for a failover. " +
			"Start s3, or repair the network to it."}},
		"a lagging replica explains no blocker": {func(v *View) {
			label(v, topology.LabelLagging)
			v.Servers[2].LagMS = new(int64(42_400))
			block(v, "no_acknowledger")
		}, []string{
			"s3 is 42s behind the primary. It gets no new readers until it has caught up. " +
				"If the lag does not shrink, see docs/runbooks/replication.md",
			"There is no_acknowledger." + atRisk + "Mend it",
		}},
		"the consequence is stated once": {func(v *View) { block(v, "no_acknowledger", "purged") },
			[]string{"There is no_acknowledger." + atRisk + "Mend it", "There is purged. Mend it"}},
		"an unknown lag": {func(v *View) {
			label(v, topology.LabelLagging)
			s := &v.Servers[2]
			s.LagMS, s.LagAtLeast, s.LagSource, v.Backlog.LimitMS = new(int64(2000)), true, "gtid", 1
		}, []string{"s3 is behind the primary by an unknown time, at least 2s. It gets no new readers until it has caught up." + ready +
			"If the lag does not shrink, see docs/runbooks/replication.md"}},
		"joining": {func(v *View) { label(v, topology.LabelDrained); v.Servers[2].facts.Barred.Code = "joining" },
			[]string{"s3 is being added and has no vote yet. It gets no readers." + ready + "Wait until it has caught up."}},
		"stopped": {func(v *View) {
			v.Servers[2].State = nil
			v.Faults = []FaultView{{Code: topology.CodeNotReplicating, Server: "s3", Text: "s3 has stopped", Remedy: "START SLAVE on s3"}}
		}, []string{"s3 has stopped. The server falls behind." + ready + "START SLAVE on s3"}},
		"errant, without a way to rebuild": {func(v *View) {
			v.Faults, v.facts.LacksRebuildMethod = []FaultView{{Code: "errant", Server: "s3", Text: "s3 is errant",
				Remedy: "lockstepctl rebuild s3"}}, true
			block(v, "no_acknowledger")
		}, []string{"s3 is errant. s3 still gets new readers; to stop that, run lockstepctl drain set s3. " +
			"Its data may differ from the primary's, and it is not promoted. " +
			"A rebuild asks for an administrator's login, or takes it as -u USER -p." + atRisk + "lockstepctl rebuild s3"}},
		"a former primary": {func(v *View) {
			v.Servers[2].State = nil
			v.Faults = []FaultView{{Code: "writable_beside_primary", Server: "s3", Text: "a"},
				{Code: "fence_failed", Server: "s3", Text: "b"},
				{Code: "not_read_only", Server: "s3", Text: "s3 is stuck", Remedy: "wait"}}
		}, []string{"s3 is stuck. The server cannot rejoin until it is read-only." + ready + "Wait"}},
		"without auto_rejoin": {func(v *View) { v.Servers[2].State, v.Operations.AutoRejoin = nil, false },
			[]string{"s3 does not replicate. The server is not used until it has rejoined." + ready + "Rejoin the server: " +
				"lockstepctl rejoin s3"}},
		"during an operation": {func(v *View) { v.Servers[2].State, v.Operations.Running = nil, &RunningView{} },
			[]string{"s3 does not replicate." + ready + "Wait for the operation that is in progress."}},
		"one fault on two servers, and as a blocker": {func(v *View) {
			v.Faults = []FaultView{{Code: "x", Server: "s2", Text: "there is x"}, {Code: "x", Server: "s3", Text: "there is x"}}
			for _, f := range v.Faults {
				v.Readiness = v.Readiness.With(readiness.Blocker{Code: f.Code, Server: f.Server, Text: f.Text})
			}
		}, []string{"There is x." + atRisk + "Look up x in docs/reference/codes.md"}},
	} {
		v := workingView()
		x.change(&v)
		var got []string
		for _, d := range DiagnosesOf(v) {
			got = append(got, d.String())
		}
		require.Equal(t, x.want, got, name)
	}
}

func TestCapitalKeepsNames(t *testing.T) {
	t.Parallel()
	v := View{Servers: []ServerView{{Name: "alpha"}}}
	for _, text := range []string{"", "alpha is down", "alpha: full", "db1 is down", "auto_failover is off", "lockstepctl ack",
		"über", "a.example is down"} {
		require.Equal(t, text, diagnoser{&v}.capital(text))
	}
	require.Equal(t, "Wait, or kill it", diagnoser{&v}.capital("wait, or kill it"))
}

func TestDeadPrimaryComesBeforeARefusedLogin(t *testing.T) {
	t.Parallel()
	all := DiagnosesOf(View{facts: Facts{Outage: OutageFacts{Primary: "s2"}},
		Servers: []ServerView{
			{Name: "s1", Votes: 1, Evidence: topology.AccessDenied.String()},
			{Name: "s2", Votes: 1, Evidence: topology.Refused.String()},
		},
		Faults: []FaultView{
			{Code: "access_denied", Server: "s1", Text: "s1 denies access", Remedy: "check the password"},
			{Code: CodeTooFewServers, Remedy: "start s2"},
		}})
	require.Len(t, all, 2)
	require.Regexp(t, "^The primary s2 is down .* s1 cannot be used .* Start s2$", all[0].String())
	require.Equal(t, "access_denied", all[1].Code)
}

func TestServerThatCannotRejoinIsNotToldToStart(t *testing.T) {
	t.Parallel()
	for sqlError, want := range map[string]string{"": "not_joined", "duplicate key": topology.CodeNotReplicating} {
		v := View{Primary: &Endpoint{Name: "s1"}, Servers: []ServerView{{Name: "s2", Replication: []ReplicationView{{SQLError: sqlError}}}},
			Faults: []FaultView{
				{Code: topology.CodeNotReplicating, Server: "s2", Text: "s2 has stopped", Remedy: "START SLAVE on s2"},
				{Code: "not_joined", Server: "s2", Text: "s2 has diverged"},
			}}
		require.Equal(t, want, DiagnosesOf(v)[0].Code)
	}
}

func TestPrimaryWithoutNewConnectionsDoesNotPromiseWrites(t *testing.T) {
	t.Parallel()
	for server, means := range map[string]string{"s1": "already connected", "s2": "Writes continue"} {
		v := workingView()
		v.Faults = []FaultView{{Code: "no_new_connections", Server: server, Text: "clients cannot connect"}}
		require.Contains(t, DiagnosesOf(v)[0].Means, means)
	}
}

func TestThrottlingIsAdvisedOnlyIfNoReplicaKeepsUp(t *testing.T) {
	t.Parallel()
	v := workingView()
	v.Servers[2].State = append(v.Servers[2].State, topology.LabelLagging)
	require.NotContains(t, DiagnosesOf(v)[0].Action, "max_catch_up")
	v.Servers[1].State = v.Servers[2].State
	require.Contains(t, DiagnosesOf(v)[0].Action, "max_catch_up")
}

func TestErrantTransactionsDoNotExplainAFailedConnection(t *testing.T) {
	t.Parallel()
	v := workingView()
	v.Faults = []FaultView{{Code: topology.CodeNotReplicating, Server: "s3"}, {Code: "errant", Server: "s3"}}
	v.Servers[2].Replication = []ReplicationView{{SQLError: "out of order"}}
	require.Len(t, DiagnosesOf(v), 1)
	v.Servers[2].Replication = []ReplicationView{{IOError: "access denied"}}
	require.Len(t, DiagnosesOf(v), 2)
}

func TestOnlyLagBeyondTheDelayNeedsAttention(t *testing.T) {
	t.Parallel()
	v := workingView()
	s := &v.Servers[2]
	s.State, s.LagMS, s.DelayMS = append(s.State, topology.LabelLagging), new(int64(50_000)), 30_000
	require.False(t, Recovered(&v))
	require.Contains(t, DiagnosesOf(v)[0].String(), "s3 is 50s behind the primary. Its replication delay explains only 30s of that.")

	s.Expected = []string{topology.LabelLagging}
	require.True(t, Recovered(&v))
	require.Equal(t, HealthOK, HealthOf(v))
	require.Empty(t, DiagnosesOf(v))
}

func TestLagInOneTransactionIsNotBlamedOnTheWriters(t *testing.T) {
	t.Parallel()
	v := workingView()
	for _, s := range []*ServerView{&v.Servers[1], &v.Servers[2]} {
		s.State, s.facts.Stalled = append(s.State, topology.LabelLagging), true
	}
	v.Readiness = readiness.Blocked(readiness.Blocker{Code: codeLongStatement, Server: "s3"})
	all := DiagnosesOf(v)
	require.Len(t, all, 2)
	require.Contains(t, all[0].Means, "may not survive")
	for _, d := range all {
		require.Contains(t, d.Happened, "one transaction")
		require.NotContains(t, d.Action, "max_catch_up")
	}
}

func TestLoginThatEveryServerDeniesIsOneDiagnosis(t *testing.T) {
	v := View{Tick: 1, Holder: HolderNone, Faults: []FaultView{
		{Code: "access_denied", Server: "s1", Text: "s1: access denied", Remedy: "let prepare finish"},
		{Code: "access_denied", Server: "s2", Text: "s2: access denied", Remedy: "the same as for s1"},
	}}
	for _, name := range []string{"s1", "s2"} {
		v.Servers = append(v.Servers, ServerView{Name: name, Evidence: topology.AccessDenied.String()})
	}
	all := DiagnosesOf(v)
	require.Len(t, all, 1)
	require.Equal(t, "Let prepare finish", all[0].Action)
	require.NotContains(t, noHolderRemedy(&v), "start")
}
