package mysql

import (
	"slices"
	"strings"

	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/internal/util/sqlquote"
	"github.com/lockstep-ha/lockstep/topology"
)

// ApplierTable shows the topology.ApplierChecks of each channel, also with performance_schema=OFF.
const ApplierTable = "performance_schema.replication_applier_configuration"

// AccountSetting is the name by which may_differ accepts a channel that has lost its PRIVILEGE_CHECKS_USER.
const AccountSetting = "privilege_checks_user"

// ApplierChecksStatement names no column, because they were added one by one in 8.0.
const ApplierChecksStatement = "SELECT * FROM " + ApplierTable

// ApplierAccountStatement finds out, without a grant on ApplierTable, whether appliers run under an account. No client has these states.
const ApplierAccountStatement = "SELECT ID FROM information_schema.PROCESSLIST WHERE USER<>'" + systemUser + "' AND STATE REGEXP" +
	" 'relay log|from Coordinator|dependent transaction|preceding transaction|[Ww]orker|_DELAY seconds' AND INFO IS NULL LIMIT 1"

// ParseApplierChecks reads the answer to ApplierChecksStatement, by channel.
func ParseApplierChecks(t *sqlrows.Table) map[string]topology.ApplierChecks {
	if len(t.Rows) == 0 {
		return nil
	}
	channels := map[string]topology.ApplierChecks{}
	for i := range t.Rows {
		row := t.Row(i)
		c := topology.ApplierChecks{RowFormat: row.String("REQUIRE_ROW_FORMAT") == "YES"}
		if user, host, found := strings.CutLast(row.String("PRIVILEGE_CHECKS_USER"), "'@'"); found {
			c.User, c.Host = strings.TrimPrefix(user, "'"), strings.TrimSuffix(host, "'")
		}
		if check := row.String("REQUIRE_TABLE_PRIMARY_KEY_CHECK"); check != "STREAM" {
			c.PrimaryKey = check
		}
		channels[row.String("CHANNEL_NAME")] = c
	}
	return channels
}

// restrict returns the options that a change of source needs for the checks, and the statements that precede it.
// A channel is not listed before it has a host, so after an error or an interruption in between, the next attempt sets the checks again.
//
// The account is left out on a server that lacks it, as a primary does if the account was created on the replicas without logging.
// The server would refuse the channel otherwise, and commits may be waiting for that channel. An account that only lacks privileges
// stops the SQL thread with an error, and the channel still acknowledges.
func (d Dialect) restrict(c topology.ApplierChecks, name string) (options, before string) {
	if c.RowFormat && d.Version.AtLeast(8, 0, 19) {
		options += ", REQUIRE_ROW_FORMAT=1"
	}
	if slices.Contains([]string{"ON", "OFF"}, c.PrimaryKey) && d.Version.AtLeast(8, 0, 20) ||
		c.PrimaryKey == "GENERATE" && d.Version.AtLeast(8, 0, 32) {
		options += ", REQUIRE_TABLE_PRIMARY_KEY_CHECK=" + c.PrimaryKey
	}
	if c.User == "" || !d.Version.AtLeast(8, 0, 18) {
		return options, ""
	}
	exists := "EXISTS(SELECT 1 FROM mysql.user WHERE User=" + sqlquote.OneLine(c.User) + " AND Host=" + sqlquote.OneLine(c.Host) + ")"
	return options, "SET @lockstep_checks=IF(" + exists + "," + sqlquote.String(d.setAccount(c, name)) + ",'DO 0');" +
		"PREPARE lockstep_checks FROM @lockstep_checks;EXECUTE lockstep_checks;DEALLOCATE PREPARE lockstep_checks;"
}

func (d Dialect) setAccount(c topology.ApplierChecks, name string) string {
	return d.word("CHANGE REPLICATION SOURCE TO", "CHANGE MASTER TO", 8, 0, 23) + " PRIVILEGE_CHECKS_USER=" + c.Account() + channel(name)
}

// RestoreAccount gives a channel its PRIVILEGE_CHECKS_USER. It keeps the relay log, provided that the IO thread runs.
func (d Dialect) RestoreAccount(c topology.ApplierChecks, name string) string {
	thread := d.replica() + " SQL_THREAD" + channel(name)
	return "STOP " + thread + "; " + d.setAccount(c, name) + "; START " + thread
}
