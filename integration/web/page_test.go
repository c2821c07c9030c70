package web

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/integration/web/browser"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/api"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/monitor/readiness"
)

// visit opens the page of a handler. The test fails on a script error or a violation of the security policy.
func visit(t *testing.T, h http.Handler) *browser.Window {
	t.Helper()
	server := httptest.NewServer(h)
	t.Cleanup(server.Close)
	w := browser.Open(t)
	t.Cleanup(func() {
		for _, line := range w.Console() {
			require.Regexp(t, `Failed to load resource.*/v1/|^debug:`, line)
		}
	})
	w.Do(chromedp.EmulateViewport(1200, 700), chromedp.Navigate(server.URL))
	return w
}

func fitsPhone(w *browser.Window) {
	w.Do(chromedp.EmulateViewport(360, 740, chromedp.EmulateMobile))
	w.Is("document.scrollingElement.scrollWidth <= innerWidth && innerWidth === 360")
}

func TestPageVerdict(t *testing.T) {
	f := readyCluster("shop", 6)
	w := visit(t, serve([]*fake{f}))
	w.Lists(".verdict.good h2", "Ready to fail over")
	w.Lists("#verdict dd", "db1 10.0.0.1:3306", "db2", "0.5 s (4.4 s if it freezes)", "no acknowledged commit")
	w.Lists("#toolbar button, #verdict button", "Switch over", "Pause automation")
	w.Says("topology", "Successor")
	w.Says("link", "Live")
	w.Says("timeline", "Failover from db3 to db1")
	w.Shoot("page-healthy", false)

	// Focus and expanded details survive updates.
	w.Press("#timeline summary")
	w.Press("[data-expand=db2]")
	ready := f.View().Readiness
	f.set(func(v *monitor.View) { *v = degradedCluster("shop").view })
	w.Lists(".verdict.warn h2", "Not ready to fail over")
	w.Says("verdict", "db1 takes writes.")
	w.Is("!document.body.innerText.includes('Successor')")
	w.Lists("#verdict button", "Rejoin", "Acknowledge failover")
	w.Says("timeline", "Server db3: Running → Down")
	w.Says("servers", "10.11.6")
	w.Is("document.activeElement.dataset.expand === 'db2' && document.querySelector('#timeline details').open")

	f.set(func(v *monitor.View) { v.Readiness, v.Faults = ready, []monitor.FaultView{} })
	w.Lists(".verdict.warn h2", "Ready to fail over, with warnings")
	w.Lists(".problems strong", "db3 is down (connection refused).", "db5 is 42s behind the primary.", "db6 does not replicate.")
	f.set(func(v *monitor.View) {
		v.Readiness = readiness.Blocked(readiness.Blocker{Code: readiness.CodeNotChecked})
	})
	w.Lists(".verdict.warn h2", "Failover readiness is unknown")
	f.set(func(v *monitor.View) {
		v.Readiness, v.Faults = ready, []monitor.FaultView{{Code: "commits_wait", Server: "db1", Text: "commits on db1 wait"}}
	})
	w.Lists(".verdict.bad h2", "No writable primary")
	w.Lists(".problems dt", "What happened", "What it means", "What to do")
	w.Says("verdict", "Writes are blocked.")
	f.set(losePrimary)
	w.Lists(".verdict.bad h2", "No writable primary")
	w.Says("verdict", "db1 does not respond")
	w.Lists("#verdict button", "Fail over")
	w.Lists("#toolbar button", "Pause automation")

	// An outage is described once, with one highlighted button, and replicas that have lost the primary are not green.
	f.set(func(v *monitor.View) {
		*v = readyCluster("shop", 3).view
		losePrimary(v)
		detach(&v.Servers[0], "Down")
		v.Readiness = readiness.Blocked(readiness.Blocker{Code: readiness.CodeCooldown, Text: "the last failover blocks the next",
			Remedy: "lockstepctl ack"})
		v.Servers[1].Replication[0].IO = "Connecting"
	})
	w.Lists("#verdict button", "Acknowledge failover", "Fail over")
	w.Lists(".problems .command", "lockstepctl ack")
	w.Shoot("page-outage", false)
	w.Lists("button.main[data-action]", "Acknowledge failover")
	w.Is("document.body.innerText.split('blocks the next').length === 2 && !document.getElementById('faults').textContent")
	w.Lists("#servers .pill.warn", "Disconnected")
	w.Lists("#servers td.number:not(.wide)", "–", "–", "0 s")

	f.set(func(v *monitor.View) { v.Monitor.Role, v.Monitor.Primary = election.Secondary, false })
	w.Says("toolbar", "This is a secondary monitor")
	w.Is("!document.querySelector('[data-action]')")
}

func TestPageOfASecondary(t *testing.T) {
	f := readyCluster("shop", 3)
	v := &f.view
	v.Monitor.Role, v.Monitor.Primary, v.Monitor.Reason, v.Monitor.Majority.Held = election.Secondary, false, "no majority: 0 of 3", 0
	v.Monitors[0].Primary, v.Monitors[1].Primary = false, true
	w := visit(t, serve([]*fake{f}))
	w.Says("monitors", "Follows the primary monitor, mon-b")
	w.Says("toolbar", "mon-b (connects from 10.0.1.2)")
	w.Is("!document.body.innerText.includes('majority')")
	w.Shoot("page-secondary", false)
	fitsPhone(w)

	f.set(func(v *monitor.View) { v.Monitors = v.Monitors[:1] })
	w.Says("monitors", "no majority")
}

func TestPageCallsAStoppedReplicaStopped(t *testing.T) {
	const stopped = "Replication Stopped"
	f := degradedCluster("shop")
	v := &f.view
	v.Servers[3].State, v.Servers[3].Replication[0].IO = []string{"Lagging", "Read-only", "Running"}, "No"
	v.Servers[1].Replication = append(v.Servers[1].Replication, monitor.ReplicationView{Name: "old", SourceID: 99, IO: "No", SQL: "No"})
	w := visit(t, serve([]*fake{f}))
	w.Lists("#servers .pill.warn", stopped, "Lagging", stopped) // db4, db5 and db6
	w.Lists(".node.warn small", stopped, "Lagging", stopped)
}

func TestPageShowsVersionsAndTheEndOfGTIDSets(t *testing.T) {
	f := readyCluster("shop", 3)
	f.set(func(v *monitor.View) {
		const former = "11111111-71ca-11e1-9e33-c80aa9429562:1-4000000,22222222-71ca-11e1-9e33-c80aa9429562:1-5000000,"
		v.Servers[0].Version, v.Servers[0].CurrentPos = "9.7.4", former+"3e11fa47-71ca-11e1-9e33-c80aa9429562:1-57"
		v.Servers[1].Version, v.Servers[1].CurrentPos = "11.8.9-MariaDB-log", "0-1-200"
		v.Servers[2].Version, v.Servers[2].CurrentPos = "", ""
	})
	w := visit(t, serve([]*fake{f}))
	w.Lists("#servers td:nth-child(7)", "9.7.4", "11.8.9", "–")
	w.Lists(".clipped", "1111…:1-4000000,2222…:1-5000000,3e11…:1-57", "0-1-200")
	w.Is(`(() => {
		const cell = document.querySelector(".clipped").getBoundingClientRect();
		const text = document.querySelector(".clipped bdi").getBoundingClientRect();
		return text.left < cell.left && text.right <= cell.right + 1;
	})()`)
	w.Is("document.scrollingElement.scrollWidth <= innerWidth")
}

func TestPageOverviewAndTopology(t *testing.T) {
	large, lost, ring := readyCluster("analytics", 30), readyCluster("users", 3), readyCluster("billing", 6)
	large.view.Servers[21].Source, large.view.Servers[22].Source = "db21", "db21"
	losePrimary(&lost.view)
	detach(&lost.view.Servers[0], "Down")
	ring.view.Servers[2].Source, ring.view.Servers[3].Source, ring.view.Servers[4].Source = "db4", "db3", "db5"
	lost.view.Servers[2].State = nil // not probed yet
	w := visit(t, serve([]*fake{large, ring, degradedCluster("shop"), lost}))
	w.Lists("#clusters a", "users", "shop", "analytics", "billing")
	w.Do(chromedp.EmulateViewport(1200, 330))
	w.Shoot("page-overview", false)

	w.Press("[href='#analytics']")
	w.Is("document.querySelectorAll('.node strong').length === 30 && document.querySelectorAll('#servers tbody').length === 30")
	w.Lists(".site [data-key=db21] li strong", "db22", "db23")
	w.Shoot("page-large", true)
	w.Click("all")
	w.Press("[href='#billing']")
	w.Lists(".node strong", "db1", "db2", "db3", "db4", "db6", "db5")

	w.Click("all")
	w.Do(chromedp.SendKeys("#filter", "SH"))
	w.Lists("#clusters a", "shop")
	w.Press("#clusters a")
	w.Lists(".site h3", "berlin", "munich", "paris")
	w.Lists(".edge span", "lag 0 s", "semi-sync", "lag 0 s", "semi-sync", "lag 42 s", "async", "", "stopped")
	w.Says("timeline", "Failover")
	w.Shoot("page-degraded", false)
	fitsPhone(w)
	w.Press("[data-expand=db6]")
	w.Lists(".more button", "Rejoin", "Start maintenance")
	w.Shoot("page-phone", true)

	w.Is("location.hash = 'gone%', true")
	w.Says("verdict", `no cluster "gone%"`)
	w.Hidden("details", true)
}

// Every command is given with the keyboard, and only after it was confirmed.
func TestPageCommands(t *testing.T) {
	f := degradedCluster("shop")
	w := visit(t, serve([]*fake{f}))
	// offer puts the cluster into a state in which the action applies, and waits until the page shows that state.
	offer := func(action monitor.Action) {
		f.set(func(v *monitor.View) {
			*v = degradedCluster("shop").view
			v.Servers[3].State, v.Notes = []string{"Maintenance", "Running"}, []string{"for " + string(action)}
			switch action {
			case monitor.ActResume:
				v.Readiness = v.Readiness.With(readiness.Blocker{Code: readiness.CodePaused, Text: "paused"})
			case monitor.ActFailover:
				losePrimary(v)
			}
		})
		w.Says("notes", "for "+string(action))
	}
	expect := func(to string, err error) {
		f.mu.Lock()
		defer f.mu.Unlock()
		plan := operation.Plan{Kind: operation.Switchover, To: to, Steps: []operation.Step{{Statement: "STOP SLAVE"}}}
		f.commands, f.reply, f.err = nil, monitor.Reply{Text: "accepted", Plan: &plan}, err
	}
	for button, want := range map[string][]monitor.Command{
		"#verdict [data-action=ack]":        {{Action: monitor.ActAcknowledge}},
		"#verdict [data-action=resume]":     {{Action: monitor.ActResume}},
		"#toolbar [data-action=pause]":      {{Action: monitor.ActPause}},
		"#servers [data-server=db2]":        {{Action: monitor.ActMaintenance, Server: "db2", Value: "on"}},
		"#servers [data-server=db4]":        {{Action: monitor.ActMaintenance, Server: "db4", Value: "off"}},
		"#verdict [data-action=rejoin]":     {{Action: monitor.ActRejoin, Server: "db6", DryRun: true}, {Action: monitor.ActRejoin, Server: "db6"}},
		"#toolbar [data-action=switchover]": {{Action: monitor.ActSwitchover, DryRun: true}, {Action: monitor.ActSwitchover, Server: "db2"}},
		"#verdict [data-action=failover]":   {{Action: monitor.ActFailover, DryRun: true}, {Action: monitor.ActFailover, Server: "db2"}},
	} {
		last := len(want) - 1
		offer(want[last].Action)
		expect(want[last].Server, nil)
		w.Press(button)
		w.Hidden("confirm", false)
		w.Is("document.activeElement.id === 'cancel'")
		require.ElementsMatch(t, want[:last], f.given(), button)
		w.Press("#confirm")
		w.Says("result", "accepted")
		require.Equal(t, want, f.given(), button)
		w.Do(chromedp.KeyEvent(kb.Escape))
		w.Is(fmt.Sprintf("document.activeElement.matches(%q)", button))
	}

	// Choosing another server withdraws the plan that was shown.
	offer(monitor.ActSwitchover)
	expect("db2", nil)
	w.Press("[data-action=switchover]")
	w.Says("plan", "STOP SLAVE")
	w.Says("confirm", "Switch over to db2")
	expect("", &operation.RefusedError{Refusals: []operation.Refusal{
		{Text: "db5 lags", Remedy: "wait"}, {Code: "primary_up", Text: "db1 is busy", Force: true},
	}})
	w.Is("(e => (e.value = 'db5', e.dispatchEvent(new Event('change'))))(document.getElementById('target'))")
	w.Lists("#result p", "Refused: db5 lags", "Remedy: wait", "Refused: db1 is busy")
	w.Hidden("confirm", true)
	w.Click("cancel")
	w.Is("!document.getElementById('dialog').open")
	require.Equal(t, []monitor.Command{{Action: monitor.ActSwitchover, Server: "db5", DryRun: true}}, f.given())
}

func TestPagePollsAndFailsClosed(t *testing.T) {
	f := readyCluster("shop", 3)
	var broken, frozen, streams atomic.Bool
	h := serve([]*fake{f})
	w := visit(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case strings.HasSuffix(r.URL.Path, "/icon.svg"): // Chromium fetches the tab's icon at a time of its own choosing
			h.ServeHTTP(w, r)
		case broken.Load():
			w.WriteHeader(http.StatusBadGateway)
		case frozen.Load():
			<-r.Context().Done()
		case strings.HasSuffix(r.URL.Path, "/events") && !streams.Load():
			w.WriteHeader(http.StatusServiceUnavailable) // as when too many streams are open
		default:
			h.ServeHTTP(w, r)
		}
	}))
	w.Says("verdict", "Ready to fail over")
	w.Says("link", "Polling")

	broken.Store(true)
	w.Says("link", "Not connected")
	w.Lists("#verdict h2", "No current information")
	w.Press("[data-action=pause]")
	w.Press("#confirm")
	w.Says("result", "The command may have run")
	f.set(func(v *monitor.View) { v.Readiness.Successor, v.ValidForMS = "db3", 1 })
	broken.Store(false)
	w.Says("verdict", "db3 is promoted")

	frozen.Store(true)
	w.Says("verdict", "expired")
	w.Is("document.title.startsWith('Unknown')")
	frozen.Store(false)
	streams.Store(true)
	w.Says("link", "Live")
	w.Says("verdict", "Ready to fail over")
}

func TestPageShowsTextAsText(t *testing.T) {
	markup := `<img src=x onerror="window.ran=1"><script>window.ran=1</script>` + strings.Repeat("x", 200)
	f := degradedCluster("shop")
	v := &f.view
	v.Readiness.Blockers[0].Text, v.Faults[0].Text, v.Notes, v.Monitors[1].Name = markup, markup+"!", []string{markup}, markup
	v.Readiness.PowerRisks = []readiness.Blocker{{Text: markup}}
	v.Servers[1].Name, v.Servers[1].Site, v.Servers[1].CurrentPos = markup, markup, markup
	v.Servers[3].LockOwner = &monitor.OwnerView{User: markup + "\u202e", Host: "10.1.1.1:4567"}
	f.reply.Plan = &operation.Plan{Kind: operation.Switchover, To: markup, Steps: []operation.Step{{Statement: markup}}}
	h := http.NewServeMux()
	h.Handle("/", serve([]*fake{f}))
	h.HandleFunc("GET /v1/clusters/shop/operations", func(w http.ResponseWriter, _ *http.Request) {
		_ = json.NewEncoder(w).Encode(map[string][]operation.Record{"operations": {{Kind: operation.Failover, To: "db1", StartedAt: v.TakenAt,
			Outcome: operation.Done, Detail: markup, CommitsHang: true, RequestedBy: "<dba>", Monitor: "mon-b"}}})
	})
	w := visit(t, h)
	w.Press("[data-action=switchover]")
	for _, id := range []string{"verdict", "faults", "topology", "servers", "timeline", "monitors", "notes", "plan", "confirm"} {
		w.Says(id, markup)
	}
	w.Says("servers", "?@10.1.1.1 (untrusted)")
	w.Says("timeline", "Requested by <dba> · on mon-b")
	w.Says("timeline", "Commits on db1 were hanging")
	w.Is("window.ran === undefined && document.images.length === 0 && document.scripts.length === 1")
	fitsPhone(w)
}

func TestPageLogin(t *testing.T) {
	f := readyCluster("shop", 3)
	f.reply.Text = "accepted"
	const readToken, operateToken = "read-token-0123456789", "operate-token-0123456789"
	w := visit(t, serve([]*fake{f}, api.WithAuth(api.NewAuth([]api.Token{
		{Name: "grafana", Role: api.RoleRead, Digest: sha256.Sum256([]byte(readToken))},
		{Name: "anna", Role: api.RoleOperate, Digest: sha256.Sum256([]byte(operateToken))},
	}, false))))
	signIn := func(token string) {
		w.Hidden("login", false)
		w.Hidden("cluster", true)
		w.Do(chromedp.KeyEvent(token + kb.Enter))
	}
	pause := func(result string) {
		w.Press("[data-action=pause]")
		w.Press("#confirm")
		w.Says("result", result)
		w.Press("#cancel")
	}
	signIn("wrong")
	w.Says("login-why", "rejected")
	signIn(readToken)
	pause("operate is needed")
	require.Empty(t, f.given())
	w.Press("#sign-out")
	signIn(operateToken)
	pause("accepted")
	require.Len(t, f.given(), 1)
}
