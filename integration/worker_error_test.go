package integration

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/monitor"
)

// TestMySQLErrorOfAWorker: a row collides on both replicas, and the monitor may read the workers' errors only on s2.
func TestMySQLErrorOfAWorker(t *testing.T) {
	t.Parallel()
	suite.Extended(t)
	c := cloneable(t, 3, "--replica-parallel-workers=2")
	s1, s2, s3 := c.Servers[0], c.Servers[1], c.Servers[2]
	unlogged := func(sql string) []string {
		return []string{"SET sql_log_bin=0", "SET GLOBAL super_read_only=0", sql, "SET GLOBAL super_read_only=1", "SET sql_log_bin=1"}
	}
	const insert = "INSERT INTO app.pins VALUES ('secret')"
	s1.MustExec(t, "CREATE TABLE app.pins (pin CHAR(9) PRIMARY KEY)")
	require.NoError(t, c.WaitSync(t.Context()))
	s2.MustExec(t, unlogged(insert)...)
	s3.MustExec(t, unlogged(insert)...)
	s3.MustExec(t, unlogged("REVOKE SELECT ON performance_schema.* FROM monitor")...)
	s1.MustExec(t, insert)

	m := start(t, configOf(c, slower, byHand))
	v := until(t, m, 20*time.Second, "the worker's error is known", allOf(hasFault("not_replicating", "s3"), func(v monitor.View) bool {
		f, _ := faultOf(v, "not_replicating", "s2")
		return strings.Contains(f.Text, "on table app.pins; Duplicate entry [...] for key 'pins.PRIMARY'")
	}))
	require.NotContains(t, fmt.Sprintf("%+v", v), "secret")

	denied, _ := faultOf(v, "not_replicating", "s3")
	message, err := s3.QueryString(t.Context(), regexp.MustCompile(`SELECT .*>0`).FindString(denied.Remedy))
	require.NoError(t, err, denied.Remedy)
	require.Contains(t, message, "Duplicate entry 'secret'")

	s3.MustExec(t, unlogged("DELETE FROM app.pins")...)
	s3.MustExec(t, printedSQL.FindAllString(denied.Remedy, -1)...)
	until(t, m, 20*time.Second, "s3 replicates", replicates("s3", "s1"))
}
