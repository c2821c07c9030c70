package web

import (
	"net/http/httptest"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/integration/web/browser"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/api"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// start runs a monitor until the test ends.
func start(t *testing.T, c *testdb.Cluster, name string) *monitor.Monitor {
	t.Helper()
	cfg := monitor.Config{
		Cluster: "test", Name: name, User: testdb.MonitorUser, Password: testdb.MonitorPassword,
		Interval: 400 * time.Millisecond, Timeout: 3 * time.Second, WaitTimeoutFloor: time.Second,
		Policy: operation.Policy{ReplicationUser: testdb.ReplUser, ReplicationPassword: testdb.ReplPassword,
			AutoFailover: true, AutoRejoin: true},
	}
	for _, s := range c.Servers {
		cfg.Servers = append(cfg.Servers, monitor.ServerConfig{Name: s.Name(), Address: s.Addr()})
	}
	m, err := monitor.New(cfg, monitor.WithLogger(zerolog.New(zerolog.NewTestWriter(t)).With().Str("monitor", name).Logger()))
	require.NoError(t, err)
	done := make(chan error, 1)
	go func() { done <- m.Run(t.Context()) }()
	t.Cleanup(func() { require.NoError(t, <-done) })
	return m
}

// TestPageShowsAFailover follows a failover on the web page, then acknowledges it and switches over from there.
func TestPageShowsAFailover(t *testing.T) {
	t.Parallel()
	w := browser.Open(t)
	c := testdb.NewCluster(t, 3, testdb.ClusterOptions{Server: testdb.Options{Operate: true, ExtraArgs: testdb.SemiSyncArgs()}})
	require.NoError(t, c.EnableSemiSync(t.Context()))
	berlin := start(t, c, "berlin")
	require.Eventually(t, func() bool { return berlin.View().Monitor.Role == election.Primary }, 2*time.Minute, 50*time.Millisecond)
	munich := start(t, c, "munich")
	visit := func(m *monitor.Monitor) {
		server := httptest.NewServer(api.Handler(func() []*monitor.Monitor { return []*monitor.Monitor{m} }))
		t.Cleanup(server.Close)
		t.Cleanup(server.CloseClientConnections) // its streams do not end by themselves
		w.Do(chromedp.EmulateViewport(1200, 800), chromedp.Navigate(server.URL))
	}
	visit(munich)
	w.Says("toolbar", "Give commands on the primary monitor, berlin")
	w.Says("servers", "berlin")
	visit(berlin)
	w.Says("verdict", "Ready to fail over")
	w.Says("monitors", "munich")
	w.Lists(".edge > :last-child", "semi-sync", "semi-sync")

	require.NoError(t, c.Servers[0].Kill())
	w.Says("timeline", "Failover from s1 to s")
	w.Says("timeline", "Primary: s1 → ")
	w.Says("verdict", "Not ready to fail over")
	w.Says("servers", "Down")
	w.Shoot("page-failover", false)

	require.NoError(t, c.Servers[0].Restart(t.Context()))
	w.Says("timeline", "Rejoin of s1")
	w.Lists(".edge > :last-child", "semi-sync", "semi-sync")
	w.Press("#verdict [data-action=ack]")
	w.Press("#confirm")
	w.Says("result", "acknowledged")
	w.Press("#cancel")
	w.Says("verdict", "Ready to fail over")
	w.Lists("#timeline summary .pill", "done", "done")

	w.Press("[data-action=switchover]")
	w.Says("plan", "read_only")
	w.Shoot("page-plan", false)
	w.Press("#confirm")
	w.Says("timeline", "Switchover from s")
	w.Lists("#timeline summary .pill", "done", "done", "done")
}
