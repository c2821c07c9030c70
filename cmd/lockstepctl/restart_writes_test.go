package main

import (
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
)

func TestWritesAfterARestartAreForecast(t *testing.T) { testRestartWrites(t, "") }

func TestWritesAfterARestartAreForecastOnMySQL(t *testing.T) { testRestartWrites(t, testdb.MySQL) }

func testRestartWrites(t *testing.T, version string) {
	suite.Extended(t)
	u := newUnprepared(t, version)
	const tomorrow = " NOW() + INTERVAL 1 DAY "
	u.Primary().MustExec(t, "CREATE TABLE app.`it's` (id INT PRIMARY KEY) ENGINE=MEMORY",
		"CREATE EVENT app.once ON SCHEDULE AT"+tomorrow+"DO DO 1",
		"CREATE EVENT app.ending ON SCHEDULE EVERY 1 HOUR ENDS"+tomorrow+"DO DO 1",
		"CREATE EVENT app.kept ON SCHEDULE AT"+tomorrow+"ON COMPLETION PRESERVE DO DO 1",
		"CREATE EVENT app.endless ON SCHEDULE EVERY 1 HOUR DO DO 1")
	config, err := os.ReadFile(u.config)
	require.NoError(t, err)
	require.Contains(t, string(config), "auto_flashback = true", "check then examines every table")
	prepared := u.prepare(t, "--apply")
	require.Equal(t, exitOK, prepared.code, prepared.stderr)
	require.NoError(t, u.WaitSync(t.Context()))

	replica, logged := u.Replicas()[0], "SELECT @@global.gtid_binlog_state"
	if replica.MySQL() {
		logged = "SELECT @@global.gtid_executed"
	}
	require.NoError(t, replica.Stop(t.Context()))
	require.NoError(t, replica.Restart(t.Context()))
	before := replica.MustQuery(t, logged)
	checked := ctl(t, "check", "--config", u.config, "--timeout=1m")
	for _, r := range []result{prepared, u.prepare(t), checked} {
		text := strings.Join(strings.Fields(r.stdout), " ")
		require.Contains(t, text, "these MEMORY tables: app.it's;")
		require.Contains(t, text, "their last run: app.ending, app.once;")
	}
	require.Contains(t, checked.stdout, "(MEMORY)")
	require.Equal(t, before, replica.MustQuery(t, logged), "the search has made the replica errant")

	require.NoError(t, replica.Stop(t.Context())) // MySQL logs nothing once it has read the statistics of the table
	require.NoError(t, replica.Restart(t.Context()))
	replica.MustQuery(t, "SELECT COUNT(*) FROM app.`it's`")
	require.NotEqual(t, before, replica.MustQuery(t, logged), "the note is untrue")
}
