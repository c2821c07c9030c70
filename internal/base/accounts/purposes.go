package accounts

import (
	"slices"
	"strings"

	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/topology"
)

// Purpose is what the privileges of a user name say about its connections. The process list shows only the name, so
// all accounts of that name count, each with every role that it may activate.
type Purpose uint8

const (
	// Reader means that no account of the name can insert, update or delete rows, or that the name has no account.
	Reader Purpose = iota
	// Application means that all of them can, and that none has an administrator's privilege.
	Application
	// Administrator means that one can, and that one has RELOAD, PROCESS, SUPER or READ_ONLY ADMIN.
	Administrator
	// Mixed means that only some of them can.
	Mixed
)

// PurposeTables are the tables of PurposesQuery that the account of an earlier release may be unable to read on MySQL.
const PurposeTables = "mysql.db and mysql.tables_priv"

// PurposesQuery reads the grant tables, which unlike information_schema show roles, and fail instead of hiding rows.
// Its three results are the privileges, the granted roles, and the roles that everybody has.
func PurposesQuery(f topology.Flavor) string {
	const (
		who    = "SELECT CAST(User AS BINARY) AS user, CAST(Host AS BINARY) AS host, "
		writes = "'Y' IN (Insert_priv, Update_priv, Delete_priv)"
		below  = " UNION " + who + "0, 1, 0 FROM mysql.db WHERE " + writes +
			" UNION " + who + "0, 1, 0 FROM mysql.tables_priv WHERE CONCAT(Table_priv, Column_priv) REGEXP 'Insert|Update|Delete'"
	)
	if f == topology.MySQL {
		const bounded = "SELECT /*+ MAX_EXECUTION_TIME(1000) */"
		return strings.Replace(who, "SELECT", bounded, 1) + "1 AS logs_in, " + writes + " AS writes," +
			" 'Y' IN (Reload_priv, Process_priv, Super_priv) AS administers FROM mysql.user" + below +
			";" + bounded + " TO_USER AS user, TO_HOST AS host, FROM_USER AS role, FROM_HOST AS role_host FROM mysql.role_edges" +
			";SELECT @@global.mandatory_roles AS roles"
	}
	// The bits are INSERT, UPDATE and DELETE, and then RELOAD, PROCESS, SUPER and READ_ONLY ADMIN.
	const bounded, access = "SET STATEMENT max_statement_time=1 FOR ", "JSON_VALUE(Priv,'$.access')"
	return bounded + who + "Host<>'' AS logs_in, " + access + "&(2|4|8)>0 AS writes, " +
		access + "&(1<<6|1<<8|1<<15|1<<33)>0 AS administers FROM mysql.global_priv" + below +
		";" + bounded + "SELECT User AS user, Host AS host, Role AS role, '' AS role_host FROM mysql.roles_mapping" +
		";SELECT 'PUBLIC' AS roles"
}

// grantee is an account or a role.
type grantee struct{ user, host string }

type rights struct{ writes, administers bool }

func (r rights) with(other rights) rights {
	return rights{r.writes || other.writes, r.administers || other.administers}
}

// ParsePurposes reads the answer to PurposesQuery. The map is nil if the answer is incomplete.
func ParsePurposes(tables []sqlrows.Table) map[string]Purpose {
	if len(tables) != 3 {
		return nil
	}
	held, logins := map[grantee]rights{}, map[string][]grantee{}
	for i := range tables[0].Rows {
		row := tables[0].Row(i)
		g := grantee{row.String("user"), row.String("host")}
		held[g] = held[g].with(rights{row.String("writes") == "1", row.String("administers") == "1"})
		if row.String("logs_in") == "1" {
			logins[g.user] = append(logins[g.user], g)
		}
	}
	inherit(held, &tables[1])

	// What everybody may write says nothing about an account: MariaDB lets PUBLIC write the schema test.
	common := strings.FieldsFunc(tables[2].Row(0).String("roles"), func(r rune) bool { return strings.ContainsRune(",@`'\" ", r) })
	var everybody rights
	for g, r := range held {
		everybody.administers = everybody.administers || r.administers && slices.Contains(common, g.user)
	}

	purposes := map[string]Purpose{}
	for user, accounts := range logins {
		some, all := everybody, true
		for _, g := range accounts {
			some, all = some.with(held[g]), all && held[g].writes
		}
		switch {
		case !some.writes:
		case some.administers:
			purposes[user] = Administrator
		case all:
			purposes[user] = Application
		default:
			purposes[user] = Mixed
		}
	}
	return purposes
}

// inherit gives each grantee the rights of its roles, and of their roles.
func inherit(held map[grantee]rights, granted *sqlrows.Table) {
	for changed := true; changed; {
		changed = false
		for i := range granted.Rows {
			row := granted.Row(i)
			g, role := grantee{row.String("user"), row.String("host")}, grantee{row.String("role"), row.String("role_host")}
			if more := held[g].with(held[role]); more != held[g] {
				held[g], changed = more, true
			}
		}
	}
}
