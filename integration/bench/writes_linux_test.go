package bench

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/testdb"
)

const (
	writeRounds = 3
	// overloadSeconds is long enough for a backlog to exceed the limit.
	overloadSeconds = 20
	catchUpLimit    = `max_catch_up = "3s"`
)

// groupCommit makes a commit wait for others, so that they share a flush. The zero value is the servers' default.
type groupCommit struct{ count, microseconds int }

// route is one way of writing that the benchmark compares.
type route struct {
	name  string
	port  int
	group groupCommit
}

// writeBench compares ways of writing to a cluster.
type writeBench struct{ *cluster }

// BenchmarkWrites measures what semi-sync, the write port and max_catch_up cost in sysbench's oltp_write_only.
// commits/s is what the clients see. replicated/s also counts the time until both replicas have applied it all.
func BenchmarkWrites(b *testing.B) {
	testdb.Program(b, "sysbench", "sysbench")
	w := writeBench{replicating(b, 3)}
	direct := w.Primary().Port()
	sysbench(b, "oltp_write_only", direct, "--table-size=20000", "prepare")
	w.compare(b, route{name: "asynchronous", port: direct})

	w.prepare(b)
	w.serve(b, w.config)
	port := w.writePort
	w.compare(b, route{name: "prepared", port: direct}, route{name: "port", port: port},
		route{"group=4,500µs", direct, groupCommit{4, 500}}, route{"group=12,2ms", direct, groupCommit{12, 2000}})
	w.overload(b, "unlimited", port)
	w.daemon.Stop()
	w.serve(b, strings.Replace(w.config, "[cluster.main]\n", "[cluster.main]\n"+catchUpLimit+"\n", 1))
	w.overload(b, "max_catch_up=3s", port)
}

// compare takes turns among some routes, so that a drift of the machine's speed favors none, and reports the medians.
func (w writeBench) compare(b *testing.B, routes ...route) {
	for _, threads := range []int{1, 16} {
		commits, replicated := make([][]float64, len(routes)), make([][]float64, len(routes))
		for round := range writeRounds {
			for turn := range routes {
				i := (turn + round) % len(routes)
				count, took, catchUp := w.write(b, routes[i], threads, roundSeconds)
				commits[i], replicated[i] = append(commits[i], count/took), append(replicated[i], count/(took+catchUp))
			}
		}
		for i, r := range routes {
			b.Run(fmt.Sprintf("%s/threads=%d", r.name, threads), func(b *testing.B) {
				b.ReportMetric(0, "ns/op")
				b.ReportMetric(median(commits[i]), "commits/s")
				b.ReportMetric(median(replicated[i]), "replicated/s")
			})
		}
	}
}

func (w writeBench) overload(b *testing.B, name string, port int) {
	b.Run(name+"/threads=32", func(b *testing.B) {
		count, took, catchUp := w.write(b, route{port: port}, 32, overloadSeconds)
		b.ReportMetric(0, "ns/op")
		b.ReportMetric(count/took, "commits/s")
		b.ReportMetric(count/(took+catchUp), "replicated/s")
		b.ReportMetric(catchUp, "catch-up-s")
	})
}

// write returns the number of commits, the seconds that they took, and the seconds that the replicas needed afterwards.
func (w writeBench) write(b *testing.B, r route, threads, seconds int) (commits, took, catchUp float64) {
	set := "SET GLOBAL binlog_commit_wait_count = %d, GLOBAL binlog_commit_wait_usec = %d"
	if w.Primary().MySQL() {
		set = "SET GLOBAL binlog_group_commit_sync_no_delay_count = %d, GLOBAL binlog_group_commit_sync_delay = %d"
	}
	w.Primary().MustExec(b, fmt.Sprintf(set, r.group.count, r.group.microseconds))
	require.NoError(b, w.WaitSync(b.Context()))
	out := sysbench(b, "oltp_write_only", r.port, "--table-size=20000", fmt.Sprint("--threads=", threads), fmt.Sprint("--time=", seconds), "run")
	ended := time.Now()
	require.NoError(b, w.WaitSync(b.Context()))
	return number(b, out, `transactions:\s+(\d+)`), number(b, out, `total time:\s+([\d.]+)`), time.Since(ended).Seconds()
}
