package sqldriver

import (
	"database/sql"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor/internal/view"
	"github.com/lockstep-ha/lockstep/monitor/routing"
)

func TestServerList(t *testing.T) {
	for list, want := range map[string][]string{
		"a:1,b:2":            {"a:1", "b:2"},
		"a, b":               {"a:3306", "b:3306"},
		"a,b:2":              {"a:3306", "b:2"},
		"a:1,b":              {"a:1", "b:3306"},
		"[::1]:1,[::2]:3306": {"[::1]:1", "[::2]:3306"},
		"a,[::2]":            {"a:3306", "[::2]:3306"},
	} {
		s, err := parseDSN("app:p/w@tcp(" + list + ")/shop?tls=true")
		require.NoError(t, err, list)
		var got []string
		for _, server := range s.monitor.Servers {
			got = append(got, server.Address)
		}
		require.Equal(t, want, got)
		require.Empty(t, s.monitor.TLS.ServerName, list)
		require.Equal(t, "p/w", s.monitor.Password)
	}
}

func TestParameters(t *testing.T) {
	s, err := parseDSN("app@tcp(a,b)/shop?lockstepRead=10s&lockstepHold=0&lockstepUser=x,y&sql_mode=ANSI")
	require.NoError(t, err)
	require.Equal(t, routing.Eventual(10*time.Second), s.level)
	require.Zero(t, s.router.HoldWrites)
	require.Equal(t, []string{"x", "y"}, s.monitor.TrustedLockUsers)
	require.Equal(t, map[string]string{"sql_mode": "ANSI"}, s.router.Config.Params)
}

func TestBadDSN(t *testing.T) {
	for rest, want := range map[string]string{
		"tcp(a:1)/shop":                              "list all servers",
		"unix(/a,/b)/shop":                           "list all servers",
		"tcp(a,)/shop":                               "empty address",
		"tcp(a,a)/shop":                              "the same address",
		"tcp(a,b)/shop?lockstepread=any":             "there are lockstepCA, lockstepCluster",
		"tcp(a,b)/shop?lockstepRead=-1s":             "lockstepRead: write primary",
		"tcp(a,b)/shop?lockstepHold=5":               "lockstepHold: write a duration",
		"tcp(a,b)/shop?lockstepQuorum=none":          "set lockstepURL",
		"tcp(a,b)/?lockstepToken=hunter2":            "need lockstepURL",
		"tcp(a,b)/shop?rejectReadOnly=true":          "remove it",
		"/shop&lockstepURL=http://host:8990":         "write ? before the first parameter",
		"tcp(a,b)/shop?lockstepCA=ca.pem":            "need lockstepURL",
		"/shop?lockstepToken=t&lockstepUrl=http://a": "there are lockstepCA",
		"/shop?lockstepURL=host":                     "not a valid lockstepd URL",
	} {
		_, err := sql.Open("lockstep", "app:hunter2@"+rest)
		require.ErrorContains(t, err, want)
		require.NotContains(t, err.Error(), "hunter2")
	}
}

func TestStartWaitsOnlyForALockThatMayBeTrusted(t *testing.T) {
	v := view.View{Servers: []view.ServerView{{ReadOnly: new(false)}}}
	v.Monitor.Timing.WaitTimeoutMS = 5000
	require.False(t, verifying(v, 0), "no monitor runs")
	v.Servers[0].PrimaryLockOwner = &view.OwnerView{Trusted: true}
	require.True(t, verifying(v, time.Second))
	require.False(t, verifying(v, time.Minute), "the lock is refused for another reason")
	v.Servers[0].ReadOnly = new(true)
	require.False(t, verifying(v, time.Second), "the primary is being replaced")
}

func TestDaemonRefusesToken(t *testing.T) {
	daemon := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.WriteHeader(http.StatusUnauthorized)
		fmt.Fprintf(w, `{"error": %q}`, r.Header.Get("Authorization"))
	}))
	defer daemon.Close()
	db, err := sql.Open("lockstep", "app@/shop?lockstepHold=1h&lockstepToken=t&lockstepURL="+url.QueryEscape(daemon.URL))
	require.NoError(t, err)
	err = db.PingContext(t.Context())
	require.ErrorIs(t, err, routing.ErrNoPrimary)
	require.ErrorContains(t, err, "401 Unauthorized: Bearer t; check lockstepURL")
	require.NoError(t, db.Close())
}
