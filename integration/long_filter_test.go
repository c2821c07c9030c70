package integration

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	onboard "github.com/lockstep-ha/lockstep/internal/app/onboard/inspect"
	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

// TestLongFilterIsReadWhole has a list that SHOW VARIABLES cuts, as does the replica status of MariaDB 11.8. It lists databases,
// which the servers show in the given order.
func TestLongFilterIsReadWhole(t *testing.T) {
	suite.Extended(t)
	t.Parallel()
	var names, args []string
	for i := range 2000 {
		names = append(names, fmt.Sprintf("session_cache_for_customer_%04d", i))
		args = append(args, "--replicate-ignore-db="+names[i])
	}
	list := strings.Join(names, ",")
	c := preparedWith(t, 3, testdb.Options{ExtraArgs: args})
	if c.Primary().MySQL() {
		t.Skip("MySQL cuts no filter")
	}
	cfg := configOf(c)
	m := start(t, cfg)
	until(t, m, time.Minute, "it is ready", allOf(readyToFailOver, noFaults))

	login := cfg.Servers[1]
	login.User, login.Password = cfg.User, cfg.Password
	conn, err := onboard.Open(t.Context(), onboard.LoginOf(login))
	require.NoError(t, err)
	defer conn.Close()
	seen, err := conn.Read(t.Context(), topology.Settings{Name: "s2"})
	require.NoError(t, err)
	require.Equal(t, list, seen.Variables["replicate_ignore_db"])
	require.Equal(t, []string{"replicate_ignore_db=" + list}, seen.Replication[0].Filters)

	c.Servers[1].MustExec(t, "STOP SLAVE SQL_THREAD", "SET GLOBAL replicate_ignore_db='"+list+",zoo'", "START SLAVE SQL_THREAD")
	until(t, m, time.Minute, "a difference at the end shows", func(v monitor.View) bool {
		return strings.Contains(fmt.Sprint(v.Servers[1].State), topology.LabelDrained)
	})
	require.NotContains(t, m.View().Servers[2].State, topology.LabelDrained)
	require.NoError(t, c.Servers[0].Kill())
	until(t, m, time.Minute, "it has failed over", otherThan("s1"))
	require.Equal(suite.Safety(t), "s3", endOfLast(t, m, operation.Failover).To)
}
