package testdb

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"
)

// SemiSyncArgs are arguments to mariadbd, for [Options.ExtraArgs], of a server
// that can be either side of semi-synchronous replication and that never falls
// back to asynchronous replication. The primary side is off at the start, until
// [Cluster.EnableSemiSync] or someone else switches it on.
//
// The role is that of a server that comes back as a replica: after a crash it
// cuts off the end of its binary log that it had not committed, and that perhaps
// no replica has.
//
// The arguments are those of a version, or of [VersionEnv] where none is named. On
// MySQL a server that comes back keeps what its binary log has.
func SemiSyncArgs(version ...string) []string {
	if isMySQL(strings.Join(version, "")) {
		return []string{
			"--plugin-load-add=semisync_source.so", "--plugin-load-add=semisync_replica.so",
			"--rpl-semi-sync-replica-enabled=ON",
			"--rpl-semi-sync-source-enabled=OFF",
			"--rpl-semi-sync-source-timeout=4294967295", // ms, the maximum
			"--rpl-semi-sync-source-wait-point=AFTER_SYNC",
			"--rpl-semi-sync-source-wait-no-replica=ON",
			"--replica-net-timeout=8",
		}
	}
	return []string{
		"--rpl-semi-sync-slave-enabled=ON",
		"--rpl-semi-sync-master-enabled=OFF",
		"--rpl-semi-sync-master-timeout=18446744073709551615", // ms, the maximum
		"--rpl-semi-sync-master-wait-point=AFTER_SYNC",
		"--rpl-semi-sync-master-wait-no-slave=ON",
		"--slave-net-timeout=8",
		"--loose-init-rpl-role=SLAVE",
		"--innodb-flush-log-at-trx-commit=3", // else that recovery also removes confirmed commits
	}
}

// EnableSemiSync makes the replication semi-synchronous: it switches the primary
// side on at the first server, restarts the IO threads of the replicas, and waits
// until all of them acknowledge. The servers must have been started with
// [SemiSyncArgs], and the others must replicate from the first.
func (c *Cluster) EnableSemiSync(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	replicaSide, primarySide, stop := "rpl_semi_sync_slave_enabled", "rpl_semi_sync_master_enabled", []string{"STOP SLAVE IO_THREAD", "START SLAVE IO_THREAD"}
	if c.Primary().MySQL() {
		replicaSide, primarySide, stop = "rpl_semi_sync_replica_enabled", "rpl_semi_sync_source_enabled", []string{"STOP REPLICA IO_THREAD", "START REPLICA IO_THREAD"}
	}
	for _, s := range c.Replicas() {
		switch on, err := s.QueryString(ctx, "SELECT @@"+replicaSide); {
		case err != nil:
			return err
		case on != "1":
			return fmt.Errorf("server %s is no semi-synchronous replica: start it with SemiSyncArgs", s.Name())
		}
	}
	if err := c.Primary().Exec(ctx, "SET GLOBAL "+primarySide+" = ON"); err != nil {
		return err
	}
	newest, err := c.Primary().QueryString(ctx, "SELECT MAX(id) FROM information_schema.processlist")
	if err != nil {
		return err
	}
	var restarting errgroup.Group
	for _, s := range c.Replicas() {
		restarting.Go(func() error {
			if err := s.Exec(ctx, stop...); err != nil {
				return err
			}
			return s.WaitReplicating(ctx)
		})
	}
	if err := restarting.Wait(); err != nil {
		return err
	}
	return c.Primary().waitSemiSyncClients(ctx, len(c.Replicas()), newest)
}

// waitSemiSyncClients waits for replicas whose connections are newer than a connection ID. The status variable
// alone also counts the dump thread of a replica that has disconnected.
func (s *Server) waitSemiSyncClients(ctx context.Context, want int, after string) error {
	for {
		dumps, err := s.QueryString(ctx, "SELECT COUNT(*) FROM information_schema.processlist "+
			"WHERE command LIKE 'Binlog Dump%' AND id > ?", after)
		if err != nil {
			return err
		}
		name := "Rpl_semi_sync_master_clients"
		if s.MySQL() {
			name = "Rpl_semi_sync_source_clients"
		}
		clients, err := s.globalStatus(ctx, name)
		if err != nil {
			return err
		}
		if clients == strconv.Itoa(want) && dumps == clients {
			return nil
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("server %s has %s semi-synchronous replicas and %s new dump threads, not %d: %w",
				s.Name(), clients, dumps, want, ctx.Err())
		case <-time.After(10 * time.Millisecond):
		}
	}
}

// globalStatus returns one of the values of SHOW GLOBAL STATUS.
func (s *Server) globalStatus(ctx context.Context, name string) (string, error) {
	if s.MySQL() {
		return s.QueryString(ctx, "SELECT variable_value FROM performance_schema.global_status WHERE variable_name = ?", name)
	}
	return s.QueryString(ctx, "SELECT variable_value FROM information_schema.global_status WHERE variable_name = ?", name)
}
