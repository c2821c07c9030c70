package publish

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"
)

// twoVariables returns the retries and the kill switch at run time, in memory and on disk.
func (p *proxySQL) twoVariables() string {
	var places []string
	for _, table := range []string{"runtime_global_variables", "global_variables", "disk_global_variables"} {
		places = append(places, p.variable(table, retriesVariable)+" "+p.variable(table, killVariable))
	}
	return strings.Join(places, ", ")
}

func (p *proxySQL) variable(table, name string) string {
	return p.sql(fmt.Sprintf("SELECT variable_value FROM %s WHERE variable_name='%s'", table, name))[1][0]
}

func setVariable(name, value string) string {
	return fmt.Sprintf("UPDATE global_variables SET variable_value='%s' WHERE variable_name='%s';", value, name)
}

// audited checks the settings once, without the time limit of a look.
func audited(t *testing.T, p *proxySQL, flavor string) (faults, log string, err error) {
	t.Helper()
	var out strings.Builder
	d, v := &driver{log: zerolog.New(&out)}, calm()
	v.Servers[0].Flavor = flavor
	err = d.auditSettings(t.Context(), ProxySQL{Address: p.server.Addr(), User: "admin", Writer: 10}, v)
	for _, f := range d.traffic().Faults {
		faults += f.Text
	}
	return faults, out.String(), err
}

func TestProxySQLDefaultsAreCorrected(t *testing.T) {
	const corrected = "0 false, 0 false, 0 false"
	for name, tc := range map[string]struct {
		before, flavor, want, fault string
		logged                      int
	}{
		"MariaDB": {want: corrected, logged: 2},
		"MySQL":   {flavor: "mysql", want: "0 true, 0 true, 0 true", logged: 1},
		"an operator's value": {before: setVariable(retriesVariable, "2") + loadRuntimeVariables,
			want: "2 false, 2 false, 1 false", fault: "twice (mysql-query_retries_on_failure=2)", logged: 1},
		"a pending change": {before: setVariable("mysql-monitor_password", "hunter2"),
			want: "1 true, 1 true, 1 true", fault: "pending change of mysql-monitor_password"},
		"a pending value of the same variable": {before: setVariable(retriesVariable, "5"),
			want: "1 true, 5 true, 1 true", fault: "pending change of mysql-query_retries_on_failure"},
		"a pending kill switch on MySQL": {before: setVariable(killVariable, "false"), flavor: "mysql",
			want: "1 true, 1 false, 1 true", fault: "pending change of mysql-kill"},
		"a pending admin variable": {before: setVariable("admin-cluster_mysql_servers_diffs_before_sync", "0"), want: corrected, logged: 2},
		"another spelling":         {before: setVariable("mysql-monitor_enabled", "1"), want: corrected, logged: 2},
		"an interrupted attempt":   {before: setVariable(retriesVariable, "0"), want: corrected, logged: 2},
		"a cluster that does not synchronize variables": {want: corrected, logged: 2,
			before: "INSERT INTO runtime_proxysql_servers VALUES ('peer'); " +
				"UPDATE runtime_global_variables SET variable_value='0' WHERE variable_name LIKE '%mysql_variables_diffs%'"},
	} {
		t.Run(name, func(t *testing.T) {
			p := newProxySQL(t, "")
			p.sql(tc.before)
			for _, logged := range []int{tc.logged, 0} {
				fault, log, err := audited(t, p, tc.flavor)
				require.NoError(t, err)
				require.Equal(t, tc.want, p.twoVariables())
				require.Equal(t, logged, strings.Count(log, `"proxysql_corrected"`))
				require.Equal(t, tc.fault == "", fault == "", fault)
				require.Contains(t, fault, tc.fault)
				require.NotContains(t, fault+log, "hunter2")
			}
		})
	}
}

func TestProxySQLDifferencesThatAreNotPending(t *testing.T) {
	for v, want := range map[stagedVariable]bool{
		{"mysql-server_capabilities", "569867", "569899"}:             false,
		{"mysql-server_capabilities", "569865", "569899"}:             true,
		{"mysql-default_session_track_gtids", "own_gtid", "OWN_GTID"}: false,
		{"mysql-default_session_track_gtids", "own_gtid", "OFF"}:      true,
		{"mysql-monitor_password", "secret", "Secret"}:                true,
	} {
		require.Equal(t, want, v.pending(nil), v)
	}
}

func TestProxySQLCorrectionSavesNothingElse(t *testing.T) {
	p := newProxySQL(t, "")
	p.sql(setVariable("mysql-monitor_enabled", "false") + loadRuntimeVariables)
	_, log, err := audited(t, p, "mariadb")
	require.NoError(t, err)
	require.Contains(t, log, `"setting":"mysql-query_retries_on_failure=0"`)
	require.Equal(t, "0 false, 0 false, 0 false", p.twoVariables())
	require.Equal(t, "true", p.variable("disk_global_variables", "mysql-monitor_enabled"))
}

func TestProxySQLIsCorrectedAfterEachRestartIfItsDiskRefuses(t *testing.T) {
	p := newProxySQL(t, "(10,'db1',3306,'OFFLINE_HARD',77)")
	p.sql("CREATE TRIGGER full BEFORE UPDATE ON disk_global_variables BEGIN SELECT RAISE(FAIL, 'disk is full'); END")
	fault, _, err := audited(t, p, "mariadb")
	require.ErrorContains(t, err, "disk is full")
	require.Empty(t, fault)
	require.Equal(t, "0 false, 0 false, 1 true", p.twoVariables())

	d, v, _ := draining(t, ProxySQL{Address: p.server.Addr(), User: "admin", Writer: 10}, "db1:3306")
	// A look can run out of time on a busy machine.
	for attempt := 0; attempt == 0 || p.twoVariables() != "0 false, 0 false, 1 true"; attempt++ {
		require.Less(t, attempt, 30, "a change of the routing does not wait for the next audit")
		p.restart()
		d.at, d.audit.at, d.audit.failing = time.Time{}, time.Now(), ""
		d.look(t.Context(), v)
	}
}

func TestFailedProxySQLCorrectionDoesNotWaitForTheNextAudit(t *testing.T) {
	p := newProxySQL(t, "")
	p.sql("CREATE TRIGGER busy BEFORE UPDATE ON global_variables BEGIN SELECT RAISE(FAIL, 'busy'); END")
	d := &driver{p: ProxySQL{Address: p.server.Addr(), User: "admin", Writer: 10}, log: zerolog.Nop()}
	d.checkSettings(t.Context(), calm())
	require.Equal(t, "1 true, 1 true, 0 false", p.twoVariables())
	require.NotEmpty(t, d.traffic().Faults)

	p.sql("DROP TRIGGER busy")
	d.checkSettings(t.Context(), calm())
	require.Equal(t, "0 false, 0 false, 0 false", p.twoVariables())
	require.Empty(t, d.traffic().Faults)
}
