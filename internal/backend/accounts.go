package backend

import (
	"net"
	"slices"
	"strings"

	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/locks"
	"github.com/lockstep-ha/lockstep/topology"
)

// account is a row of a server's grant tables.
type account struct {
	user, host string
	// capable is false only if the account is known to lack the privileges that any monitor needs.
	capable bool
}

// Every monitor reads the replication status, which takes a global privilege. The queries also count roles and
// proxied accounts as capable wherever they could supply one.
const (
	// The bits are PROCESS, SUPER, REPLICATION SLAVE, BINLOG MONITOR, and the administrative privileges of 10.5 and later.
	mariaDBAccounts = "WITH a AS (SELECT User, Host, JSON_VALUE(Priv,'$.is_role') IS NOT NULL AS is_role," +
		" (CAST(COALESCE(JSON_VALUE(Priv,'$.access'),0) AS UNSIGNED)&(1<<8|1<<15|1<<19|1<<20|~0<<30))<>0 AS own FROM mysql.global_priv)" +
		" SELECT User, Host, own OR EXISTS(SELECT 1 FROM a r WHERE r.own AND r.User='PUBLIC')" +
		" OR (EXISTS(SELECT 1 FROM mysql.roles_mapping m WHERE m.User IN (a.User,'PUBLIC')) AND EXISTS(SELECT 1 FROM a r WHERE r.own AND r.is_role))" +
		" OR EXISTS(SELECT 1 FROM mysql.proxies_priv p WHERE p.User=a.User) AS capable FROM a"
	mySQLAccounts = "WITH a AS (SELECT User, Host, plugin, 'Y' IN (Process_priv,Super_priv,Repl_slave_priv,Repl_client_priv) AS own FROM mysql.user)" +
		" SELECT User, Host, own OR @@mandatory_roles<>'' OR @@check_proxy_users" +
		" OR (EXISTS(SELECT 1 FROM mysql.role_edges e WHERE e.TO_USER=a.User)" +
		" AND EXISTS(SELECT 1 FROM mysql.role_edges e JOIN a r ON r.User=e.FROM_USER WHERE r.own))" +
		" OR plugin NOT IN ('caching_sha2_password','sha256_password','mysql_native_password','auth_socket') AS capable FROM a"
)

func accountsQuery(flavor topology.Flavor) string {
	if flavor == topology.MySQL {
		return mySQLAccounts
	}
	return mariaDBAccounts
}

func parseAccounts(t *sqlrows.Table) []account {
	out := make([]account, len(t.Rows))
	for i := range t.Rows {
		r := t.Row(i)
		out[i] = account{r.String("User"), r.String("Host"), r.String("capable") != "0"}
	}
	return out
}

// standing is what the grant tables say about a session. The zero value means that it may be a monitor.
type standing struct {
	// anonymous is the host of the anonymous account through which it logged in under another account's name.
	anonymous string
	// incapable is set if it cannot be a monitor.
	incapable bool
}

// standingOf finds the accounts that a session may have logged in with. The process list shows only the name that
// the client gave. A name without any account may be that of a monitor whose account has just been dropped or renamed.
func standingOf(session locks.Holder, accounts []account) standing {
	host, overTCP := session.Host, false
	if i := strings.LastIndexByte(host, ':'); i >= 0 {
		host, overTCP = host[:i], true
	}
	var named, anonymous []account
	for _, a := range accounts {
		switch a.user {
		case "":
			anonymous = append(anonymous, a)
		case session.User:
			named = append(named, a)
		}
	}
	if len(named) == 0 {
		return standing{}
	}
	// The server takes the account with the most exact host. A host that is shown by name also matches by its address.
	exact := func(a account) bool { return strings.EqualFold(a.host, host) }
	mayBeExact := func(a account) bool {
		return exact(a) || (overTCP && (strings.Contains(a.host, "/") || (net.ParseIP(a.host) != nil && net.ParseIP(host) == nil)))
	}
	if i := slices.IndexFunc(anonymous, exact); i >= 0 && !slices.ContainsFunc(named, mayBeExact) {
		if anonymous[i].capable {
			return standing{}
		}
		return standing{anonymous: anonymous[i].host, incapable: true}
	}
	return standing{incapable: !slices.ContainsFunc(append(named, anonymous...), func(a account) bool { return a.capable })}
}
