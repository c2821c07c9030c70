package integration

import (
	"net/http/httptest"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/browser"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/api"
)

// TestPageShowsAFailover follows a failover on the web page, then acknowledges it and switches over from there.
func TestPageShowsAFailover(t *testing.T) {
	t.Parallel()
	w := browser.Open(t)
	c := semiSync(t, 3)
	berlin := patient(t, configOf(c, operating, slower, named("berlin")))
	munich := start(t, configOf(c, operating, slower, named("munich")))
	visit := func(m running) {
		server := httptest.NewServer(api.Handler(func() []*monitor.Monitor { return []*monitor.Monitor{m.Monitor} }))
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
