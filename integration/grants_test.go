package integration

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// TestPrintedGrantsSuffice lets a monitor do all it can do with the privileges that
// lockstepctl prints, both for this version and without naming one.
//
// Unprepared: the accounts are set up by hand.
func TestPrintedGrantsSuffice(t *testing.T) {
	t.Parallel()
	c := semiSync(t, 3)
	version := c.Primary().MustQuery(t, "SELECT VERSION()")
	c.Primary().MustExec(t, printedGrants(t, "looker", "look")...)
	c.Primary().MustExec(t, printedGrants(t, "default", "secret", "--operate")...)
	c.Primary().MustExec(t, printedGrants(t, "named", "secret", "--operate", "--for", version)...)
	require.NoError(t, c.WaitSync(t.Context()))

	as := func(user, password string) func(*monitor.Config) {
		return func(cfg *monitor.Config) { cfg.User, cfg.Password = user, password }
	}
	faultless := func(v monitor.View) bool {
		return settled(v) && len(v.Faults) == 0
	}
	look := start(t, configOf(c, as("looker", "look")))
	until(t, look, 10*time.Second, "an account that may look sees all", faultless)
	look.stop()

	at := "s1"
	for _, user := range []string{"default", "named"} {
		c.Servers[0].MustExec(t, "SET SESSION sql_log_bin=0", "CREATE EVENT app."+user+later+"SELECT 1")
		m := start(t, configOf(c, operating, as(user, "secret"), func(cfg *monitor.Config) {
			cfg.Policy.EnforceReadOnly = true
			cfg.Policy.FailoverBlock = -1
			cfg.Policy.MayDiffer = []string{"event_scheduler"} // the events only have to be moved
		}))
		until(t, m, 10*time.Second, "settles without a fault", faultless)
		to := map[string]string{"s1": "s2", "s2": "s3", "s3": "s1"}[at]
		reply, err := m.Command(t.Context(), monitor.Command{Action: monitor.ActSwitchover, Server: to})
		require.NoError(t, err)
		until(t, m, 10*time.Second, "the switchover ends", func(v monitor.View) bool { return v.Operations.Running == nil && offers(to)(v) })
		rec, _ := m.Operation(reply.ID)
		require.Equal(t, operation.Done, rec.Outcome, "%+v", rec)
		unwarned(t, rec)

		server := byName(t, c, to)
		require.NoError(t, server.Kill())
		v := until(t, m, 15*time.Second, "it fails over", func(v monitor.View) bool { return v.Primary != nil && v.Primary.Name != to })
		require.NoError(t, server.Restart(t.Context()))
		until(t, m, 20*time.Second, "the old primary is rejoined", replicates(to, v.Primary.Name))
		rec = endOfLast(t, m, operation.Failover)
		require.Equal(t, operation.Done, rec.Outcome, "%+v", rec)
		unwarned(t, rec)
		m.stop()
		at = v.Primary.Name
	}
}

// TestFailoverWithoutEvents: an account that may not touch events, with events left alone, is
// enough for all else. What the server refuses it does not cost the locks.
func TestFailoverWithoutEvents(t *testing.T) {
	t.Parallel()
	c := prepared(t, 3)
	c.Primary().MustExec(t, "REVOKE EVENT ON *.* FROM "+testdb.MonitorUser)
	require.NoError(t, c.WaitSync(t.Context()))
	m := leader(t, configOf(c, policy(func(p *operation.Policy) { p.LeaveEvents = true })))
	holder := func() string { return c.Servers[1].MustQuery(t, "SELECT IS_USED_LOCK('maxscale_mariadbmonitor')") }
	held := holder()
	accepted(t, m, monitor.Command{Action: monitor.ActSwitchover, DryRun: true})
	require.NoError(t, c.Servers[0].Kill())
	until(t, m, 10*time.Second, "a replica takes its place", otherThan("s1"))
	require.Equal(t, held, holder())
}

// TestFailoverWithoutAPrivilegeOnOne: the replica that would be promoted refuses to the monitor what
// that takes, which nobody had noticed. Another one with the same data takes its place.
func TestFailoverWithoutAPrivilegeOnOne(t *testing.T) {
	t.Parallel()
	c := prepared(t, 3)
	m := leader(t, configOf(c))
	c.Servers[1].MustExec(t, "SET sql_log_bin=0", "REVOKE READ_ONLY ADMIN, REPLICATION SLAVE ADMIN ON *.* FROM "+testdb.MonitorUser)
	require.NoError(t, c.Servers[0].Kill())
	killed := time.Now()
	until(t, m, time.Minute, "s3 takes its place", offers("s3"))
	t.Logf("after %v", time.Since(killed).Round(time.Millisecond))
}
