package integration

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// gets waits until a server has all that another one has logged.
func gets(t *testing.T, s, source *testdb.Server) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if err := s.WaitGTID(ctx, source.MustQuery(t, "SELECT @@gtid_binlog_pos")); err != nil {
		require.NoError(suite.Safety(t), err, "%s", s.MustQuery(t, "SELECT GROUP_CONCAT(COMMAND,' ',COALESCE(STATE,'') SEPARATOR '; ')"+
			" FROM information_schema.PROCESSLIST WHERE USER='system user'"))
	}
}

// shopCluster is a prepared cluster that has written something, and its primary monitor.
func shopCluster(t *testing.T, change ...func(*monitor.Config)) (*testdb.Cluster, running) {
	t.Helper()
	c := prepared(t, 3)
	c.Primary().MustExec(t, "CREATE DATABASE shop")
	require.NoError(t, c.WaitSync(t.Context()))
	return c, leader(t, configOf(c, change...))
}

// feed makes a server replicate from one outside of the cluster too, on connection feed.
func feed(t *testing.T, s *testdb.Server) *testdb.Server {
	t.Helper()
	outside := testdb.New(t, testdb.Options{Name: "outside", ServerID: 900, ExtraArgs: append(testdb.SemiSyncArgs(), "--gtid-domain-id=7")})
	outside.MustExec(t, "RESET MASTER", "CREATE DATABASE fed", "CREATE TABLE fed.t (id INT PRIMARY KEY)")
	feedFrom(t, s, outside)
	return outside
}

func feedFrom(t *testing.T, s, outside *testdb.Server) {
	t.Helper()
	s.MustExec(t, fmt.Sprintf("CHANGE MASTER 'feed' TO MASTER_HOST='%s', MASTER_PORT=%d, MASTER_USER='%s', MASTER_PASSWORD='%s', MASTER_USE_GTID=slave_pos, MASTER_SSL=0, MASTER_CONNECT_RETRY=1",
		outside.Host(), outside.Port(), testdb.ReplUser, testdb.ReplPassword), "START SLAVE 'feed'")
	gets(t, s, outside)
}

// TestFeedsGoOn moves the primary to s2 while s2, or s3, which follows it, has a feed from outside of the cluster.
func TestFeedsGoOn(t *testing.T) {
	t.Parallel()
	for fed, name := range map[int]string{1: "of the new primary", 2: "of another replica"} {
		t.Run(name, func(t *testing.T) {
			c, m := shopCluster(t)
			outside := feed(t, c.Servers[fed])

			reply := accepted(t, m, monitor.Command{Action: monitor.ActSwitchover, Server: "s2"})
			n := 0
			untilServers(t, m, 10*time.Second, "it ends, with an event of the feed in each moment that matters", func(t testing.TB) bool {
				n++
				outside.MustExec(t, fmt.Sprintf("INSERT INTO fed.t VALUES (%d)", n))
				rec, ok := m.Operation(reply.ID)
				return ok && rec.EndedAt != nil
			})
			rec := lastOf(t, m, operation.Switchover)
			require.Equal(t, operation.Done, rec.Outcome, "%+v", rec)
			unwarned(t, rec)
			outside.MustExec(t, "INSERT INTO fed.t VALUES (0)")
			gets(t, c.Servers[fed], outside)
			c.Servers[1].MustExec(t, "CREATE DATABASE after_it")
			gets(t, c.Servers[2], c.Servers[1])
		})
	}
}

// TestFeedDoesNotDecide kills the primary while one replica has a feed from outside of the cluster: the other one takes
// its place, though it has nothing of that.
func TestFeedDoesNotDecide(t *testing.T) {
	t.Parallel()
	c, m := shopCluster(t)
	outside := feed(t, c.Servers[1])
	until(t, m, 5*time.Second, "the other one is next", func(v monitor.View) bool { return v.Operations.Next == "s3" })

	require.NoError(t, c.Primary().Kill())
	until(t, m, 10*time.Second, "s3 is offered", offers("s3"))
	c.Servers[2].MustExec(t, "CREATE DATABASE after_it")
	outside.MustExec(t, "INSERT INTO fed.t VALUES (1)")
	gets(t, c.Servers[1], c.Servers[2])
	gets(t, c.Servers[1], outside)
	require.NoError(t, c.Servers[0].Restart(t.Context()))
	until(t, m, 20*time.Second, "the old primary is rejoined", replicates("s1", "s3"))
}

// TestRestartBesideAFeed: a primary that is started again does not lack what a replica has by a feed.
func TestRestartBesideAFeed(t *testing.T) {
	t.Parallel()
	c, m := shopCluster(t, byHand)
	feed(t, c.Servers[1])
	until(t, m, 5*time.Second, "the feed is seen", hasFault("external_source", "s2"))
	require.NoError(t, c.Primary().Kill())
	until(t, m, 5*time.Second, "its end was seen", func(v monitor.View) bool { return v.Primary == nil })
	require.NoError(t, c.Primary().Restart(t.Context(), "--read-only=0", "--rpl-semi-sync-master-enabled=1"))
	until(t, m, 10*time.Second, "it is the primary again", offers("s1"))
}
