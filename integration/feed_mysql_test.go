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

// TestMySQLFeeds moves the primary while replicas have a feed from outside of the cluster, which goes on all the time. What
// it brings the new primary commits only once a replica acknowledges that.
func TestMySQLFeeds(t *testing.T) {
	t.Parallel()
	for _, kind := range []operation.Kind{operation.Failover, operation.Switchover} {
		for _, fed := range [][]int{{1}, {1, 2}} {
			t.Run(fmt.Sprint(kind, " ", len(fed)), func(t *testing.T) { mysqlFeeds(t, kind, fed, 0) })
		}
	}
	// The promotion would never end if the feed committed a transaction during it.
	t.Run("feed stops slowly", func(t *testing.T) { mysqlFeeds(t, operation.Failover, []int{1}, 2*time.Second) })
	t.Run("feed does not stop", func(t *testing.T) { mysqlFeeds(t, operation.Switchover, []int{1}, untilUndone) })
	t.Run("feed waits for an acknowledgement", func(t *testing.T) {
		mysqlFeeds(t, operation.Failover, []int{1}, 0,
			"SET GLOBAL rpl_semi_sync_source_timeout = 3600000", "SET GLOBAL rpl_semi_sync_source_enabled = 1")
	})
}

// untilUndone holds up a feed for longer than a switchover waits for it.
const untilUndone = time.Hour

// mysqlFeeds lets a row lock hold up the feed's applier on s2 for the first part of the move, as long as blocked says.
// The statements in beforeMove run on s2.
func mysqlFeeds(t *testing.T, kind operation.Kind, fed []int, blocked time.Duration, beforeMove ...string) {
	t.Helper()
	c := mysqlCluster(t, 3)
	showWriters(t, c)
	outside := testdb.New(t, testdb.Options{Name: "outside", Version: testdb.MySQL, ServerID: 900, ExtraArgs: testdb.SemiSyncArgs(testdb.MySQL)})
	outside.MustExec(t, "CREATE DATABASE fed", "CREATE TABLE fed.t (id INT PRIMARY KEY)",
		"CREATE TABLE fed.locked (id INT PRIMARY KEY)", "INSERT INTO fed.locked VALUES (1)")
	for _, i := range fed {
		c.Servers[i].MustExec(t, fmt.Sprintf("CHANGE REPLICATION SOURCE TO SOURCE_HOST='%s', SOURCE_PORT=%d, SOURCE_USER='%s', SOURCE_PASSWORD='%s', SOURCE_AUTO_POSITION=1, GET_SOURCE_PUBLIC_KEY=1, SOURCE_CONNECT_RETRY=1 FOR CHANNEL 'feed'",
			outside.Host(), outside.Port(), testdb.ReplUser, testdb.ReplPassword), "START REPLICA FOR CHANNEL 'feed'")
	}
	gets := func(i int) {
		t.Helper()
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		set := outside.MustQuery(t, "SELECT @@global.gtid_executed")
		require.NoError(suite.Safety(t), c.Servers[i].WaitGTID(ctx, set), "s%d has %s of %s", i+1,
			c.Servers[i].MustQuery(t, "SELECT @@global.gtid_executed"), set)
	}
	gets(1)
	// The primary has just been started, and does not lack what they have.
	m := leader(t, configOf(c, operating, slower, policy(func(p *operation.Policy) { p.FailoverBlock = -1 })))
	offersNoOther(t, until(t, m, 5*time.Second, "a primary is offered", settled), "s1")
	accepted(t, m, monitor.Command{Action: monitor.ActPromotion, Server: "s2", Value: "prefer"})
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() {
		defer close(done)
		for n := 1; ctx.Err() == nil; n++ {
			_ = outside.Exec(ctx, fmt.Sprintf("INSERT INTO fed.t VALUES (%d)", n))
			time.Sleep(2 * time.Millisecond)
		}
	}()
	time.Sleep(time.Second)
	if blocked > 0 {
		blocker, err := c.Servers[1].Root().BeginTx(t.Context(), nil)
		require.NoError(t, err)
		_, err = blocker.ExecContext(t.Context(), "SELECT id FROM fed.locked WHERE id = 1 FOR SHARE")
		require.NoError(t, err)
		outside.MustExec(t, "DELETE FROM fed.locked")
		release := time.AfterFunc(blocked, func() { _ = blocker.Rollback() })
		if blocked == untilUndone {
			reply := accepted(t, m, to("s2"))
			until(t, m, 40*time.Second, "s1 stops taking writes", func(v monitor.View) bool { return !offers("s1")(v) })
			until(t, m, 40*time.Second, "s1 takes writes again", offers("s1"))
			release.Reset(0)
			rec := ended(t, m, reply.ID, 40*time.Second)
			require.Equal(t, operation.Undone, rec.Outcome, "%+v", rec)
			require.Contains(t, rec.Detail, "s2 still applies transactions from an external channel")
			cancel()
			<-done
			gets(1)
			c.Primary().MustExec(t, "CREATE TABLE app.after_it (id INT PRIMARY KEY)")
			require.NoError(suite.Safety(t), c.Servers[1].WaitGTID(t.Context(), c.Primary().MustQuery(t, "SELECT @@global.gtid_executed")))
			return
		}
	}
	for _, statement := range beforeMove {
		c.Servers[1].MustExec(t, statement)
	}
	if kind == operation.Failover {
		require.NoError(t, c.Primary().Kill())
	} else {
		accepted(t, m, to("s2"))
	}
	until(t, m, 10*time.Second, "s2 is offered", offers("s2"))
	until(t, m, 40*time.Second, "it ends", func(v monitor.View) bool { return v.Operations.Running == nil })
	rec := lastOf(t, m, kind)
	require.Equal(t, operation.Done, rec.Outcome, "%+v", rec)
	unwarned(t, rec)
	cancel()
	<-done
	write, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	require.NoError(t, c.Servers[1].Exec(write, "CREATE TABLE app.after_it (id INT PRIMARY KEY)"))
	gets(1)
	gets(2)
}
