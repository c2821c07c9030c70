package integration

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/monitor"
)

func TestChangesByHandStay(t *testing.T) {
	onBothFlavors(t, func(t *testing.T, c *testdb.Cluster) {
		m, primary, replica := leader(t, configOf(c)), c.Servers[0], c.Servers[2]
		watched := func() {
			untilServers(t, m, 5*time.Second, "all servers have a baseline", func(t testing.TB) bool {
				return strings.Count(keptRow(t, primary, "by hand"), `"settled":true`) == 3 &&
					keptRow(t, primary, "intact") == `["s1","s2","s3"]`
			})
		}
		rejoin := func() {
			until(t, m, 10*time.Second, "the change is reported", hasRemedy("not_joined", "s3", "lockstepctl rejoin s3"))
			require.Equal(suite.Safety(t), "rescue", replica.MustQuery(t, "SHOW DATABASES LIKE 'rescue'"))
			ended(t, m, accepted(t, m, monitor.Command{Action: monitor.ActRejoin, Server: "s3"}).ID, 10*time.Second)
		}
		drop := func(first ...string) {
			primary.MustExec(t, "CREATE DATABASE rescue")
			inSync(t, c, "s1")
			watched()
			replica.MustExec(t, first...)
			primary.MustExec(t, "DROP DATABASE rescue")
		}

		drop("STOP REPLICA IO_THREAD")
		rejoin()

		drop("STOP REPLICA", "RESET REPLICA ALL")
		primary.MustExec(t, "SET GLOBAL read_only=1")
		m.stop()
		m = start(t, configOf(c))
		until(t, m, 10*time.Second, "the next monitor reports read_only", hasRemedy("read_only_primary", "s1", "lockstepctl resume"))
		ticksLater(t, m, 5, func(v monitor.View) { require.Nil(suite.Safety(t), v.Primary) })
		require.Contains(t, accepted(t, m, monitor.Command{Action: monitor.ActResume}).Text, "make s1 writable")
		rejoin()

		watched()
		host, port := splitAddr(t, replica.Addr())
		change := "CHANGE MASTER TO MASTER_HOST='" + host + "', MASTER_PORT=" + port
		if primary.MySQL() {
			change = "CHANGE REPLICATION SOURCE TO SOURCE_HOST='" + host + "', SOURCE_PORT=" + port
		}
		primary.MustExec(t, change)
		f, _ := faultOf(until(t, m, 5*time.Second, "the channel is reported", hasFault("unused_channel", "s1")), "unused_channel", "s1")
		remedy, _, _ := strings.Cut(f.Remedy, ";")
		primary.MustExec(t, remedy)
		until(t, m, 5*time.Second, "all is well", allOf(offers("s1"), noFaults))
	})
}
