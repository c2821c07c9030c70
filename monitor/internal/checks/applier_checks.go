package checks

import (
	"fmt"

	"github.com/lockstep-ha/lockstep/internal/dialect/mysql"
	"github.com/lockstep-ha/lockstep/internal/util/sqlquote"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
)

// reportApplierChecks names the replicas that lack the PRIVILEGE_CHECKS_USER of all others, or would lose their own.
func (c *Settings) reportApplierChecks(s *snapshot.Snapshot, r *Report) {
	c.checks = c.checks.Observe(s.Servers)
	for i := range s.Servers {
		sv := &s.Servers[i]
		if !sv.Up() || len(sv.Replication) == 0 {
			continue
		}
		if sv.Apply.ChecksUnread {
			r.Notes = append(r.Notes, sv.Name+" applies under a PRIVILEGE_CHECKS_USER, which it loses at a change of roles or a rebuild: "+
				"grant the monitor's account SELECT ON "+mysql.ApplierTable)
		}
		own, known := c.checks[sv.Name]
		if usual := c.checks.Shared(sv.Name); known && own.User == "" && usual.User != "" {
			r.Notes = append(r.Notes, fmt.Sprintf("%s applies without the PRIVILEGE_CHECKS_USER of the other replicas, %s@%s: "+
				"create that account on %[1]s if it is missing, and set the option there",
				sv.Name, sqlquote.OneLine(usual.User), sqlquote.OneLine(usual.Host)))
		}
	}
}
