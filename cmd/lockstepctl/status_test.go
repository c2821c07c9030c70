package main

import (
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/readiness"
)

// well is a cluster without a fault.
func well(t *testing.T) monitor.View {
	v := shop(t)
	v.Faults = []monitor.FaultView{}
	v.Servers = v.Servers[:1]
	return v
}

func TestStatus(t *testing.T) {
	broken := shop(t)
	broken.Primary, broken.Reason = nil, "s1 is read-only"
	paused, full := well(t), well(t)
	slowed := well(t)
	slowed.Backlog = monitor.BacklogView{LimitMS: 3000, Server: "s2", CatchUpMS: 2400, Throttling: true, AllowedPerSecond: 612.4}
	escaping := slowed
	escaping.Backlog.WrittenPerSecond = 2000
	exceeded := escaping
	exceeded.Backlog.CatchUpMS = 9000
	paused.Operations.Paused = "a person has paused it"
	paused.Readiness = readiness.Blocked(readiness.Blocker{Code: readiness.CodePaused, Text: "automatic operations are paused"})
	const ok = "OK shop: the primary is s1, 1 of 1 servers run; ready to fail over to s2 in about 700ms"
	full.Faults = []monitor.FaultView{{Code: "disk_full", Server: "s1", Text: "its disk is full", Remedy: "free space"}}
	for name, c := range map[string]struct {
		views []monitor.View
		code  int
		says  string
	}{
		"well": {[]monitor.View{well(t)}, 0, ok + "\n"},
		"slowed": {[]monitor.View{slowed}, 0,
			ok + "; writes are slowed to 612 per second: the replicas need 2.4s"},
		"not slowed enough": {[]monitor.View{escaping}, 0,
			ok + "; writes should be slowed to 612 per second, but are at 2000: " +
				"the replicas need 2.4s to catch up (max_catch_up is 3s)\n"},
		"bound exceeded": {[]monitor.View{exceeded}, 0,
			ok + "; writes should be slowed to 612 per second, but are at 2000: " +
				"the replicas need 9s to catch up (max_catch_up is 3s). The bound is exceeded, "},
		"faults": {[]monitor.View{shop(t)}, 1,
			"WARNING shop: the primary is s1, 4 of 5 servers run, writes continue, a failover would work. s3 is 43s behind the primary. "},
		"paused": {[]monitor.View{paused}, 1,
			"WARNING shop: the primary is s1, 1 of 1 servers run, writes continue, not ready for a failover. " +
				"Automatic operations are paused. "},
		"disk full":  {[]monitor.View{full}, 2, "CRITICAL shop: writes are blocked on the primary s1, 1 of 1 servers run. Its disk is full. Writes are blocked. Free space\n"},
		"no primary": {[]monitor.View{broken}, 2, "CRITICAL shop: no primary, 4 of 5 servers run. "},
		"none":       {nil, 3, "UNKNOWN: lockstepd monitors no cluster\n"},
	} {
		r := ctl(t, "status", "--server", daemon(t, c.views...))
		require.Equal(t, c.code, r.code, "%s: %s%s", name, r.stdout, r.stderr)
		require.True(t, strings.HasPrefix(r.stdout, c.says), "%s: %s", name, r.stdout)
		require.Empty(t, r.stderr)
	}
	r := ctl(t, "status", "--server", "http://127.0.0.1:1")
	require.Equal(t, 3, r.code)
	require.Contains(t, r.stdout, "UNKNOWN: cannot reach lockstepd at http://127.0.0.1:1")
	require.Contains(t, r.stdout, "lockstepctl explain --direct --config FILE")
}

func TestWaitFor(t *testing.T) {
	address := daemon(t, shop(t))
	for args, want := range map[string]result{
		"primary":                            {code: exitOK},
		"primary s1":                         {code: exitOK},
		"primary s2 --wait-timeout 200ms":    {code: exitError, stderr: "lockstepctl: not within 200ms: the primary is s1\n"},
		"primary s9":                         {code: exitError, stderr: "lockstepctl: there is no server \"s9\"\n"},
		"replica s2":                         {code: exitOK},
		"replica s1 --wait-timeout 100ms":    {code: exitError},
		"healthy --wait-timeout 100ms":       {code: exitError},
		"healthy --wait-timeout 0s":          {code: exitUsage},
		"healthy s1":                         {code: exitUsage},
		"replica":                            {code: exitUsage},
		"primary s1 --wait-timeout 1s --bad": {code: exitUsage},
	} {
		r := ctl(t, append(append([]string{"wait"}, strings.Fields(args)...), "--server", address)...)
		require.Equal(t, want.code, r.code, "%s: %s", args, r.stderr)
		if want.stderr != "" {
			require.Equal(t, want.stderr, r.stderr, args)
		}
	}
	require.Equal(t, exitOK, ctl(t, "wait", "healthy", "--server", daemon(t, well(t))).code)
}

func TestWaitOutlastsAMissingDaemon(t *testing.T) {
	r := ctl(t, "wait", "ready", "--wait-timeout", "300ms", "--server", "http://127.0.0.1:1")
	require.Equal(t, exitError, r.code)
	require.Contains(t, r.stderr, "not within 300ms: ")
	require.Equal(t, exitUsage, ctl(t, "wait", "ready", "--server", daemon(t, shop(t), depot(t))).code, "waiting cannot choose a cluster")
}

// TestSeveralDaemons: what is shown is what the primary monitor knows, and it gets the commands.
func TestSeveralDaemons(t *testing.T) {
	second := shop(t)
	second.Monitor.Role, second.Monitor.Name = election.Secondary, "second"
	var declined atomic.Int32
	commanded := func(view monitor.View, answer func(w http.ResponseWriter)) string {
		behind, err := url.Parse(daemon(t, view))
		require.NoError(t, err)
		proxy := httputil.NewSingleHostReverseProxy(behind)
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.Method == http.MethodGet {
				proxy.ServeHTTP(w, r)
				return
			}
			answer(w)
		}))
		t.Cleanup(s.Close)
		return s.URL
	}
	decline := commanded(second, func(w http.ResponseWriter) {
		declined.Add(1)
		w.WriteHeader(http.StatusConflict)
		_, _ = w.Write([]byte(`{"error":"this is not the primary monitor","code":"not_primary_monitor"}`))
	})
	take := commanded(shop(t), func(w http.ResponseWriter) { _, _ = w.Write([]byte(`{"text":"automatic operations are paused"}`)) })
	const nobody = "http://127.0.0.1:1"
	servers := strings.Join([]string{nobody, decline, take}, ",")
	r := ctl(t, "show", "monitor", "--server", servers)
	require.Equal(t, exitOK, r.code, r.stderr)
	require.Contains(t, r.stdout, "m1")
	require.NotContains(t, r.stdout, "second")
	r = ctl(t, "call", "pause", "--server", servers)
	require.Equal(t, exitOK, r.code, r.stderr)
	require.Equal(t, "automatic operations are paused\n", r.stdout)
	require.Zero(t, declined.Load(), "it goes to the primary monitor at once")
	r = ctl(t, "call", "pause", "--server", decline+", "+nobody)
	require.Equal(t, exitRefused, r.code)
	require.Equal(t, "lockstepctl: none of the 2 lockstepd instances accepted the command: this is not the primary monitor. "+
		"Make sure that --server lists every lockstepd, and that each answers there (docs/reference/commands.md#choosing-the-daemon)\n",
		r.stderr)
	require.Equal(t, exitUsage, ctl(t, "primary", "--server", take+",").code)
}

func TestStatusIsShort(t *testing.T) {
	t.Parallel()
	long := strings.Repeat("word ", 100)
	for want, d := range map[string]monitor.Diagnosis{
		"Cause. Effect. Do: this":                  {Happened: "Cause.", Means: "Effect.", Action: "Do:", Command: "this"},
		"Cause. Why. Do: this":                     {Happened: "Cause.", Means: long + "(since 1). Why.", Action: "Do:", Command: "this"},
		"Cause. Do: this":                          {Happened: "Cause.", Means: long, Action: "Do:", Command: "this"},
		"Cause. Effect. See lockstepctl explain":   {Happened: "Cause.", Means: "Effect.", Action: long, Command: "this"},
		long[:244] + "... See lockstepctl explain": {Happened: long, Action: "Wait."},
	} {
		require.Equal(t, want, brief(d))
	}
}

func TestWarningNamesOnlyTheFirstCause(t *testing.T) {
	t.Parallel()
	v := well(t)
	v.Health, v.Readiness, v.Operations.Paused = monitor.HealthWarning, readiness.Blocked(readiness.Blocker{Code: "paused"}), "yes"
	v.Diagnoses = []monitor.Diagnosis{{Code: "errant", Server: "s2", Happened: "Cause.", Means: "Effect.", Action: "Mend it."},
		{Code: "paused", Happened: "Paused."}}
	const state = "the primary is s1, 1 of 1 servers run, writes continue, not ready for a failover, automatic operations are paused. "
	require.Equal(t, state+"Cause. Mend it. (and 1 more: see explain)", statusOf(v).Text)
	v.Diagnoses[0].Action = strings.Repeat("word ", 60)
	require.Equal(t, state+"Cause. See lockstepctl explain (and 1 more)", statusOf(v).Text)
}

func TestShortStatusMentionsAForcedFailover(t *testing.T) {
	t.Parallel()
	long := strings.Repeat("word ", 100)
	for _, happened := range []string{"Cause.", long} {
		text := brief(monitor.Diagnosis{Happened: happened, Action: long + "Or replace the primary: lockstepctl failover --force"})
		require.Contains(t, text, "See lockstepctl explain, also about a forced failover")
		require.LessOrEqual(t, len(text), maxBrief+1)
	}
}

func TestServerThatDeniesTheLoginRuns(t *testing.T) {
	denies := monitor.ServerView{State: []string{"Auth Error"}}
	v := monitor.View{Servers: []monitor.ServerView{denies, denies, {State: []string{"Down"}}}}
	require.Contains(t, statusOf(v).Text, "no primary, 2 of 3 servers run, but the monitor cannot log in to 2. ")
}

func TestServerWithoutAnAddressIsNotCountedAsDown(t *testing.T) {
	unresolved := monitor.ServerView{Evidence: "name does not resolve"}
	v := monitor.View{Servers: []monitor.ServerView{unresolved, unresolved, unresolved}}
	require.Contains(t, statusOf(v).Text, "no primary, name lookups fail for 3 of 3 servers. ")
	v.Servers = []monitor.ServerView{{Evidence: "not asked yet"}}
	require.Contains(t, statusOf(v).Text, "no primary, no server has been probed yet. ")
}
