package integration

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/base/serversql"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/monitor"
)

// TestTakeoverByAnotherTool moves the primary as a tool does that knows nothing of semi-sync, while Lockstep only watches.
func TestTakeoverByAnotherTool(t *testing.T) {
	for name, passive := range map[string]bool{"the monitor ends the wait": false, "a passive monitor names the statement": true} {
		t.Run(name, func(t *testing.T) {
			onBothFlavors(t, func(t *testing.T, c *testdb.Cluster) {
				s1, s2, s3 := c.Servers[0], c.Servers[1], c.Servers[2]
				m := start(t, configOf(c, slower, byHand, func(cfg *monitor.Config) { cfg.Passive = passive }))
				until(t, m, 20*time.Second, "it watches", func(v monitor.View) bool {
					return replicates("s3", "s1")(v) && (passive || settled(v))
				})
				follow := func(s *testdb.Server) {
					s.MustExec(t, "STOP REPLICA", s.ChangeSource(s2.Host(), s2.Port()), "START REPLICA")
				}
				follow(s3)
				s1.MustExec(t, "SET GLOBAL read_only=1")
				require.NoError(t, c.WaitSync(t.Context()))
				s2.MustExec(t, "STOP REPLICA", "RESET REPLICA ALL", "SET GLOBAL read_only=0")
				if !s1.MySQL() {
					s1.MustExec(t, "SET GLOBAL gtid_slave_pos=@@gtid_binlog_pos")
				}
				follow(s1)
				for id := 2; id <= 4; id++ {
					s2.MustExec(t, fmt.Sprintf("INSERT INTO app.t VALUES (%d, 0)", id))
				}

				if passive {
					mender{m, s1}.mend(t, "applier_waits")
				} else {
					v := until(t, m, 20*time.Second, "the new primary lacks semi-sync", hasFault("semi_sync_lost", "s2"))
					require.NotContains(t, faultText(v, "semi_sync_lost"), "has restarted")
				}
				until(t, m, 20*time.Second, "s1 applies the writes", func(monitor.View) bool {
					rows, err := s1.QueryString(t.Context(), "SELECT COUNT(*) FROM app.t")
					return err == nil && rows == "4"
				})
			})
		})
	}
}

func TestStillReadOnlyFailsOnAPrimary(t *testing.T) {
	onBothFlavors(t, func(t *testing.T, c *testdb.Cluster) {
		require.EqualValues(t, 1242, mustConnect(t, c.Primary(), testdb.AppUser).code(serversql.StillReadOnly))
		require.Zero(t, mustConnect(t, c.Replicas()[0], testdb.AppUser).code(serversql.StillReadOnly))
	})
}
