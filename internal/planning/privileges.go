package planning

import (
	"slices"
	"strings"

	"github.com/lockstep-ha/lockstep/internal/base/accounts"
	"github.com/lockstep-ha/lockstep/internal/dialect"
	"github.com/lockstep-ha/lockstep/internal/dialect/mariadb"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// A flashback or rebuild cannot be rolled back, so its plan is refused unless the monitor has the privileges for all steps.

// privileges are what the monitor's account needs on one server.
type privileges struct {
	// SUPER may stand in for those of admin, but not for those of exact.
	admin, exact []dialect.Grant
}

// granted refuses unless the result of SHOW GRANTS on s has the privileges. Without a result it refuses nothing.
func (k *checks) granted(s topology.Server, shown [][]*string, need privileges) {
	if len(shown) == 0 {
		return
	}
	var lacking []dialect.Grant
	for _, g := range append(dialect.Of(s).Lacking(shown, need.admin), accounts.Lacking(shown, need.exact)...) {
		if g.For = ""; !slices.Contains(lacking, g) {
			lacking = append(lacking, g)
		}
	}
	if len(lacking) > 0 {
		grant := strings.Join(mariadb.Statements(lacking, mariadb.Account(shown, "the monitor's account")), "; ")
		k.refuse("cannot_operate", accounts.Unlogged(grant, &s),
			"the monitor's account on %s lacks %s", s.Name, accounts.GrantNames(lacking))
	}
}

// toSetHistory is what s needs beyond OperateGrants to be given a part of the primary's history.
func toSetHistory(s, primary topology.Server) []dialect.Grant {
	if !slices.ContainsFunc(primary.BinlogState.Set().Sources(), func(id gtid.TSID) bool { return id.Tag != "" }) {
		return nil
	}
	return accounts.TagGrants(dialect.Of(s))
}

// toCompare is what s needs to read the rows of some tables.
func toCompare(s topology.Server, tables []string) (grants []dialect.Grant) {
	for _, g := range accounts.CompareGrants(dialect.Of(s)) {
		for _, scope := range tables {
			if schema, _, _ := strings.Cut(scope, "`.`"); g.Privilege != "SELECT" { // LOCK TABLES cannot be granted on a table
				scope = schema + "`.*"
			}
			grants = append(grants, dialect.Grant{Privilege: g.Privilege + " ON " + scope})
		}
	}
	return grants
}

// checkPrivileges covers the steps that are left. tables are those that are known to have rows to undo.
func (x *flashbackPlanner) checkPrivileges(k *checks, t, primary topology.Server, tables []string) {
	d := dialect.Of(t)
	need := privileges{d.OperateGrants(!x.p.LeaveEvents), toCompare(t, tables)}
	if x.f.Begun.Stage != StageComparing {
		need.admin, need.exact = append(need.admin, accounts.ReplayGrants(d)...), append(need.exact, toSetHistory(t, primary)...)
	}
	k.granted(t, x.f.Grants[t.Name], need)
	k.granted(primary, x.f.Grants[primary.Name], privileges{exact: toCompare(primary, tables)})
}

// checkPrivileges covers the monitor's own statements; the copy tries its account before it deletes anything.
// A copy brings the donor's accounts, so the steps after it run with the privileges that the monitor has there.
func (x *rebuildPlanner) checkPrivileges(donor string, resumed bool) {
	var both, target []dialect.Grant
	switch {
	case x.method != operation.ByClone:
		both = toSetHistory(x.primary, x.primary) // a command might not copy the accounts
	case x.login == nil && !resumed:
		both = []dialect.Grant{
			{Privilege: "SELECT ON performance_schema.clone_status"}, {Privilege: "SELECT ON performance_schema.clone_progress"},
		}
		target = []dialect.Grant{{Privilege: "CLONE_ADMIN"}}
	}
	need := privileges{exact: append(target, both...)}
	if resumed || x.f.Stuck {
		need.admin = dialect.Of(x.t).OperateGrants(!x.p.LeaveEvents)
	}
	x.k.granted(x.t, x.f.Grants[x.t.Name], need)
	if d, known := x.c.server(donor); known && !resumed {
		if x.f.Unasked[donor] {
			x.k.doubt("not_checked", "repeat the command", "the monitor's privileges on %s could not be read", donor)
		}
		x.k.granted(d, x.f.Grants[donor], privileges{dialect.Of(d).OperateGrants(!x.p.LeaveEvents), both})
	}
}
