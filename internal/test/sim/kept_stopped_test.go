package sim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/monitor"
)

func TestStoppedReplicaThatMissesAMoveStaysStopped(t *testing.T) {
	t.Parallel()
	suite.Extended(t)
	inMaintenance := func(c *cluster, to string) {
		for _, cmd := range []monitor.Command{
			{Action: monitor.ActMaintenance, Server: "s3", Value: "on"}, switchoverTo(to), {Action: monitor.ActMaintenance, Server: "s3"},
		} {
			c.pass(15 * time.Second)
			c.command(c.leader(), cmd)
		}
	}
	cutAfter := func(prefix string) func(*cluster, string) {
		return func(c *cluster, to string) {
			inMaintenance(c, to)
			c.afterStatement(c.servers[2], prefix, func(m *instance) {
				c.restart(m.index, 30*time.Second, func(m *instance) { c.kill(m, false) })
				c.servers[2].threads(false, "", "IO_THREAD", &answer{}) // as if the batch had ended there
			})
		}
	}
	for name, miss := range map[string]func(c *cluster, to string){
		"maintenance":                        inMaintenance,
		"the monitor dies during the rejoin": cutAfter("START"),
		"silent": func(c *cluster, to string) {
			c.servers[2].freeze(c.w.now + 40*time.Second)
			c.pass(15 * time.Second)
			c.command(c.leader(), switchoverTo(to))
		},
	} {
		for _, flavor := range []string{"MariaDB", "MySQL"} {
			for _, threads := range []string{"", "SQL_THREAD"} {
				t.Run(name+"/"+flavor+"/"+threads, func(t *testing.T) {
					t.Parallel()
					c := installedCluster(t, flavor)
					link := c.servers[2].links[0]
					link.s.byHand(false, link, threads)
					c.pass(5 * time.Second)
					require.True(t, link.kept.binding)
					for _, to := range []*server{c.servers[1], c.servers[0]} {
						miss(c, to.name)
						c.pass(90 * time.Second)
						require.Nil(t, c.w.failed)
						require.Equal(t, to.name, link.from.name)
						require.True(t, link.connected)
						require.False(t, link.sql)
					}
				})
			}
		}
	}
}
