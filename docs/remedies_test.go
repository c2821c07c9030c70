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
	// sql are the first words of its statements.
	sql string
	// followedBy is a test that runs those statements on a real server.
	followedBy string
	// notRun says instead why no test does.
	notRun string
	// deletes is a harmful statement that the remedy needs, and of which it warns.
	deletes string
}

const (
	printedSQL    = "TestPrintedSQLWorks"
	accountsSQL   = "TestRemediesForAccountsAndSettings"
	correctionSQL = "TestPrintedCorrectionEndsAStrayFlush"
	cloneSQL      = "TestRemediesBeforeACloneOnMySQL"

	namesCause     = "the capitals name a cause"
	namesPrivilege = "the capitals name a privilege"
)

// remedies has the codes whose remedy contains SQL.
var remedies = map[string]remedy{
	"access_denied":           {sql: "ALTER FLUSH SET TRUNCATE", followedBy: accountsSQL},
	"acknowledges_in_vain":    {sql: "SET START STOP", followedBy: printedSQL},
	"applier_waits":           {sql: "SET", followedBy: "TestTakeoverByAnotherTool"},
	"binlog_format":           {sql: "SET", followedBy: printedSQL},
	"cannot_operate":          {sql: "SET", followedBy: "TestFlashbackWaitsForThePrivilegeOfTagsOnMySQL"},
	"commits_wait":            {sql: "SET", followedBy: printedSQL},
	"damaged_table":           {sql: "SET", followedBy: "TestDamagedTableIsFoundAndRepaired"},
	"delayed":                 {sql: "CHANGE START STOP", followedBy: printedSQL},
	"errant":                  {sql: "FLUSH RESET SET START STOP", followedBy: correctionSQL, deletes: "RESET MASTER"},
	"events_stopped":          {sql: "SET", followedBy: accountsSQL},
	"external_source":         {sql: "FLUSH RESET SET STOP", followedBy: "TestUnloggedFeedPositionIsMovedAsPrinted"},
	"fence_failed":            {sql: "SET", followedBy: printedSQL},
	"is_replica":              {sql: "ALTER", followedBy: cloneSQL},
	"no_acknowledger":         {sql: "SET", followedBy: printedSQL},
	"no_clone_plugin":         {sql: "INSTALL SET", followedBy: cloneSQL},
	"not_acknowledging":       {sql: "SET", followedBy: printedSQL},
	"not_durable":             {sql: "SET", followedBy: printedSQL},
	"not_innodb":              {sql: "ALTER", followedBy: cloneSQL},
	"not_read_only":           {sql: "SET", followedBy: printedSQL},
	"not_replicating":         {sql: "ALTER RESET SET START STOP", followedBy: printedSQL},
	"not_reversible":          {sql: "ALTER", followedBy: cloneSQL},
	"offline_mode":            {sql: "SET", followedBy: printedSQL},
	"position_unsure":         {sql: "SET STOP", followedBy: accountsSQL},
	"privilege_checks":        {sql: "START STOP", followedBy: "TestAppliersUnderAnAccountAreNoClients"},
	"probe_failed":            {sql: "STOP", notRun: namesCause},
	"proxy_protocol":          {sql: "SET", followedBy: accountsSQL},
	"proxysql_unsafe":         {sql: "SET", followedBy: "TestRealProxySQL"},
	"read_only_no_admin":      {sql: "SET", notRun: "only MariaDB 12 has that value, and the tests have no such server"},
	"read_only_primary":       {sql: "SET START", followedBy: printedSQL},
	"replica_may_be_ahead":    {sql: "SET", followedBy: printedSQL},
	"replication_password":    {sql: "ALTER", followedBy: accountsSQL},
	"replication_user":        {sql: "ALTER CREATE GRANT SET", followedBy: accountsSQL},
	"semi_sync_off":           {sql: "SET", followedBy: printedSQL},
	"semi_sync_plugin":        {sql: "SET", notRun: "AcknowledgeRemedy has that statement only for a server with the plugin"},
	"starts_writable":         {sql: "RESET", followedBy: "TestMySQLPersistedWritable"},
	"state_not_kept":          {sql: "CREATE", notRun: namesPrivilege},
	"too_many_connections":    {sql: "ALTER GRANT", followedBy: accountsSQL},
	"unacknowledged":          {sql: "SET", followedBy: "TestRebuildOfTheOnlyReplica"},
	"unlike_primary":          {sql: "SET", followedBy: accountsSQL},
	"unlogged_rows":           {sql: "ALTER SET", followedBy: cloneSQL},
	"until":                   {sql: "START STOP", followedBy: printedSQL},
	"unused_channel":          {sql: "RESET", followedBy: "TestChangesByHandStay"},
	"writable_beside_primary": {sql: "SET", followedBy: printedSQL},
	"write_probe":             {sql: "CREATE GRANT SET", followedBy: accountsSQL},
}

var (
	statementWord = regexp.MustCompile(`\b(SET|START|STOP|RESET|CHANGE|INSTALL|ALTER|GRANT|FLUSH|DROP|CREATE|TRUNCATE)\b`)
	// No planner can try a command with the placeholder SERVER.
	plannedWord = regexp.MustCompile(`lockstepctl (flashback|rejoin|rebuild|switchover|failover)\b(?:[^ ]|$| [^S])`)
	// These delete a relay log, or keep a replica from connecting to a source without GTIDs.
	harmful = regexp.MustCompile(`CHANGE MASTER|MASTER_(USE_GTID|DELAY)|AUTO_POSITION|RESET (MASTER|BINARY)|gtid_mode ?= ?ON`)
)

func TestEveryRemedyIsReviewed(t *testing.T) {
	t.Parallel()
	codes, _ := listed(t)
	for code := range remedies {
		require.True(t, codes[code], "%s is not in the catalog", code)
	}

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
			require.Equal(t, row.deletes, strings.Join(harmful.FindAllString(text, -1), " "))
			require.Empty(t, words(plannedWord, text), "operations belong in the offers of the catalog")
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
