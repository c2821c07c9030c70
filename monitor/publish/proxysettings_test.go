package publish

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor"
)

func TestProxySQLDefaultsAreReportedInACluster(t *testing.T) {
	p := newProxySQL(t, "(10,'db1',3306,'ONLINE',77)")
	p.sql(`INSERT INTO runtime_proxysql_servers VALUES ('peer');
 UPDATE runtime_global_variables SET variable_value='0' WHERE variable_name='admin-cluster_mysql_servers_diffs_before_sync'`)
	proxy := ProxySQL{Address: p.server.Addr(), User: "admin", Writer: 10}
	d, v, _ := draining(t, proxy, "db1:3306")
	require.NoError(t, d.auditSettings(t.Context(), proxy, v), "a look can run out of time on a busy machine")
	require.Equal(t, []monitor.FaultView{{Code: "proxysql_unsafe",
		Text: "ProxySQL at " + p.server.Addr() + " of monitor m1 can apply a write twice (mysql-query_retries_on_failure=1) and kill a " +
			"waiting commit, which confirms writes that no replica has (mysql-kill_backend_connection_when_disconnect=true); " +
			"the monitor does not correct that, because ProxySQL Cluster synchronizes the variables",
		Remedy: "in ProxySQL's admin interface: SET mysql-query_retries_on_failure=0; " +
			"SET mysql-kill_backend_connection_when_disconnect='false'; LOAD MYSQL VARIABLES TO RUNTIME; SAVE MYSQL VARIABLES TO DISK",
	}}, d.traffic().Faults)
	require.Equal(t, "1 true, 1 true, 1 true", p.twoVariables())

	p.sql("UPDATE runtime_global_variables SET variable_value='0' WHERE variable_name LIKE '%retries%'")
	v.Servers[0].Flavor = "mysql"
	d.at, d.audit.at, d.audit.failing = time.Time{}, time.Now(), ""
	d.look(t.Context(), v)
	require.NotEmpty(t, d.traffic().Faults, "the settings are not read at every look")
	d.at, d.audit.at = time.Time{}, time.Now().Add(-auditEvery)
	d.look(t.Context(), v)
	require.Empty(t, d.traffic().Faults, "MySQL ignores a KILL of a waiting commit")
}

func TestProxySQLQueryRules(t *testing.T) {
	p := newProxySQL(t, "")
	p.sql(`UPDATE runtime_global_variables SET variable_value='0' WHERE variable_name LIKE '%retries%';
 UPDATE runtime_global_variables SET variable_value='false' WHERE variable_name LIKE '%kill%';
 UPDATE runtime_global_variables SET variable_value='60000' WHERE variable_name='mysql-max_transaction_time';
 INSERT INTO runtime_mysql_query_rules (rule_id, match_digest, negate_match_pattern, destination_hostgroup, apply, retries, timeout) VALUES
 (1, '^SELECT', 0, 20, 1, 1, 500), (2, '^select', 0, 10, 1, 1, 500), (3, '^SELECT', 1, NULL, 1, NULL, 500), (4, '.', 0, 20, 0, 1, NULL),
 (5, '^SELECT|^UPDATE', 0, NULL, 0, 0, 500), (6, NULL, 0, NULL, 0, NULL, 3600000), (7, NULL, 0, 0, 1, 1, 500)`)
	settings, err := ProxySQL{Address: p.server.Addr(), User: "admin"}.settings(t.Context())
	require.NoError(t, err)
	require.Equal(t, []string{
		"SET mysql-max_transaction_time=14400000", "LOAD MYSQL VARIABLES TO RUNTIME", "SAVE MYSQL VARIABLES TO DISK",
		"UPDATE mysql_query_rules SET retries=NULL WHERE rule_id IN (2,4,7)",
		"UPDATE mysql_query_rules SET timeout=NULL WHERE rule_id IN (3,5,7)",
		"LOAD MYSQL QUERY RULES TO RUNTIME", "SAVE MYSQL QUERY RULES TO DISK",
	}, strings.Split(fixes(settings.hazards(10, true)), "; "))
}

func TestProxySQLHostgroupTimeout(t *testing.T) {
	p := newProxySQL(t, "")
	p.sql("DELETE FROM runtime_global_variables WHERE variable_name NOT LIKE '%time%'")
	hazards := func(writer int, killConfirms bool) []hazard {
		settings, err := ProxySQL{Address: p.server.Addr(), User: "admin", Writer: writer}.settings(t.Context())
		require.NoError(t, err)
		return settings.hazards(writer, killConfirms)
	}
	require.Empty(t, hazards(10, true), "a release without the table")
	p.sql("CREATE TABLE runtime_mysql_hostgroup_attributes (hostgroup_id INT)")
	require.Empty(t, hazards(10, true), "a release without the column")

	p.sql(`ALTER TABLE runtime_mysql_hostgroup_attributes ADD hostgroup_settings VARCHAR;
 INSERT INTO runtime_mysql_hostgroup_attributes VALUES (10, '{"default_query_timeout": 8000}'), (11, ''), (12, '{"handle_warnings": 1}'),
 (13, '{"default_query_timeout": 3600000}'), (14, '{"default_query_timeout": -1}'), (15, '{"default_query_timeout": "soon"}')`)
	for writer := 11; writer <= 16; writer++ {
		require.Empty(t, hazards(writer, true), writer)
	}
	require.Empty(t, hazards(10, false), "MySQL ignores a KILL of a waiting commit")
	found := hazards(10, true)
	require.Contains(t, dangers(found), "(default_query_timeout=8000 in hostgroup 10)")
	const update = "mysql_hostgroup_attributes SET " +
		"hostgroup_settings=JSON_REPLACE(hostgroup_settings,'$.default_query_timeout',86400000) " +
		"WHERE hostgroup_id=10 AND hostgroup_settings<>''"
	require.Equal(t, "UPDATE "+update+"; LOAD MYSQL SERVERS TO RUNTIME; UPDATE disk."+update, fixes(found))
	p.sql("UPDATE runtime_" + update)
	require.Empty(t, hazards(10, true))
}
