package integration

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
)

// TestErrantRunbookKeepsTheRelayLog runs the manual's statements when only relay logs have the last commits.
func TestErrantRunbookKeepsTheRelayLog(t *testing.T) {
	t.Parallel()
	c := prepared(t, 3)
	s1, connecting, stopped := c.Servers[0], c.Servers[1], c.Servers[2]
	if s1.MySQL() {
		t.Skip("the recipe is for MariaDB")
	}
	s1.MustExec(t, "CREATE TABLE app.last (id INT PRIMARY KEY)")
	require.NoError(t, c.WaitSync(t.Context()))
	block := section(t, "runbooks/errant.md", "## If no data was changed", "")[0][2]
	block = strings.ReplaceAll(block, "0-1-200", s1.MustQuery(t, "SELECT @@gtid_binlog_state"))
	recipe := regexp.MustCompile(`(?m)^[^;\n]+`).FindAllString(block, -1)
	for _, s := range c.Replicas() {
		s.MustExec(t, "FLUSH PRIVILEGES")
	}
	for id := range 20 {
		s1.MustExec(t, fmt.Sprintf("INSERT INTO app.last VALUES (%d)", id))
	}
	confirmed := s1.MustQuery(t, "SELECT @@gtid_binlog_pos")
	for _, s := range c.Replicas() {
		suite.Eventually(t, func(t testing.TB) bool {
			status := mustStatus(t, s)
			return status["Gtid_IO_Pos"] == confirmed && status["Slave_SQL_Running"] == "No"
		}, time.Minute, 20*time.Millisecond, "the replica has received what it cannot apply")
	}
	stopped.MustExec(t, "STOP SLAVE IO_THREAD")
	require.NoError(t, s1.Kill())

	connecting.MustExec(t, recipe...)
	stopped.MustExec(t, recipe[:len(recipe)-1]...)
	followApplyingARelayLog(t, stopped)
	for _, s := range c.Replicas() {
		suite.Eventually(suite.Safety(t), func(t testing.TB) bool {
			return s.MustQuery(t, "SELECT CONCAT(COUNT(*), ' ', @@gtid_binlog_pos) FROM app.last") == "20 "+confirmed
		}, time.Minute, 20*time.Millisecond, "%s has every confirmed row", s.Name())
	}
}

// followApplyingARelayLog runs the numbered steps of that section on a MariaDB replica.
func followApplyingARelayLog(t *testing.T, s *testdb.Server) {
	t.Helper()
	page, err := os.ReadFile("../docs/runbooks/relay-log.md")
	require.NoError(t, err)
	_, text, _ := strings.Cut(string(page), "## Applying a relay log")
	text, _, _ = strings.Cut(text, "\n#")
	steps := regexp.MustCompile("(?m)^\\d\\. [^`]*`([^`]+)`").FindAllStringSubmatch(text, -1)
	require.Len(t, steps, 4)
	s.MustExec(t, steps[0][1])
	at := mustStatus(t, s)
	s.MustExec(t, fmt.Sprintf(strings.ReplaceAll(steps[1][1], "…", "%s"), at["Relay_Log_File"], at["Relay_Log_Pos"]), steps[2][1])
	suite.Eventually(suite.Safety(t), func(t testing.TB) bool {
		return s.MustQuery(t, "SELECT @@gtid_slave_pos") == at["Gtid_IO_Pos"]
	}, time.Minute, 20*time.Millisecond, "the relay log is applied")
	s.MustExec(t, strings.Split(steps[3][1], "; ")...)
}
