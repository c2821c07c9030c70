package checks

import (
	"fmt"
	"strings"

	"github.com/lockstep-ha/lockstep/internal/base/accounts"
	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/topology"
)

// This file reads the accounts of a server for loginHosts. The monitor can log in only to the account for its own host,
// so it compares the configured password with the hashes of the others.

// login is the configured replication account.
type login struct{ user, password string }

// accountsStatement selects the accounts of some users, and the anonymous accounts, with further columns.
func accountsStatement(users []string, columns string) string {
	names := []string{"''"}
	for _, user := range users {
		names = append(names, fmt.Sprintf("'%X'", user))
	}
	return "SELECT User, Host, " + columns + "@@global.skip_name_resolve+0 AS skips_names FROM mysql.user u " +
		"WHERE HEX(User) IN (" + strings.Join(names, ",") + ") ORDER BY Host"
}

// hashColumns are for accountsStatement. They give no hash for an account that has a second way to log in.
func hashColumns(flavor topology.Flavor) string {
	second := "EXISTS (SELECT 1 FROM mysql.global_priv p WHERE p.User=u.User AND p.Host=u.Host AND JSON_EXISTS(Priv,'$.auth_or'))"
	if flavor == topology.MySQL {
		second = "User_attributes LIKE '%additional_password%'"
	}
	return "plugin, IF(" + second + ", 'several', HEX(authentication_string)) AS hash, "
}

func parseHostPatterns(t *sqlrows.Table, s *topology.Server, users []string, configured login) map[string]accounts.HostPatterns {
	rows := map[string][]sqlrows.Row{}
	rules := accounts.HostPatterns{CIDR: accounts.UnderstandsCIDR(s)}
	for i := range t.Rows {
		row := t.Row(i)
		rows[row.String("User")] = append(rows[row.String("User")], row)
		rules.Resolves = row.String("skips_names") == "0"
	}
	out := map[string]accounts.HostPatterns{}
	for _, user := range users {
		hosts := rules
		hosts.Patterns = hostsOf(rows[user])
		if user == configured.user && len(hosts.Patterns) > 0 {
			hosts.Anonymous = hostsOf(rows[""])
			hosts.Patterns, hosts.OtherPassword = splitByPassword(rows[user], configured.password)
		}
		out[user] = hosts
	}
	return out
}

func hostsOf(rows []sqlrows.Row) (hosts []string) {
	for _, row := range rows {
		hosts = append(hosts, row.String("Host"))
	}
	return hosts
}

// splitByPassword separates the hosts of the accounts that have another password than the configured one. If all
// accounts have, the configuration is as likely to be wrong, and Logins reports that.
func splitByPassword(rows []sqlrows.Row, password string) (same, other []string) {
	if len(rows) == 1 {
		return hostsOf(rows), nil
	}
	for _, row := range rows {
		if hasPassword(row.String("plugin"), row.String("hash"), password) == topology.No {
			other = append(other, row.String("Host"))
		} else {
			same = append(same, row.String("Host"))
		}
	}
	if len(same) == 0 {
		return other, nil
	}
	return same, other
}
