package bench

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/binaries"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
)

// dataSet is the schema big.
type dataSet struct {
	name         string
	tables, rows int
}

var dataSets = []dataSet{{"200tables", 200, 20}, {"2000tables", 2000, 20}, {"50MB", 4, 62_500}, {"500MB", 4, 625_000}}

// BenchmarkRebuild compares lockstepctl rebuild with mariadb-dump | mariadb, or with a bare CLONE INSTANCE on MySQL.
func BenchmarkRebuild(b *testing.B) {
	eachDataSet(b, func(b *testing.B, data dataSet) {
		c := data.servedWithDonor(b, 3)
		donor, target := c.Servers[1], c.Servers[2]
		supervise(b, target)
		own := measure(b, func() { // the benchmark's own idle session needs --force
			c.ctl(b, c.asAdmin("rebuild", target.Name(), "--from", donor.Name(), "--yes", "--force")...)
		})
		data.requireCopied(b, donor, target)
		b.ReportMetric(peakMB(b, c.daemon.Process.Pid), "daemon-MB")
		own.compare(b, data.copyByHand(b, donor))
	})
}

// BenchmarkSeed compares prepare, which creates a pair from a server with data and an empty one, with the same tools.
func BenchmarkSeed(b *testing.B) {
	eachDataSet(b, func(b *testing.B, data dataSet) {
		c := unconnected(b, 2)
		c.Primary().MustExec(b, "SET GLOBAL read_only = 0")
		fill(b, c.Primary(), data.tables, data.rows)
		own := measure(b, func() { c.prepare(b) })
		data.requireCopied(b, c.Primary(), c.Servers[1])
		own.compare(b, data.copyByHand(b, c.Primary()))
	})
}

// BenchmarkServerAdd compares server add, up to the vote of the new server, with the same tools.
func BenchmarkServerAdd(b *testing.B) {
	eachDataSet(b, func(b *testing.B, data dataSet) {
		c := data.servedWithDonor(b, 2)
		donor, added := c.Servers[1], unconnected(b, 1).Primary()
		own := measure(b, func() {
			c.ctl(b, c.asAdmin("server", "add", "added", "--address", added.Addr(), "--config", filepath.Join(c.dir, "lockstep.toml"))...)
		})
		data.requireCopied(b, donor, added)
		own.compare(b, data.copyByHand(b, donor))
	})
}

// servedWithDonor has the data on s2. It is filled first, because a monitor would restore super_read_only.
func (data dataSet) servedWithDonor(b *testing.B, n int) *cluster {
	c := replicating(b, n, cloneOptions()...)
	if donor := c.Servers[1]; donor.MySQL() {
		donor.MustExec(b, "SET GLOBAL super_read_only = 0")
	}
	fill(b, c.Servers[1], data.tables, data.rows)
	c.prepare(b)
	c.serve(b, c.config)
	return c
}

// cloneOptions let MySQL report the result of a clone.
func cloneOptions() []string {
	if os.Getenv(testdb.VersionEnv) != testdb.MySQL {
		return nil
	}
	return []string{"--performance-schema=ON"}
}

func eachDataSet(b *testing.B, run func(*testing.B, dataSet)) {
	for _, data := range dataSets {
		b.Run(data.name, func(b *testing.B) { run(b, data) })
	}
}

func (c cost) compare(b *testing.B, byHand cost) {
	c.report(b, "lockstep")
	byHand.report(b, "by-hand")
	b.ReportMetric(c.cpu.Seconds()/byHand.cpu.Seconds(), "ratio")
	b.ReportMetric(c.wall.Seconds()/byHand.wall.Seconds(), "wall-ratio")
}

// unconnected starts empty servers that have only the account admin. Their IDs differ from those of a served cluster.
func unconnected(b *testing.B, n int) *cluster {
	c := &cluster{tree: binaries.Current(b), dir: b.TempDir()}
	options := c.options(b, cloneOptions()...)
	options.NoReplication, options.FirstID, options.Server.NoAccounts, options.Server.Accounts = true, 100, true, nil
	c.Cluster = testdb.NewCluster(b, n, options)
	for _, s := range c.Servers {
		s.MustExec(b, append(append([]string{"SET sql_log_bin = 0"}, createAdmin...), "SET sql_log_bin = 1")...)
		supervise(b, s)
	}
	c.savePassword(b)
	return c
}

// supervise starts a server again that has ended, as it does after a clone.
func supervise(b *testing.B, s *testdb.Server) {
	var running sync.WaitGroup
	running.Go(func() {
		for ctx := b.Context(); ctx.Err() == nil; time.Sleep(20 * time.Millisecond) {
			if s.Running() {
				continue
			}
			if err := s.Restart(ctx); err != nil && ctx.Err() == nil {
				b.Error(err)
			}
		}
	})
	b.Cleanup(running.Wait)
}

// copyByHand fills a new server with the servers' own tools.
func (data dataSet) copyByHand(b *testing.B, donor *testdb.Server) cost {
	target := unconnected(b, 1).Primary()
	copyWith := pipe
	if donor.MySQL() {
		copyWith = clone
		target.MustExec(b, "INSTALL PLUGIN clone SONAME 'mysql_clone.so'", "SET GLOBAL clone_valid_donor_list = '"+donor.Addr()+"'")
	}
	spent := measure(b, func() { copyWith(b, donor, target) })
	data.requireCopied(b, donor, target)
	return spent
}

func pipe(b *testing.B, donor, target *testdb.Server) {
	const script = `"$1" $3 -P"$4" --single-transaction -B big | "$2" $3 -P"$5" --init-command="SET sql_log_bin = 0"`
	output(b, "bash", "-o", "pipefail", "-c", script, "pipe",
		testdb.Program(b, "mariadb-dump", "mariadb-client"), testdb.Program(b, "mariadb", "mariadb-client"),
		"--no-defaults --skip-ssl -h127.0.0.1 -u"+admin+" -p"+password, fmt.Sprint(donor.Port()), fmt.Sprint(target.Port()))
}

// clone returns when the target has restarted. Only the status tells the outcome, because the statement ends with the server.
func clone(b *testing.B, donor, target *testdb.Server) {
	ctx, cancel := context.WithTimeout(b.Context(), 10*time.Minute)
	defer cancel()
	before := target.Pid()
	err := target.Exec(ctx, fmt.Sprintf("CLONE INSTANCE FROM %s@'%s':%d IDENTIFIED BY '%s'", admin, donor.Host(), donor.Port(), password))
	require.Eventually(b, func() bool {
		state, _ := target.QueryString(ctx, "SELECT STATE FROM performance_schema.clone_status")
		return target.Pid() != before && state == "Completed"
	}, 5*time.Minute, 50*time.Millisecond, "%v", err)
}

func (data dataSet) requireCopied(b *testing.B, donor, target *testdb.Server) {
	for _, query := range []string{
		"SELECT COUNT(*) FROM information_schema.TABLES WHERE TABLE_SCHEMA = 'big'",
		"SELECT SUM(CRC32(CONCAT_WS(',', id, k, c, pad))) FROM big.t1",
		fmt.Sprint("SELECT SUM(CRC32(CONCAT_WS(',', id, k, c, pad))) FROM big.t", data.tables),
	} {
		require.Equal(b, donor.MustQuery(b, query), target.MustQuery(b, query), query)
	}
}
