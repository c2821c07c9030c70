package mariadb

import (
	"regexp"
	"slices"
	"strings"

	"github.com/lockstep-ha/lockstep/internal/util/sqlquote"
	"github.com/lockstep-ha/lockstep/topology"
)

// Process is the privilege to see the connections of other accounts.
const Process = "PROCESS"

// SeePrivileges is the privilege to see those of other accounts.
const SeePrivileges = "SELECT ON mysql.*"

// LimitedAccounts lists the accounts of a name, and the anonymous ones, that are for certain hosts. Where
// there is none, a login that is refused from one host is refused from all. It fails without SeePrivileges.
func LimitedAccounts(user string) string {
	return "SELECT User, Host FROM mysql.global_priv WHERE User IN (''," + sqlquote.String(user) + ") AND Host NOT IN ('','%')"
}

// Grant is one privilege and what it is needed for.
type Grant struct {
	// Privilege is a global one, or names the schema that it is for, as SeePrivileges does.
	Privilege string
	For       string
}

// Statements are the GRANT statements that give an account, as SQL writes it, some
// privileges.
func Statements(grants []Grant, account string) []string {
	var scopes []string
	names := map[string][]string{}
	for _, g := range grants {
		name, scope, ok := strings.Cut(g.Privilege, " ON ")
		if !ok {
			scope = "*.*"
		}
		if !slices.Contains(scopes, scope) {
			scopes = append(scopes, scope)
		}
		if !slices.Contains(names[scope], name) {
			names[scope] = append(names[scope], name)
		}
	}
	out := make([]string, len(scopes))
	for i, scope := range scopes {
		out[i] = "GRANT " + strings.Join(names[scope], ", ") + " ON " + scope + " TO " + account
	}
	return out
}

// Grants lists the privileges that a monitor needs, by version: SHOW ALL SLAVES
// STATUS is under SLAVE MONITOR from 10.5.9 on (REPLICA MONITOR is its synonym).
func Grants(v topology.Version) []Grant {
	replication := Grant{"SLAVE MONITOR", "SHOW ALL SLAVES STATUS: who replicates from whom"}
	if !v.AtLeast(10, 5, 9) {
		replication.Privilege = "REPLICATION SLAVE ADMIN"
	}
	return []Grant{
		replication,
		{Process, "the process list: who holds a lock"},
	}
}

// OperateGrants lists the privileges that a monitor needs beyond Grants in order
// to move the primary. Those of EventGrants are among them if events are moved.
func OperateGrants(v topology.Version, events bool) []Grant {
	out := []Grant{
		{"REPLICATION SLAVE ADMIN", "STOP, START and RESET SLAVE, CHANGE MASTER"},
		{"READ_ONLY ADMIN", "SET GLOBAL read_only"},
		{"REPLICATION MASTER ADMIN", "the primary side of semi-synchronous replication; the history of a rebuilt server"},
		{"CONNECTION ADMIN", "KILL connections of accounts that may write to a read-only server"},
		{"BINLOG MONITOR", "SHOW BINARY LOGS: what a replica can still fetch"},
		{"RELOAD", "RESET SLAVE, RESET MASTER"},
		{SeePrivileges, "which accounts may write to a read-only server: a switchover ends their connections"},
	}
	if events {
		for _, g := range EventGrants(v) {
			if !slices.ContainsFunc(out, func(h Grant) bool { return h.Privilege == g.Privilege }) {
				out = append(out, g)
			}
		}
	}
	return out
}

// Lacking returns those of the privileges that the result of SHOW GRANTS does not
// hold. SUPER stands in for most of them before 11.0, and for READ_ONLY ADMIN
// before 10.11.
func Lacking(v topology.Version, grants [][]*string, needed []Grant) []Grant {
	super := HasPrivilege(grants, "SUPER")
	var out []Grant
	for _, g := range needed {
		switch {
		case HasPrivilege(grants, g.Privilege):
		case !super || g.Privilege == "RELOAD" || g.Privilege == "EVENT" || g.Privilege == SeePrivileges || v.AtLeast(11, 0, 0):
			out = append(out, g)
		case g.Privilege == "READ_ONLY ADMIN" && v.AtLeast(10, 11, 0):
			out = append(out, g)
		}
	}
	return out
}

var accountOf = regexp.MustCompile("^GRANT .* TO (`[^`]*`@`[^`]*`)")

// Account is the account, as SQL writes it, whose grants the result of SHOW GRANTS shows;
// user where it does not say.
func Account(grants [][]*string, user string) string {
	for _, r := range grants {
		if len(r) > 0 && r[0] != nil {
			if m := accountOf.FindStringSubmatch(*r[0]); m != nil {
				return m[1]
			}
		}
	}
	return user
}

// HasPrivilege reports whether the result of SHOW GRANTS holds a privilege, for all schemas
// or for the one that it names.
func HasPrivilege(grants [][]*string, privilege string) bool {
	privilege, scope, _ := strings.Cut(privilege, " ON ")
	schema := strings.ToUpper(" ON `" + strings.TrimSuffix(scope, ".*") + "`.* TO ")
	for _, r := range grants {
		if len(r) == 0 || r[0] == nil {
			continue
		}
		list, ok := strings.CutPrefix(strings.ToUpper(*r[0]), "GRANT ")
		if !ok {
			continue
		}
		global, _, ok := strings.Cut(list, " ON *.* TO ")
		if !ok {
			global, _, ok = strings.Cut(list, schema)
		}
		if list = global; !ok {
			continue
		}
		for p := range strings.SplitSeq(list, ",") {
			if p = strings.TrimSpace(p); p == privilege || p == "ALL PRIVILEGES" {
				return true
			}
		}
	}
	return false
}
