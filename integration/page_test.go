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

// TestPageShowsAFailover looks at the web page while a primary is killed and replaced,
// and started again.
func TestPageShowsAFailover(t *testing.T) {
	t.Parallel()
	c := semiSync(t, 3)
	m := patient(t, configOf(c, operating, slower, named("berlin")))
	start(t, configOf(c, operating, slower, named("munich")))
	server := httptest.NewServer(api.Handler(func() []*monitor.Monitor { return []*monitor.Monitor{m.Monitor} }))
	defer server.Close()
	defer server.CloseClientConnections() // its streams do not end by themselves
	w := browser.Open(t)
	w.Do(chromedp.EmulateViewport(1200, 900), chromedp.Navigate(server.URL+"/"))
	w.Says("primary", "★ s1")
	w.Says("locks", "berlin (this monitor)")

	require.NoError(t, c.Servers[0].Kill())
	w.Says("primary", "✖ none")
	w.Is("/★ s[23]/.test(document.getElementById('primary').textContent)")
	w.Says("timeline", "failover from s1 to s")
	w.Says("timeline", "→ none")
	w.Says("servers", "Down")
	w.Shoot("page-failover", true)

	require.NoError(t, c.Servers[0].Restart(t.Context()))
	w.Says("timeline", "rejoin")
	w.Is("!document.getElementById('servers').textContent.includes('Down')")
	w.Do(chromedp.EmulateViewport(360, 740, chromedp.EmulateMobile, chromedp.EmulateScale(1)))
	w.Is("document.scrollingElement.scrollWidth <= innerWidth && innerWidth === 360")
	w.Shoot("page-phone", false)
}
