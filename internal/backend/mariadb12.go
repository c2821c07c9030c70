package backend

import (
	"context"
	"fmt"
	"strings"

	"github.com/lockstep-ha/lockstep/topology"
)

// readBinlogEngine asks once a session, because the setting changes only at a restart.
func (s *session) readBinlogEngine(ctx context.Context) error {
	if !s.version.AtLeast(12, 3, 0) {
		return nil
	}
	tables, err := s.Query(ctx, "SHOW GLOBAL VARIABLES LIKE 'binlog_storage_engine'")
	if err != nil {
		return fmt.Errorf("start session: %w", err)
	}
	s.binlogInInnoDB = len(tables) > 0 && strings.EqualFold(tables[0].Row(0).String("Value"), "innodb")
	return nil
}

// mariadb12Faults reports the settings of MariaDB 12 under which operations do not work.
func (p *prober) mariadb12Faults(server topology.Server) (out []topology.Fault) {
	if !p.f.cfg.Operates {
		return nil
	}
	if p.sess.binlogInInnoDB {
		out = append(out, topology.Fault{
			Code:   "binlog_storage_engine",
			Text:   p.srv.Name + " stores its binary log in InnoDB, without semi-sync or the file positions that failover relies on",
			Remedy: "remove binlog_storage_engine from its my.cnf and restart it",
		})
	}
	if strings.EqualFold(server.ReadOnlyText, "NO_LOCK_NO_ADMIN") {
		out = append(out, topology.Fault{
			Code:   "read_only_no_admin",
			Text:   p.srv.Name + " has read_only=NO_LOCK_NO_ADMIN, so the monitor cannot write its state table there",
			Remedy: "SET GLOBAL read_only=ON on " + p.srv.Name + ", and change its my.cnf to match",
		})
	}
	return out
}
