package main

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/app/config"
	"github.com/lockstep-ha/lockstep/internal/app/onboard/prepare"
	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
)

// killAfter leaves the servers as a prepare does that is killed after the first action that contains a text.
// It returns the server of that action.
func (u *unprepared) killAfter(t *testing.T, text string) *testdb.Server {
	t.Helper()
	cfg, err := (&app{config: u.config}).configuredCluster("")
	require.NoError(t, err)
	access := prepare.Access{User: "admin", Password: config.Secret("Adm1n-pw"), Timeout: time.Minute, Patience: time.Minute}
	cluster, err := prepare.NewCluster(cfg, access)
	require.NoError(t, err)
	facts, plan, err := (&prepareFlags{Options: prepare.Options{AccountHosts: []string{"%"}}}).plan(t.Context(), cluster, cfg)
	require.NoError(t, err)
	for i, step := range plan.Steps {
		if k := slices.IndexFunc(step.Actions, func(a prepare.Action) bool { return strings.Contains(a.String(), text) }); k >= 0 {
			plan.Steps[i].Actions, plan.Steps = step.Actions[:k+1], plan.Steps[:i+1]
			require.NoError(t, cluster.Apply(t.Context(), facts, plan, func(prepare.Step) {}))
			return u.Servers[slices.IndexFunc(facts, func(f prepare.Facts) bool { return f.Name == step.Server })]
		}
	}
	require.FailNow(t, "no action contains "+text, "%v", plan.Steps)
	return nil
}

func TestPrepareFinishesAKilledRun(t *testing.T) { testKilledRun(t, "") }

func TestPrepareFinishesAKilledRunOnMySQL(t *testing.T) { testKilledRun(t, testdb.MySQL) }

func testKilledRun(t *testing.T, version string) {
	suite.Extended(t)
	u := newUnprepared(t, version)
	mySQL := u.Primary().MySQL()
	change := func(options string) string {
		if mySQL {
			return "CHANGE REPLICATION SOURCE TO " + strings.ReplaceAll(options, "MASTER", "SOURCE")
		}
		return "CHANGE MASTER TO " + options
	}
	column := func(s *testdb.Server, name string) string {
		status, err := s.ReplicaStatus(t.Context())
		require.NoError(t, err)
		return status[name] + status[strings.NewReplacer("Master", "Source", "Slave", "Replica").Replace(name)]
	}
	repeat := func() {
		t.Helper()
		r := u.prepare(t, "--apply")
		require.Equal(t, exitOK, r.code, r.stderr)
		require.NoError(suite.Safety(t), u.WaitSync(t.Context()))
		for _, s := range u.Replicas() {
			require.Equal(t, "lockstep_repl", column(s, "Master_User"))
		}
		require.Equal(t, "0", u.Primary().MustQuery(t, "SELECT COUNT(*) FROM lockstep.state WHERE name LIKE 'stopped by%'"))
	}
	useOldAccount := func() {
		s, login := u.Servers[1], fmt.Sprintf("MASTER_USER='%s', MASTER_PASSWORD='%s'", testdb.ReplUser, testdb.ReplPassword)
		s.MustExec(t, "STOP REPLICA", change(login), "START REPLICA")
		require.NoError(t, s.WaitReplicating(t.Context()))
		require.NoError(t, u.WaitSync(t.Context()))
	}

	u.killAfter(t, "SQL_THREAD")
	require.Contains(t, u.prepare(t).stdout, "An earlier run of prepare was interrupted")
	repeat()

	primary := func() (string, bool) { return u.Primary().Addr(), true }
	w := testdb.StartWriter(t.Context(), primary, testdb.WriterOptions{Timeout: time.Minute})
	require.NoError(t, w.WaitAcked(t.Context(), 5))
	moments := []string{"IO_THREAD;", "STOP SLAVE '';", "MASTER_USER="}
	if mySQL {
		moments = []string{"STOP REPLICA IO_THREAD", "SOURCE_USER="}
	}
	for _, moment := range moments {
		useOldAccount()
		require.Equal(t, "No", column(u.killAfter(t, moment), "Slave_IO_Running"))
		repeat()
	}
	if mySQL { // within the trial of an account that is refused
		useOldAccount()
		u.killAfter(t, moments[0]).MustExec(t, "START REPLICA IO_THREAD USER='lockstep_repl' PASSWORD='wrong'")
		repeat()
	}

	for _, moment := range []string{"-- record on", moments[0]} { // and then an operator stops the replica
		useOldAccount()
		s := u.killAfter(t, moment)
		s.MustExec(t, "STOP REPLICA IO_THREAD")
		require.Contains(t, u.prepare(t, "--apply").stderr, "is not replicating")
		require.Equal(suite.Safety(t), "No", column(s, "Slave_IO_Running"))
		s.MustExec(t, "START REPLICA")
		require.NoError(t, s.WaitReplicating(t.Context()))
	}

	require.Empty(t, w.Stop().Outages)
	repeat()
	for _, s := range u.Replicas() {
		lost, twice, _, err := w.Check(t.Context(), s)
		require.NoError(t, err)
		require.Empty(suite.Safety(t), append(lost, twice...))
	}

	// A failover may rely on the stopped receiver.
	useOldAccount()
	s := u.killAfter(t, moments[0])
	u.Primary().MustExec(t, "SET GLOBAL read_only=1")
	require.Contains(t, u.prepare(t, "--apply").stderr, "a failover or switchover may have begun")
	require.Equal(suite.Safety(t), "No", column(s, "Slave_IO_Running"))
	u.Primary().MustExec(t, "SET GLOBAL read_only=0")
	repeat()
}
