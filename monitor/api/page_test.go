package api

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/browser"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

func TestPageIsStrict(t *testing.T) {
	h := newRouter(newAPI(fakes(shop()), WithAuth(testAuth())))
	for path, kind := range map[string]string{"/": "text/html", "/page/app.js": "text/javascript", "/page/style.css": "text/css"} {
		w := httptest.NewRecorder()
		h.ServeHTTP(w, httptest.NewRequest(http.MethodGet, path, nil))
		require.Equal(t, http.StatusOK, w.Code)
		require.True(t, strings.HasPrefix(w.Header().Get("Content-Type"), kind), w.Header().Get("Content-Type"))
		csp := w.Header().Get("Content-Security-Policy")
		require.Contains(t, csp, "default-src 'none'")
		require.NotContains(t, csp, "unsafe")
		require.Equal(t, "nosniff", w.Header().Get("X-Content-Type-Options"))
		text := w.Body.String()
		for _, bad := range []string{"innerHTML", "outerHTML", "insertAdjacentHTML", "document.write", "eval(", "http://", "https://", "style="} {
			require.NotContains(t, strings.ReplaceAll(text, "http://www.w3.org/2000/svg", ""), bad, path)
		}
		require.NotRegexp(t, `<script>|\son[a-z]+=`, text)
	}
}

func TestPage(t *testing.T) {
	w := browser.Open(t)
	f := busy()
	const evil = `<img src=x onerror="window.evil=1"><script>window.evil=1</script>`
	f.view.Servers[1].Source, f.view.Servers[2].Source, f.view.Servers[6].Source = "s1", "s1", "s2"
	f.view.Servers[2].Version, f.view.Servers[5].Detail, f.view.Servers[1].Site = evil, evil, evil
	f.view.Servers[0].LockOwner = &monitor.OwnerView{Self: true}
	f.view.Servers[0].PrimaryLockOwner = &monitor.OwnerView{Self: true}
	f.view.Servers[1].LockOwner = &monitor.OwnerView{User: evil, Host: "10.1.1.1:4567", Kind: "lockstep"}
	f.view.Servers[1].CurrentPos = strings.Repeat("0-1-123456,", 40)
	f.view.Operations.Running = nil
	f.view.Faults[0].Text, f.view.Notes = evil, []string{evil}
	f.view.Monitor.Timing.IntervalMS = 200
	f.ops = []operation.Record{{ID: "1", Kind: operation.Failover, From: "s9", To: "s1", Outcome: "done", Detail: evil, StartedAt: time.Now()}}
	f.reply = monitor.Reply{Text: "plan: " + evil, Plan: &operation.Plan{To: "s2"}}
	server := listenAndServe(t, newAPI(fakes(f)))

	w.Do(chromedp.EmulateViewport(360, 740, chromedp.EmulateMobile, chromedp.EmulateScale(2)), chromedp.Navigate(server.URL+"/"))
	for _, want := range [][2]string{{"primary", "★ s1 (10.0.0.1:3306)"}, {"valid", "to be believed for"}, {"role", "primary monitor"}, {"link", "live"},
		{"timeline", "failover from s9 to s1"}, {"topology", "Lagging"}, {"faults", "not_joined"}, {"servers", "0.2 s"},
		{"locks", "m1 (this monitor)VP––"}, {"locks", "@10.1.1.1–V–"}} {
		w.Says(want[0], want[1])
	}
	w.Is("document.scrollingElement.scrollWidth <= innerWidth && innerWidth === 360")

	// The plan is shown before anything is done, and what was shown is done.
	w.Click("plan")
	w.Says("plan-text", "plan: <img")
	w.Says("confirm", "Switch over to s2 now")
	require.Equal(t, []monitor.Command{{Action: monitor.ActSwitchover, DryRun: true}}, f.given())
	w.Click("cancel")
	w.Hidden("confirm", true)
	w.Click("plan")
	w.Hidden("confirm", false)
	w.Click("confirm")
	w.Hidden("confirm", true)
	require.Eventually(t, func() bool { return len(f.given()) == 3 }, time.Minute, 10*time.Millisecond)
	require.Equal(t, monitor.Command{Action: monitor.ActSwitchover, Server: "s2"}, f.given()[2])
	f.mu.Lock()
	f.err = &operation.RefusedError{Kind: operation.Switchover, Refusals: []operation.Refusal{{Text: "no " + evil, Remedy: "wait"}}}
	f.mu.Unlock()
	w.Click("plan")
	w.Says("plan-error", "(wait)")

	// It follows the view, and fails closed.
	f.set(func(v *monitor.View) { v.Primary, v.Reason = nil, "all gone" })
	w.Says("primary", "✖ none")
	w.Says("reason", "all gone")
	w.Says("timeline", "primary: s1 → none")
	f.set(func(v *monitor.View) { v.Primary, v.ValidForMS = &monitor.Endpoint{Name: "s2"}, 60_000 })
	w.Says("primary", "★ s2")
	for _, line := range w.Console() {
		require.Regexp(t, "409|favicon|^debug:", line, "the refused command, and nothing else, is a problem to the browser")
	}
	f.set(func(v *monitor.View) { v.ValidForMS = 900 })
	w.Says("valid", "for 0.")
	server.CloseClientConnections()
	server.Close()
	w.Says("link", "not connected")
	w.Says("primary", "✖ none")
	w.Says("reason", "expired")
	w.Is("window.evil === undefined && document.images.length === 0 && document.scripts.length === 1")
}

// With tokens the page asks for one.
func TestPageLogin(t *testing.T) {
	w := browser.Open(t)
	f := shop()
	server := listenAndServe(t, newAPI(fakes(f), WithAuth(testAuth())))
	w.Do(chromedp.Navigate(server.URL + "/"))
	w.Hidden("login", false)
	w.Says("primary", "unknown")
	w.Do(chromedp.SendKeys("#token", "wrong"))
	w.Click("use-token")
	w.Says("login-why", "not known")
	w.Hidden("login", false)
	w.Do(chromedp.SendKeys("#token", readToken))
	w.Click("use-token")
	w.Says("primary", "★ s1")
	w.Hidden("login", true)
	w.Click("plan")
	w.Says("plan-error", "operate is needed")
	require.Empty(t, f.given())
}
