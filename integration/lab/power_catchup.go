package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/serversql"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
)

// cutPowerInCatchUp kills the primary, and everything else when the successor has applied a part of its backlog.
// The successor loses all that it has logged without syncing.
func (c *preparedCluster) cutPowerInCatchUp(ctx context.Context, servers []*testdb.Server, r *powerRound) (discarded int64, err error) {
	primary, replicas := servers[0], servers[1:]
	// The first table holds the appliers back until the failover has begun, and the second keeps them from finishing.
	first, second := powerTable(r.seed, 0), fmt.Sprintf("%s.seed%d_end", testdb.AppDatabase, r.seed)
	if err := primary.Exec(ctx, "CREATE TABLE "+second+" (id INT PRIMARY KEY)"); err != nil {
		return 0, err
	}
	created, err := primary.GTID(ctx)
	if err != nil {
		return 0, err
	}
	var resume []func() error
	for _, s := range replicas {
		if err := s.WaitGTID(ctx, created); err != nil {
			return 0, err
		}
		release, err := holdBack(ctx, s, lockedLag, second)
		if err != nil {
			return 0, err
		}
		defer release()
		conn, err := s.Root().Connx(ctx)
		if err != nil {
			return 0, err
		}
		defer func() { _ = conn.Close() }() // the server is gone by then
		if _, err := conn.ExecContext(ctx, "LOCK TABLES "+first+" READ"); err != nil {
			return 0, err
		}
		resume = append(resume, func() error {
			_, err := conn.ExecContext(ctx, "UNLOCK TABLES")
			return err
		})
	}
	if err := c.writers[first].WaitAcked(ctx, catchUpRows); err != nil {
		return 0, err
	}
	if err := errors.Join(primary.Exec(ctx, "INSERT INTO "+second+" VALUES (1)"), primary.Kill()); err != nil {
		return 0, err
	}
	end, err := relaxedLog(ctx, replicas)
	for _, unlock := range resume {
		err = errors.Join(err, unlock())
	}
	pause(ctx, r.plan.unsynced)
	if err := errors.Join(err, c.killAll(replicas)); err != nil {
		return 0, err
	}
	return end.discardRest()
}

// catchUpRows are enough for a backlog for which a failover relaxes sync_binlog.
const catchUpRows = 300

// relaxedLog waits until a failover has relaxed a replica, and returns where its binary log is synced.
// MySQL is not relaxed, so the result is then empty.
func relaxedLog(ctx context.Context, replicas []*testdb.Server) (end logEnd, err error) {
	if replicas[0].MySQL() {
		pause(ctx, time.Second)
		return end, nil
	}
	err = eventually(ctx, patience, func() error {
		for _, s := range replicas {
			base, err := s.QueryString(ctx, "SELECT IF(@@sync_binlog = "+serversql.RelaxedSyncBinlog+", @@log_bin_basename, '')")
			if err != nil {
				return err
			}
			if base != "" {
				end, err = endOfLog(base)
				return err
			}
		}
		return errors.New("no replica has been relaxed")
	})
	return end, err
}
