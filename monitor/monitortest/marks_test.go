package monitortest_test

import (
	"context"
	"database/sql"
	"maps"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/api"
	"github.com/lockstep-ha/lockstep/monitor/monitortest"
	"github.com/lockstep-ha/lockstep/monitor/routing"
)

// readers open a handle that splits reads, for each source that can reach servers in memory.
var readers = map[string]func(*testing.T, *monitortest.Cluster, *monitor.Monitor) *sql.DB{
	"driver": func(t *testing.T, c *monitortest.Cluster, _ *monitor.Monitor) *sql.DB {
		db, err := sql.Open("lockstep", c.DSN()+"&lockstepRead=any")
		require.NoError(t, err)
		t.Cleanup(func() { require.NoError(t, db.Close()) })
		return db
	},
	"passive monitor": func(t *testing.T, c *monitortest.Cluster, _ *monitor.Monitor) *sql.DB {
		cfg := c.MonitorConfig()
		cfg.Passive, cfg.Policy.AutoFailover = true, false
		return routed(t, c, routing.FromMonitor(runMonitor(t, c, cfg)))
	},
	"daemon": func(t *testing.T, c *monitortest.Cluster, m *monitor.Monitor) *sql.DB {
		daemon := httptest.NewTestServer(t, api.Handler(func() []*monitor.Monitor { return []*monitor.Monitor{m} }))
		source, err := routing.FromURL(routing.URLConfig{URLs: []string{"http://127.0.0.1"}, Client: daemon.Client()})
		require.NoError(t, err)
		return routed(t, c, source)
	},
}

func runMonitor(t *testing.T, c *monitortest.Cluster, cfg monitor.Config) *monitor.Monitor {
	m, err := monitor.New(cfg, monitor.WithDialer(c.Dial))
	require.NoError(t, err)
	ctx, stop := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { _ = m.Run(ctx) })
	t.Cleanup(func() { stop(); running.Wait() })
	return m
}

// routed refuses a read that no replica serves.
func routed(t *testing.T, c *monitortest.Cluster, source routing.Source) *sql.DB {
	dsn, _, _ := strings.Cut(c.DSN(), "&")
	r, err := routing.Open(source, routing.Options{DSN: dsn, NoFallback: true})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, r.Close()) })
	return r.DB(routing.Any)
}

// readFrom returns the server_id of each server that answers some reads.
func readFrom(t *testing.T, db *sql.DB) []int {
	t.Helper()
	ids := map[int]bool{}
	for range 300 { // a replica that has just returned gets a tenth of its share
		var id int
		require.NoError(t, db.QueryRowContext(t.Context(), "SELECT @@server_id").Scan(&id))
		ids[id] = true
	}
	return slices.Sorted(maps.Keys(ids))
}

func TestReadsFollowMarksWithinTwoIntervals(t *testing.T) {
	t.Parallel()
	for name, open := range readers {
		t.Run(name, func(t *testing.T) {
			virtual(t, 3, func(t *testing.T, c *monitortest.Cluster) {
				cfg := c.MonitorConfig()
				cfg.Servers[2].Maintenance = true
				m := runMonitor(t, c, cfg)
				until(t, "the monitor leads", func() bool { return m.View().Monitor.Primary && primaryOf(m) == "db1" })
				time.Sleep(time.Second)
				db := open(t, c, m)
				require.Equal(t, []int{2}, readFrom(t, db), "the first reads heed a maintenance that only the monitor's file has")
				for _, step := range []struct {
					action        monitor.Action
					server, value string
					want          []int
				}{
					{monitor.ActMaintenance, "db3", "off", []int{2, 3}},
					{monitor.ActDrain, "db2", "on", []int{3}},
					{monitor.ActDrain, "db2", "off", []int{2, 3}},
					{monitor.ActMaintenance, "db3", "on", []int{2}},
				} {
					time.Sleep(time.Second + cfg.Interval/3)
					limit := time.After(2 * cfg.Interval)
					_, err := m.Command(t.Context(), monitor.Command{Action: step.action, Server: step.server, Value: step.value})
					require.NoError(t, err)
					<-limit
					require.Equal(t, step.want, readFrom(t, db), step)
				}
			})
		})
	}
}
