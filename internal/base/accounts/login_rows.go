package accounts

import (
	"fmt"
	"strings"

	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/topology"
)

// In both queries, "second" is another way to log in, and "inherits" says that a role or a proxied account may add privileges.
const (
	selectUsers = "SELECT User, Host, @@global.skip_name_resolve+0 AS skips_names"
	// MariaDB's mysql.user is a view that lacks some of this, and fails without its definer. Bit 19 is REPLICATION SLAVE.
	mariaDBUsers = selectUsers + ", JSON_VALUE(Priv,'$.plugin') AS plugin, HEX(JSON_VALUE(Priv,'$.authentication_string')) AS hash," +
		" JSON_EXISTS(Priv,'$.auth_or') AS second, JSON_VALUE(Priv,'$.account_locked') IN ('1','true') AS locked," +
		" COALESCE(CAST(JSON_VALUE(Priv,'$.access') AS UNSIGNED),0)&1<<19=0 AS unprivileged," +
		" JSON_VALUE(Priv,'$.default_role')<>'' OR EXISTS(SELECT 1 FROM mysql.global_priv WHERE User='PUBLIC') AS inherits," +
		" JSON_VALUE(Priv,'$.ssl_type')>0 AS tls, JSON_VALUE(Priv,'$.ssl_type')>1 AS certificate," +
		" JSON_VALUE(Priv,'$.max_user_connections')<>0 OR JSON_VALUE(Priv,'$.max_connections')<>0 AS limited," +
		" JSON_VALUE(Priv,'$.password_last_changed')=0 OR UNIX_TIMESTAMP()-COALESCE(JSON_VALUE(Priv,'$.password_last_changed'),0)>=" +
		"86400*NULLIF(COALESCE(NULLIF(JSON_VALUE(Priv,'$.password_lifetime'),-1),@@default_password_lifetime),0) AS expired" +
		" FROM mysql.global_priv WHERE JSON_VALUE(Priv,'$.is_role') IS NULL AND"
	mySQLUsers = selectUsers + ", plugin, HEX(authentication_string) AS hash, User_attributes LIKE '%additional_password%' AS second," +
		" account_locked='Y' AS locked, Repl_slave_priv='N' AS unprivileged," +
		" @@mandatory_roles<>'' OR @@check_proxy_users OR User IN (SELECT TO_USER FROM mysql.role_edges) AS inherits," +
		" ssl_type<>'' AS tls, ssl_type NOT IN ('','ANY') AS certificate, max_user_connections<>0 OR max_connections<>0 AS limited," +
		" password_expired='Y' OR TIMESTAMPDIFF(DAY,password_last_changed,NOW())>=" +
		"NULLIF(COALESCE(password_lifetime,@@default_password_lifetime),0) AS expired FROM mysql.user WHERE"
)

// UserQueries select the accounts of some users, and the anonymous ones. hostsOnly is for a reader to whom full is denied.
func UserQueries(flavor topology.Flavor, users ...string) (full, hostsOnly string) {
	names := []string{"''"}
	for _, user := range users {
		names = append(names, fmt.Sprintf("'%X'", user))
	}
	full = mariaDBUsers
	if flavor == topology.MySQL {
		full = mySQLUsers
	}
	which := " HEX(User) IN (" + strings.Join(names, ",") + ") ORDER BY Host"
	return full + which, selectUsers + " FROM mysql.user WHERE" + which
}

// Matcher is passwordhash.Match.
type Matcher func(plugin, hexHash, password string) topology.Tri

// ParseUser reads one user from a server's answer to one of UserQueries.
func ParseUser(t *sqlrows.Table, s *topology.Server, name, password string, match Matcher) User {
	u := User{Name: name, Flaws: map[string]Flaw{}}
	u.CIDR, u.Resolves = s.Flavor == topology.MySQL && s.Version.AtLeast(8, 0, 23), t.Row(0).String("skips_names") != "1"
	for i := range t.Rows {
		switch row := t.Row(i); row.String("User") {
		case name:
			u.Hosts = append(u.Hosts, row.String("Host"))
			u.Flaws[row.String("Host")] = parseFlaws(row, password, match)
		case "":
			u.Anonymous = append(u.Anonymous, row.String("Host"))
		}
	}
	return u
}

var flawColumns = map[string]Flaw{
	"locked": Locked, "unprivileged": NoPrivilege, "tls": NeedsTLS, "certificate": NeedsCertificate,
	"limited": ConnectionLimit, "expired": Expired,
}

func parseFlaws(row sqlrows.Row, password string, match Matcher) (flaws Flaw) {
	for column, flaw := range flawColumns {
		if row.String(column) == "1" {
			flaws |= flaw
		}
	}
	switch same := match(row.String("plugin"), row.String("hash"), password); {
	case same == topology.No && row.String("second") != "1":
		flaws |= OtherPassword
	case same != topology.Yes:
		flaws |= UnknownPassword
	}
	if flaws&NoPrivilege != 0 && (row.String("inherits") == "1" || flaws&UnknownPassword != 0) { // a plugin may map it to another account
		return flaws&^NoPrivilege | UnknownPrivilege
	}
	return flaws
}
