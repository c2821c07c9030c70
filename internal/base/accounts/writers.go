package accounts

import (
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/internal/util/sqlquote"
)

// Writer is an account or role that can change the tables of a schema.
type Writer struct {
	// Account is 'user'@'host'.
	Account string
	// Administrator is true if it can create accounts and grant them its privileges.
	Administrator bool
}

// WritersQuery finds the writers of a schema in the grant tables, which unlike information_schema show roles too.
func WritersQuery(schema string) string {
	const writes = "'Y' IN (Insert_priv, Update_priv, Delete_priv, Create_priv, Drop_priv, Alter_priv)"
	const who = "SELECT CAST(User AS BINARY) AS user, CAST(Host AS BINARY) AS host, "
	return fmt.Sprintf("SELECT user, host, MAX(administrator) AS administrator FROM ("+
		who+"Create_user_priv='Y' AND Grant_priv='Y' AS administrator FROM mysql.user WHERE "+writes+
		" UNION ALL "+who+"0 FROM mysql.db WHERE %[1]s LIKE Db AND "+writes+
		" UNION ALL "+who+"0 FROM mysql.tables_priv WHERE Db=%[1]s AND CONCAT(Table_priv, Column_priv) REGEXP 'Insert|Update|Delete|Create|Drop|Alter'"+
		") AS writers GROUP BY user, host", sqlquote.OneLine(schema))
}

// ParseWriters reads the result of WritersQuery, without the accounts of one user.
func ParseWriters(t *sqlrows.Table, except string) (out []Writer) {
	for i := range t.Rows {
		if r := t.Row(i); r.String("user") != except {
			name := sqlquote.OneLine(r.String("user")) + "@" + sqlquote.OneLine(r.String("host"))
			out = append(out, Writer{name, r.String("administrator") == "1"})
		}
	}
	return out
}

// BypassQuery finds the accounts that read_only does not stop on MariaDB, where SUPER suffices before 10.11.
// It finds none on MySQL, where super_read_only stops them all.
const BypassQuery = "SELECT DISTINCT GRANTEE AS account FROM information_schema.USER_PRIVILEGES WHERE PRIVILEGE_TYPE IN ('READ_ONLY ADMIN','READ ONLY ADMIN')" +
	" OR PRIVILEGE_TYPE='SUPER' AND VERSION() REGEXP '^10[.]([0-9]|10)[.]'"

// ParseBypass reads the result of BypassQuery, without the accounts of some users.
func ParseBypass(t *sqlrows.Table, except ...string) (out []string) {
	for i := range t.Rows {
		name := t.Row(i).String("account")
		if !slices.ContainsFunc(except, func(user string) bool { return strings.HasPrefix(name, "'"+user+"'@") }) {
			out = append(out, name)
		}
	}
	return out
}
