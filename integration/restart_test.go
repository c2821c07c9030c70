package integration

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// TestRestartedPrimaryBehindItsReplicas starts the primary again without a
// transaction that its replicas have: it must not be offered.
func TestRestartedPrimaryBehindItsReplicas(t *testing.T) {
	t.Parallel()
	c := testdb.NewCluster(t, 3, testdb.ClusterOptions{})
	c.Primary().MustExec(t, "CREATE TABLE app.t (id INT PRIMARY KEY)", "INSERT INTO app.t VALUES (1)")
	require.NoError(t, c.WaitSync(t.Context()))
	m := start(t, configOf(c))
	until(t, m, 10*time.Second, "s1 is offered", offers("s1"))
	time.Sleep(3 * time.Second) // the uptime of a server is known to a second

	require.NoError(t, c.Primary().Kill())
	until(t, m, 10*time.Second, "nothing is offered", func(v monitor.View) bool { return v.Primary == nil })
	// What a crash without sync_binlog does, done by hand: the replicas have more.
	for _, s := range c.Replicas() {
		s.MustExec(t, "STOP SLAVE", "SET SESSION gtid_domain_id=0, server_id=1, gtid_seq_no=1000", "INSERT INTO app.t VALUES (2)")
	}
	require.NoError(t, c.Primary().Restart(t.Context()))
	until(t, m, 10*time.Second, "the refusal is stated", func(v monitor.View) bool {
		require.Nil(t, v.Primary, "a primary that lost transactions was offered")
		return contains(v.Reason, "s1", "lacks transactions", "s2 has transactions that it lacks (0-1-1000")
	})
}

// TestSemiSyncOfAPrimaryThatStartsAnew kills the primary in place: my.cnf makes it a replica,
// read-only and without the primary side of semi-sync. It has both back when clients write again.
func TestSemiSyncOfAPrimaryThatStartsAnew(t *testing.T) {
	t.Parallel()
	for name, enforced := range map[string]bool{"enforced": true, "by a person": false} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := semiSync(t, 3)
			p := c.Primary()
			m := leader(t, configOf(c, operating, policy(func(p *operation.Policy) {
				p.AutoFailover, p.AutoRejoin, p.EnforceReadOnly, p.EnforceWritable = false, enforced, false, enforced
			})))
			require.Equal(t, "1", p.MustQuery(t, "SELECT @@rpl_semi_sync_master_enabled"))
			require.NoError(t, p.Kill())
			require.NoError(t, p.Restart(t.Context(), "--read-only=1", "--rpl-semi-sync-master-timeout=10000"))
			if !enforced {
				until(t, m, 10*time.Second, "it is named", hasFault("read_only_primary", "s1"))
				p.MustExec(t, "SET GLOBAL read_only=0")
				v := until(t, m, 10*time.Second, "what it lacks is named", hasFault("semi_sync_lost", "s1"))
				f, _ := faultOf(v, "semi_sync_lost", "s1")
				statements, _, _ := strings.Cut(f.Remedy, "; -- on s1")
				p.MustExec(t, strings.Split(statements, "; ")...)
			}
			until(t, m, 10*time.Second, "it is offered, and has no fault", func(v monitor.View) bool { return offers("s1")(v) && len(v.Faults) == 0 })
			require.Equal(t, "1", p.MustQuery(t, "SELECT @@rpl_semi_sync_master_enabled"))
			require.Equal(t, "1", p.MustQuery(t, "SELECT @@rpl_semi_sync_master_timeout > 86400000*365"))

			// What somebody sets on a primary that runs is respected, also when it starts anew.
			p.MustExec(t, "SET GLOBAL rpl_semi_sync_master_enabled=0")
			until(t, m, 10*time.Second, "it is seen", func(v monitor.View) bool {
				return strings.Contains(strings.Join(v.Notes, " "), "rpl_semi_sync_master_enabled is OFF")
			})
			require.Equal(t, "0", p.MustQuery(t, "SELECT @@rpl_semi_sync_master_enabled"))
		})
	}
}
