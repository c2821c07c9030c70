package prepare

import (
	"context"
	"slices"
	"strings"
)

func (s *session) readLockInfo(ctx context.Context) error {
	if s.facts.mySQL() {
		return nil
	}
	found, err := s.Column(ctx, "SELECT 1 FROM information_schema.PLUGINS"+
		" WHERE PLUGIN_NAME='METADATA_LOCK_INFO' AND PLUGIN_STATUS='ACTIVE'")
	s.facts.LacksLockInfo = len(found) == 0
	return err
}

// offerLockInfo leaves the installation to the operator, because the plugin shows every account what it could not see before.
func (p *planner) offerLockInfo() {
	var names []string
	for _, s := range p.members {
		if s.LacksLockInfo {
			names = append(names, s.Name)
		}
	}
	if slices.Sort(names); len(names) > 0 {
		p.note("A switchover can interrupt a schema migration, because MariaDB does not show who holds GET_LOCK() or LOCK TABLES. "+
			"To let it wait for such jobs, up to switchover_timeout, run on %s: INSTALL SONAME 'metadata_lock_info'. "+
			"Every account can then see all lock names, and so read or disturb the report that secondary monitors display.",
			strings.Join(names, ", "))
	}
}
