package integration

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

func TestStopHookKillsOnlyTheShownHolderOfABackupLock(t *testing.T) {
	t.Parallel()
	suite.Extended(t)
	c := preparedWith(t, 3, testdb.Options{Accounts: []testdb.Account{account("backup", "RELOAD ON *.*")}})
	s1 := c.Primary()
	if s1.MySQL() {
		t.Skip("MySQL needs no plugin")
	}
	m := leader(t, configOf(c, slower))
	holder, other := mustConnect(t, s1, "backup"), mustConnect(t, s1, "backup")
	hook := to("s2")
	hook.From, hook.DryRun = "s1", true
	plan := func() string { return fmt.Sprintf("%+v", *accepted(t, m, hook).Plan) }

	holder.run("BACKUP STAGE START")
	require.Regexp(t, fmt.Sprintf(`to a backup \([\d,]*\b%d\b`, other.id), plan(), "without the plugin")
	holder.run("BACKUP STAGE END")

	const cannotOpenLibrary = 1126
	if mustConnect(t, s1, testdb.RootUser).code("INSTALL SONAME 'metadata_lock_info'") == cannotOpenLibrary {
		t.Skip("this build lacks the plugin")
	}
	for _, statements := range [][]string{
		{"BACKUP STAGE START"}, {"BACKUP STAGE FLUSH"}, {"BACKUP STAGE BLOCK_DDL"}, {"BACKUP STAGE BLOCK_COMMIT"},
		{"BACKUP STAGE END", "FLUSH TABLES WITH READ LOCK"},
	} {
		holder.run(statements...)
		require.Contains(t, plan(), fmt.Sprintf("to a backup (%d)", holder.id), statements)
	}
	hook.DryRun = false
	rec := endOf(t, m, accepted(t, m, hook).ID, time.Minute)
	require.Equal(t, operation.Done, rec.Outcome, rec.Detail)
	require.Error(t, holder.conn.PingContext(t.Context()))
	other.run("DO 0")
}
