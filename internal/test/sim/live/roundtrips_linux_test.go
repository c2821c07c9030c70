package live

import (
	"database/sql"
	"flag"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-sql-driver/mysql"
	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/base/lockconn"
	"github.com/lockstep-ha/lockstep/monitor"
)

var showTrips = flag.Bool("trips", false, "print the traces of TestRoundTrips even if it passes")

// TestRoundTrips counts the sequential round trips for which a client in the third site cannot write. They include the
// replica's own handshake, but not dead_primary_delay. Lower a budget when you save a round trip.
func TestRoundTrips(t *testing.T) {
	const portCheck = 2 // the forecast includes the write port's check, which may wait for another
	for _, x := range []struct {
		name   string
		begin  func(*sites)
		delay  time.Duration
		budget float64
	}{
		{name: "crash", begin: func(s *sites) { s.Crash(0) }, delay: deadDelay, budget: lockconn.FailoverRoundTrips - portCheck},
		{name: "switchover", begin: (*sites).beginSwitchover, budget: 26},
	} {
		// The event can come at any point between two ticks.
		for phase := time.Duration(0); phase < interval; phase += interval / 2 {
			t.Run(x.name+"/"+phase.String(), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					s := newSites(t)
					time.Sleep(10*interval + phase)
					began := time.Now()
					defer func() {
						if t.Failed() || *showTrips {
							t.Log("\n" + s.trace.since(began))
						}
					}()
					x.begin(s)
					began = time.Now()
					s.insert()
					trips := roundTrips(time.Since(began) - x.delay)
					t.Logf("%.1f round trips, and a delay of %.1f", trips, roundTrips(x.delay))
					require.LessOrEqual(t, trips, x.budget, "sequential round trips without writes")
				})
			})
		}
	}
}

// beginSwitchover returns when the announcement is over and the clients are held.
func (s *sites) beginSwitchover() {
	leader := s.leader()
	_, err := leader.Command(s.t.Context(), monitor.Command{Action: monitor.ActSwitchover, Server: "s2"})
	require.NoError(s.t, err)
	s.until("the clients are held", func() bool { return leader.View().Drain.Holds("s1") })
}

// insert waits until m3 offers a primary other than s1, logs in there, and commits a row.
func (s *sites) insert() {
	cfg := mysql.NewConfig()
	cfg.User, cfg.Net, cfg.DialFunc, cfg.ReadTimeout = "app", "tcp", s.dialer("app"), patience
	s.until("m3 offers a new primary", func() bool {
		p, _, ok := s.monitors[2].Primary()
		cfg.Addr = p.Address
		return ok && p.Name != "s1"
	})
	connector, err := mysql.NewConnector(cfg)
	require.NoError(s.t, err)
	db := sql.OpenDB(connector)
	defer db.Close()
	_, err = db.ExecContext(s.t.Context(), "INSERT INTO app.t VALUES (1)")
	require.NoError(s.t, err)
	s.trace.add("app3", "-- the commit is confirmed")
}
