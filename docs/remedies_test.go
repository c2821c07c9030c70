package docs

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// remedy says what following the remedy of a code does. Before you add or change a row, make sure that the remedy discards no
// relay log, breaks no working channel, and uses the words of the server's own flavor.
type remedy struct {
	// commands are the operations that it names, which act.Adviser plans first. sql are the first words of its statements.
	commands, sql string
	// followedBy is a test that runs those statements on a real server.
	followedBy string
	// notRun says instead why no test does.
	notRun string
}

const (
	printedSQL  = "TestPrintedSQLWorks"
	accountsSQL = "TestRemediesForAccountsAndSettings"
	cloneSQL    = "TestRemediesBeforeACloneOnMySQL"

	namesCause     = "the capitals name a cause"
	namesPrivilege = "the capitals name a privilege"
)

// inWords are the codes whose remedy has neither, or is that of another code.
const inWords = `
	already_below already_joined auto_failover_off awaits_recover backup binlog_closed binlog_rollover binlog_storage_engine
	binlogs_unread cannot_commit cannot_revoke confirmed cycle data_differ data_may_differ data_unknown disk_low disk_unknown
	certificate_expiry
	displaced_monitor donor_lags down drained duplicate_server_id duplicate_server_uuid external_default failover_block
	forged_primary_lock forged_server_lock gtid_mode has_clients holder_cannot_fail_over holder_unknown idle_closed is_primary
	joining lagging last_candidate leaving lock_kept locked login_refused login_unverified long_statement lost_server low_disk
	maintenance max_connections max_failovers missing_privilege modified must_not name_resolution newer_version no_binlog
	no_candidate no_donor no_gtid no_new_connections no_primary no_primary_monitor no_quorum no_replication_user no_salvage_dir
	no_such_server not_all_logged not_applying not_checked not_deposed not_inspected not_joined not_safe_yet only_there
	other_cluster other_configuration other_flavor other_site outage pair_quorum paused placeholder_password prepared
	primary_busy primary_down
	primary_in_maintenance primary_locked primary_up promoted_already proxy rejoin_failed relay_log relay_log_discarded
	replica_may_not_follow replica_unobserved replication_host
	replication_tls replication_unknown report_unreadable rolling_in_progress same_server
	schema_change semi_sync_lost semi_sync_suspended server_down several_sources slow_to_stop source_not_replicating state_not_read
	statement_pending tables_unchecked target_down tls too_early too_few_servers too_many_monitors undone_elsewhere unfit unfit_relay
	unknown_acknowledger unknown_to_monitor unsupported vote_needed wait_timeout witness writes_locked`

var remedies = map[string]remedy{
	"access_denied":            {sql: "ALTER FLUSH TRUNCATE", followedBy: accountsSQL},
	"acknowledger_down":        {commands: "failover"},
	"acknowledges_in_vain":     {sql: "SET START STOP", followedBy: printedSQL},
	"applier_waits":            {sql: "SET", followedBy: "TestTakeoverByAnotherTool"},
	"behind":                   {commands: "failover"},
	"binlog_format":            {sql: "SET", followedBy: printedSQL},
	"binlog_unsynced":          {commands: "rebuild"},
	"cannot_operate":           {commands: "rebuild rejoin", sql: "SET", followedBy: "TestFlashbackWaitsForThePrivilegeOfTagsOnMySQL"},
	"commits_wait":             {sql: "SET START STOP", followedBy: printedSQL},
	"damaged_table":            {sql: "SET", followedBy: "TestDamagedTableIsFoundAndRepaired"},
	"delayed":                  {sql: "CHANGE START STOP", followedBy: printedSQL},
	"detached":                 {commands: "rejoin"},
	"disk_full":                {commands: "failover"},
	"diverged":                 {commands: "failover"},
	"elsewhere_ahead":          {commands: "failover"},
	"empty":                    {commands: "rebuild"},
	"errant":                   {commands: "flashback rebuild", sql: "FLUSH", notRun: namesCause},
	"events_stopped":           {sql: "SET", followedBy: accountsSQL},
	"external_source":          {sql: "RESET STOP", followedBy: printedSQL},
	"fence_failed":             {sql: "SET", followedBy: printedSQL},
	"filtered":                 {commands: "rebuild"},
	"flashback_lost":           {commands: "rebuild"},
	"gtid":                     {commands: "rebuild rejoin"},
	"has_replicas":             {commands: "rejoin"},
	"is_replica":               {commands: "rebuild", sql: "ALTER", followedBy: cloneSQL},
	"lacks_own":                {commands: "rebuild"},
	"no_acknowledger":          {commands: "failover", sql: "SET", followedBy: printedSQL},
	"no_clone_plugin":          {sql: "INSTALL SET", followedBy: cloneSQL},
	"no_history":               {commands: "rebuild"},
	"no_rebuild_method":        {commands: "rebuild"},
	"not_a_replica":            {commands: "rejoin"},
	"not_durable":              {sql: "SET", followedBy: printedSQL},
	"not_healed":               {commands: "rebuild"},
	"not_innodb":               {sql: "ALTER", followedBy: cloneSQL},
	"not_read_only":            {commands: "flashback", sql: "SET", followedBy: printedSQL},
	"not_receiving":            {commands: "rejoin"},
	"not_replicating":          {commands: "rebuild rejoin", sql: "ALTER RESET SET START STOP", followedBy: printedSQL},
	"not_reversible":           {commands: "rebuild", sql: "ALTER", followedBy: cloneSQL},
	"offline_mode":             {sql: "SET", followedBy: printedSQL},
	"old_replication_password": {commands: "rejoin"},
	"position_unsure":          {commands: "rebuild", sql: "SET STOP", followedBy: accountsSQL},
	"probe_failed":             {sql: "STOP", notRun: namesCause},
	"proxy_protocol":           {sql: "SET", followedBy: accountsSQL},
	"proxysql_unsafe":          {sql: "SET", followedBy: "TestRealProxySQL"},
	"purged":                   {commands: "failover rebuild"},
	"read_only_no_admin":       {sql: "SET", notRun: "only MariaDB 12 has that value, and the tests have no such server"},
	"read_only_primary":        {commands: "switchover", sql: "SET START", followedBy: printedSQL},
	"rebuild_unfinished":       {commands: "flashback rebuild rejoin"},
	"rebuilding":               {commands: "rebuild"},
	"relay_log_lost":           {commands: "failover"},
	"replica_ahead":            {commands: "failover"},
	"replica_ahead_down":       {commands: "failover"},
	"replica_may_be_ahead":     {sql: "SET", followedBy: printedSQL},
	"replication_password":     {sql: "ALTER", followedBy: accountsSQL},
	"replication_user":         {sql: "ALTER CREATE GRANT SET", followedBy: accountsSQL},
	"reused_gtids":             {commands: "rebuild rejoin"},
	"semi_sync_off":            {sql: "SET", followedBy: printedSQL},
	"semi_sync_plugin":         {sql: "SET", notRun: "AcknowledgeRemedy has that statement only for a server with the plugin"},
	"stale":                    {commands: "failover"},
	"starts_writable":          {sql: "RESET", followedBy: "TestMySQLPersistedWritable"},
	"state_not_kept":           {sql: "CREATE", notRun: namesPrivilege},
	"thrown_away":              {commands: "failover"},
	"too_many_connections":     {sql: "ALTER GRANT", followedBy: accountsSQL},
	"unacknowledged":           {sql: "SET", followedBy: "TestRebuildOfTheOnlyReplica"},
	"unacknowledged_commits":   {commands: "failover"},
	"unlike_primary":           {sql: "SET", followedBy: accountsSQL},
	"unlogged_rows":            {commands: "rebuild rejoin", sql: "ALTER SET", followedBy: cloneSQL},
	"until":                    {sql: "START STOP", followedBy: printedSQL},
	"unused_channel":           {sql: "RESET", followedBy: "TestChangesByHandStay"},
	"writable_beside_primary":  {sql: "SET", followedBy: printedSQL},
	"write_probe":              {sql: "CREATE GRANT SET", followedBy: accountsSQL},
}

var (
	statementWord = regexp.MustCompile(`\b(SET|START|STOP|RESET|CHANGE|INSTALL|ALTER|GRANT|FLUSH|DROP|CREATE|TRUNCATE)\b`)
	plannedWord   = regexp.MustCompile(`lockstepctl (flashback|rejoin|rebuild|switchover|failover)\b`)
	// These delete a relay log, or keep a replica from connecting to a source without GTIDs.
	harmful = regexp.MustCompile(`CHANGE MASTER|MASTER_(USE_GTID|DELAY)|AUTO_POSITION|RESET (MASTER|BINARY)|gtid_mode ?= ?ON`)
)

func TestEveryRemedyIsReviewed(t *testing.T) {
	t.Parallel()
	codes, _ := listed(t)
	rows := map[string]bool{}
	for _, code := range strings.Fields(inWords) {
		rows[code] = true
	}
	for code := range remedies {
		require.False(t, rows[code], "%s has two rows", code)
		rows[code] = true
	}
	for code := range codes {
		require.True(t, rows[code], "%s has no row in remedies_test.go", code)
	}
	require.Len(t, rows, len(codes), "a row has no code")

	var tests strings.Builder
	eachFile(t, []string{".go"}, func(path, text string) {
		if strings.HasSuffix(path, "_test.go") {
			tests.WriteString(text)
		}
	})
	texts := remedyTexts(t)
	for code := range codes {
		t.Run(code, func(t *testing.T) {
			row, text := remedies[code], strings.Join(texts[code], "\n")
			require.Empty(t, harmful.FindString(text))
			require.Equal(t, row.commands, words(plannedWord, text), "its commands")
			require.Equal(t, row.sql, words(statementWord, text), "its statements")
			if row.followedBy != "" {
				exists := strings.Contains(tests.String(), "func "+row.followedBy+"(") // require.Contains would print every test
				require.True(t, exists, "there is no %s", row.followedBy)
			}
			require.Equal(t, row.sql != "", row.followedBy+row.notRun != "", "statements need a test, or the reason why there is none")
			require.False(t, row.followedBy != "" && row.notRun != "", "it has both a test and a reason")
			if strings.Contains(row.sql, "RESET") || strings.Contains(row.sql, "CHANGE") {
				require.NotEmpty(t, row.followedBy, "such a statement must be tried on a real server")
			}
		})
	}
}

// words returns the distinct first groups of a pattern's matches, in order.
func words(pattern *regexp.Regexp, text string) string {
	var found []string
	for _, m := range pattern.FindAllStringSubmatch(text, -1) {
		found = append(found, m[1])
	}
	slices.Sort(found)
	return strings.Join(slices.Compact(found), " ")
}
