package planning

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/base/workload"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// hanging is a process list with a statement of the monitors' account.
func hanging(command, statement string) Answer {
	return Answer{Known: true, Tables: text([]string{"Id", "User", "Host", "Command", "Info"}, []string{"7", "mon", "h:1", command, statement})}
}

// failOverBeside runs a failover in which a statement on a server stays, although it is killed. That server has one client, 8.
func failOverBeside(f *fake, server, statement string) *Run {
	f.t.Helper()
	f.sessions[server], f.server(server).Activity.Applying = []uint64{8}, stuckAfter
	f.rule(rule{server: server, sql: workload.OwnStatements, times: 1, answer: hanging("Query", statement)})
	f.rule(rule{server: server, sql: workload.OwnStatements, answer: hanging("Killed", statement)})
	f.rule(rule{server: server, sql: "KILL", answer: Answer{Known: true}})
	c := f.look()
	c.Pending = []string{server}
	plan, err := PlanFailover(c, policy(), Request{Kind: operation.Failover, To: "s2"})
	require.NoError(f.t, err)
	run := Start("op-1", plan, policy(), Request{Kind: operation.Failover}, f)
	f.drive(run, func() bool { return run.main.next > 0 })
	return run
}

func TestPendingStatementThatStays(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		server, statement, io   string
		continues, killsClients bool
	}{
		"a killed STOP on a replica that receives nothing": {server: "s3", statement: "STOP SLAVE ''", io: "No", continues: true},
		"its IO thread still acknowledges":                 {server: "s3", statement: "STOP SLAVE ''", io: "Yes", killsClients: true},
		"a killed START may still take effect":             {server: "s3", statement: "START SLAVE ''", io: "No", killsClients: true},
		"the successor would lose its relay log":           {server: "s2", statement: "STOP SLAVE ''", io: "No", killsClients: true},
		"the batch can no longer turn semi-sync on":        {server: "s4", statement: "STOP SLAVE ''", io: "Yes", continues: true},
		"it is queued behind a STOP of the SQL thread":     {server: "s3", statement: "STOP SLAVE '' IO_THREAD", io: "Connecting", killsClients: true},
	} {
		f := newFake(t, silentCluster()...)
		f.frozen = true
		f.server(tc.server).Replication[0].IO = tc.io
		run := failOverBeside(f, tc.server, tc.statement)
		require.Equal(t, tc.continues, !run.Ended(), "%s: %+v", name, run.Record)
		killed := func(id string) bool {
			return slices.ContainsFunc(f.log, func(l string) bool { return strings.Contains(l+";", "KILL SOFT CONNECTION "+id+";") })
		}
		require.True(t, killed("7"), name)
		require.Equal(t, tc.killsClients, killed("8"), name)
	}
}

func TestPendingStatementsAreReadWithoutATemporaryTable(t *testing.T) {
	t.Parallel()
	f := newFake(t, silentCluster()...)
	f.frozen, f.server("s3").Replication[0].IO = true, "No"
	f.rule(rule{sql: workload.OwnStatements, answer: Answer{Known: true, Err: errTest, Code: 1021}})
	f.rule(rule{sql: workload.AllStatements, answer: hanging("Killed", "STOP SLAVE ''")})
	require.False(t, failOverBeside(f, "s3", "").Ended())
	require.Contains(t, strings.Join(f.log, "\n"), "s3: KILL")
}
