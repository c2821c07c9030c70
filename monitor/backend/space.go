package backend

import (
	"context"
	"errors"
	"fmt"

	"github.com/lockstep-ha/lockstep/internal/base/processlist"
	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
	"github.com/lockstep-ha/lockstep/topology/mariadb"
)

// errNoSpace is that of a replica whose relay log has no space. It shows its replication to nobody
// until there is some: who asks waits for that, with all locks, and cannot be killed.
var errNoSpace = errors.New("its disk is full: it waits for space for its relay log")

// diskSpace tells whether a MariaDB server waits for space on a disk, and whether it does so for its relay log.
type diskSpace struct{ waits, relay bool }

// spaceGuard fails while a thread waits for space, which keeps the rest of a batch from running.
const spaceGuard = "SELECT IF(ID,(SELECT 1 UNION SELECT 2),0) AS waits FROM information_schema.PROCESSLIST WHERE STATE='" +
	mariadb.WaitsForSpace + "';"

// queryWithStatus sends SQL that ends in a lockStatement, and adds the server's status unless the relay log has no space.
// A follower leaves that question to the holder of the server lock, for as long as that sends its heartbeat. If the relay
// log fills up meanwhile, one probe hangs, and the next session asks first.
func (p *prober) queryWithStatus(ctx context.Context, sql string) (tables []sqlrows.Table, err error) {
	s := p.sess
	if s.flavor != topology.MariaDB || p.heartbeat.believed {
		s.space = diskSpace{}
		return s.Query(ctx, s.withStatus(sql))
	}
	if !s.space.waits {
		if tables, err = s.Query(ctx, spaceGuard+s.withStatus(sql)); len(tables) > 0 {
			return tables[1:], err
		}
		if Code(err) != mariadb.ErrSeveralRows && !processlist.NoSpace(err) {
			return nil, err
		}
	}
	if s.space, err = p.readSpace(ctx); err != nil {
		return nil, err
	}
	if !s.space.relay {
		sql = s.withStatus(sql)
	}
	return s.Query(ctx, sql)
}

func (p *prober) readSpace(ctx context.Context) (space diskSpace, err error) {
	t, err := p.processes(ctx, mariadb.Waiting)
	for i := range t.Rows {
		if r := t.Row(i); r.String("STATE")+r.String("State") == mariadb.WaitsForSpace {
			space = diskSpace{waits: true, relay: space.relay || r.String("COMMAND")+r.String("Command") == "Slave_IO"}
		}
	}
	return space, err
}

// commitsOnFullDisk finds a MySQL session that has logged "Disk is full" during its current commit; its state does not show
// that wait. information_schema.PROCESSLIST would need space for a temporary table.
const commitsOnFullDisk = "SELECT p.ID FROM performance_schema.error_log e STRAIGHT_JOIN performance_schema.processlist p" +
	" ON p.ID=e.THREAD_ID WHERE e.ERROR_CODE='MY-000035' AND p.STATE='waiting for handler commit' AND e.LOGGED>NOW(6)-INTERVAL p.TIME+1 SECOND LIMIT 1"

// commitAwaitsSpace asks a MySQL server only if a commit has lasted since the previous probe. It is false if the
// error log cannot be read, as without the privilege or before 8.0.22.
func (p *prober) commitAwaitsSpace(ctx context.Context, committing gtid.Set) (bool, error) {
	if last, _ := p.snapshot(); last.Committing.IsEmpty() || !committing.Contains(last.Committing) {
		return false, nil
	}
	tables, err := p.sess.Query(ctx, commitsOnFullDisk)
	if err != nil && Code(err) == 0 {
		return false, fmt.Errorf("read error log: %w", err)
	}
	return err == nil && len(tables) > 0 && len(tables[0].Rows) > 0, nil
}
