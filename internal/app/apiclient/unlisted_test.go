package apiclient

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/internal/app/config/clientfile"
	"github.com/lockstep-ha/lockstep/monitor"
)

// secondary serves the view of a monitor that follows db4, and declines all commands.
func secondary(t *testing.T, name string) (url string) {
	t.Helper()
	v := monitor.View{Cluster: "main", Monitor: monitor.MonitorView{Name: name, Role: election.Secondary},
		Servers:  []monitor.ServerView{{LockOwner: &monitor.OwnerView{}}},
		Monitors: []monitor.PeerView{{Name: name, Self: true, Announced: true}, {Name: "db4", Host: "host4", Announced: true}}}
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodGet {
			_ = json.NewEncoder(w).Encode(v)
			return
		}
		w.WriteHeader(http.StatusConflict)
		_, _ = w.Write([]byte(`{"error":"the primary monitor is db4","code":"not_primary_monitor"}`))
	}))
	t.Cleanup(s.Close)
	return s.URL
}

func TestUnlistedMonitorIsNamedWithTheListToChange(t *testing.T) {
	db2, db3 := secondary(t, "db2"), secondary(t, "db3")
	file := clientfile.File{Path: "own.toml", Servers: []string{db2, db3}}
	for want, given := range map[string]struct{ flag, variable string }{
		"own.toml lists":          {},
		"LOCKSTEP_SERVER lists":   {variable: db2 + "," + db3},
		"all of them in --server": {flag: db2, variable: db3},
	} {
		t.Setenv(ServerEnv, given.variable)
		c, err := Connect(given.flag, "", Access{}, file)
		require.NoError(t, err)
		_, err = c.Command(t.Context(), "main", monitor.Command{Action: monitor.ActAcknowledge})
		require.ErrorContains(t, err, "the primary monitor is db4")
		require.ErrorContains(t, err, want)
		require.Regexp(t, `whenever db4 \(on the host host4\) is .*`+want, c.OutOfReach(t.Context(), "main"))
	}
	c, err := New(secondary(t, "db4"), Access{})
	require.NoError(t, err)
	require.Empty(t, c.OutOfReach(t.Context(), "main"))
}
