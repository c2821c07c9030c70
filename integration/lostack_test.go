package integration

import (
	"fmt"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// loseAcknowledgements disconnects the replicas after two commits were sent to them and before they could reply.
// MariaDB does not ask again when they reconnect, and those two commits block all later ones.
func loseAcknowledgements(t *testing.T, c *testdb.Cluster) {
	t.Helper()
	p := c.Primary()
	for _, r := range c.Replicas() {
		require.NoError(t, r.Freeze())
	}
	sent := func(t testing.TB) int {
		n, err := strconv.Atoi(p.MustQuery(t,
			"SELECT VARIABLE_VALUE FROM information_schema.GLOBAL_STATUS WHERE VARIABLE_NAME='Rpl_semi_sync_master_net_waits'"))
		require.NoError(t, err)
		return n
	}
	for id := range 2 {
		want := sent(t) + len(c.Replicas())
		go func() { _ = p.Exec(t.Context(), fmt.Sprintf("INSERT INTO app.t (id) VALUES (%d)", id)) }()
		suite.Eventually(t, func(t testing.TB) bool { return sent(t) >= want }, time.Minute, 10*time.Millisecond)
	}
	endReplicas(t, p)
	for _, r := range c.Replicas() {
		require.NoError(t, r.Thaw())
	}
}

func TestPrimaryThatLostAcknowledgementsIsKept(t *testing.T) {
	suite.Extended(t) // slow
	t.Parallel()
	c := prepared(t, 3)
	c.Primary().MustExec(t, "CREATE TABLE app.t (id INT PRIMARY KEY, v INT)")
	require.NoError(t, c.WaitSync(t.Context()))
	loseAcknowledgements(t, c)
	m := start(t, configOf(c))
	commitsOn(t, c.Primary(), 2)
	require.NoError(suite.Safety(t), c.WaitSync(t.Context()))
	until(t, m, time.Minute, "s1 is healthy", func(v monitor.View) bool {
		return offers("s1")(v) && v.Outage == nil && v.Readiness.Ready && noFaults(v)
	})
	require.Empty(t, m.Operations())
	for _, s := range c.Servers {
		require.Equal(suite.Safety(t), "3", s.MustQuery(t, "SELECT COUNT(*) FROM app.t"))
	}
}

// The empty transaction of a release can be the only commit that waits on a former primary. read_only does not wait for it.
func TestEmptyTransactionOnAFormerPrimaryIsFlashedBack(t *testing.T) {
	suite.Extended(t) // slow
	t.Parallel()
	h := newFlashback(t, testdb.MySQL, true)
	p := h.Primary()
	id := p.MustQuery(t, "SELECT @@server_uuid") + ":1000"
	client := mustConnect(t, p, testdb.RootUser)
	client.exec("SET GTID_NEXT='" + id + "'")
	require.NoError(t, p.Freeze())
	until(t, h.m, healLimit, "both replicas have left s1", func(v monitor.View) bool {
		return replicates("s3", "s2")(v) || replicates("s2", "s3")(v)
	})
	go func() { _, _ = client.conn.ExecContext(t.Context(), "COMMIT") }()
	require.NoError(t, p.Thaw())
	h.finished(t, operation.Flashback)
	until(t, h.m, healLimit, "s1 has rejoined", func(v monitor.View) bool { return replicates("s1", "s2")(v) || replicates("s1", "s3")(v) })
	require.Equal(suite.Safety(t), "0", p.MustQuery(t, "SELECT GTID_SUBSET('"+id+"', @@global.gtid_executed)"))
}
