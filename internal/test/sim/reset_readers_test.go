package sim

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/monitor"
)

// interruptDisconnection asks for a reset, and calls do after the n-th batch from the first STOP on. It reports whether that
// batch came before the record of the first deletion.
func (c *cluster) interruptDisconnection(to string, n int, do func(*cluster, *instance)) (reached bool) {
	leader, last, batches := c.leader(), time.Duration(0), 0
	c.onStatement = func(m *instance, _ *server, sql string) {
		if strings.Contains(sql, `"histories"`) {
			c.onStatement = nil
		} else if m == leader && c.w.now != last && (batches > 0 || strings.Contains(sql, "IO_THREAD")) {
			if last, batches = c.w.now, batches+1; batches == n {
				c.w.after(0, func() { do(c, m) })
			}
		}
	}
	c.command(leader, monitor.Command{Action: monitor.ActResetReplication, Server: to})
	c.pass(2 * time.Second)
	c.onStatement = nil
	return batches >= n
}

// A pause rules out the rejoins that would otherwise hide a missing rollback.
func TestResetInterruptedAmongStoppedReplicas(t *testing.T) {
	t.Parallel()
	suite.Extended(t)
	for _, flavor := range []string{"MariaDB", "MySQL"} {
		for _, how := range interruptions {
			if flavor == "MySQL" && how.name == "restarted" {
				continue // that monitor can go on to the deletion, which is simulated only for MariaDB
			}
			for _, paused := range []bool{false, true} {
				for _, to := range []string{"s1", "s2"} {
					t.Run(fmt.Sprint(flavor, "/", how.name, "/", paused, "/", to), func(t *testing.T) {
						t.Parallel()
						for n := 1; ; n++ {
							c := installedCluster(t, flavor)
							if paused {
								c.command(c.leader(), monitor.Command{Action: monitor.ActPause})
								c.pass(time.Second)
							}
							if !c.interruptDisconnection(to, n, how.do) {
								require.Greater(t, n, 3)
								return
							}
							c.pass(interruptionLasts)
							require.Nil(t, c.w.failed, n)
							p := c.servers[0]
							if p.readOnly {
								p = c.byName(to)
							}
							c.starAround(t, p)
							require.True(t, p.semi.primary && c.confirmsOn(p), n)
						}
					})
				}
			}
		}
	}
}
