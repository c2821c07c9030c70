package main

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
)

// TestPrepareDelayedMySQL turns GTIDs on under load, while a replica always has transactions left to apply.
func TestPrepareDelayedMySQL(t *testing.T) {
	u := newUnprepared(t, testdb.MySQL, "--gtid-mode=OFF", "--enforce-gtid-consistency=OFF", "--performance-schema=ON")
	late := u.Servers[2]
	delay := func(seconds string) {
		late.MustExec(t, "STOP REPLICA SQL_THREAD", "CHANGE REPLICATION SOURCE TO SOURCE_DELAY="+seconds, "START REPLICA SQL_THREAD")
	}
	delay("3600")
	w := testdb.StartWriter(t.Context(), func() (string, bool) { return u.Primary().Addr(), true },
		testdb.WriterOptions{Timeout: time.Minute, Every: 50 * time.Millisecond})
	require.NoError(t, w.WaitAcked(t.Context(), 5))
	for range 2 {
		r := u.prepare(t, "--apply")
		require.Contains(t, r.stdout, "Run prepare --apply again when its delay of 1h0m0s has passed", r.stderr)
		require.Equal(t, "ON_PERMISSIVE", u.Primary().MustQuery(t, "SELECT @@gtid_mode"))
	}

	// The delay passes for the transactions without GTIDs only.
	require.NoError(t, w.WaitAcked(t.Context(), 5))
	delay("0")
	suite.Eventually(t, func(t testing.TB) bool {
		return late.MustQuery(t, "SELECT @@global.gtid_executed") != ""
	}, time.Minute, 50*time.Millisecond)
	delay("3600")
	require.NoError(t, w.WaitAcked(t.Context(), 5))
	r := u.prepare(t, "--apply", "--wait-timeout=1m")
	require.Contains(t, r.stdout, "The servers are prepared", r.stderr)
	require.Empty(t, w.Stop().Outages)
	status, err := late.ReplicaStatus(t.Context())
	require.NoError(t, err)
	require.Equal(t, []string{"1", "3600"}, []string{status["Auto_Position"], status["SQL_Delay"]})
	lacks, _, _, err := w.Check(t.Context(), late)
	require.NoError(suite.Safety(t), err)
	require.NotEmpty(t, lacks, "it is still behind")

	delay("0")
	require.NoError(suite.Safety(t), u.WaitSync(t.Context()))
	lost, twice, _, err := w.Check(t.Context(), late)
	require.NoError(suite.Safety(t), err)
	require.Empty(suite.Safety(t), append(lost, twice...))
}

// TestPrepareForClone also starts a data directory that prepare has never seen with the drop-in.
func TestPrepareForClone(t *testing.T) {
	u := newUnprepared(t, testdb.MySQL, "--performance-schema=ON")
	text, err := os.ReadFile(u.config)
	require.NoError(t, err)
	u.file(t, "lockstep.toml", strings.Replace(string(text), "\nreplication_user",
		"\nrebuild_user = 'backup'\nrebuild_password_file = '"+u.file(t, "backup", "B4ckup-pw")+"'\nreplication_user", 1))
	r := u.prepare(t, "--apply", "--drop-ins", u.dir)
	require.Contains(t, r.stdout, "The servers are prepared", r.stderr)
	require.Regexp(t, `(?s)Changes pending: 0\..*install this drop-in.*except for their drop-ins.*lockstepctl rolling`, u.prepare(t).stdout)

	const state = "SELECT CONCAT(@@super_read_only, @@rpl_semi_sync_source_enabled, @@rpl_semi_sync_replica_enabled, @@clone_buffer_size > 0)"
	fresh := testdb.New(t, testdb.Options{Version: testdb.MySQL, Name: "s2"})
	u.restartWithDropIn(t, fresh)
	require.Equal(suite.Safety(t), "1011", fresh.MustQuery(t, state))
	require.NoError(t, fresh.Close())
	target := u.Servers[1]
	u.restartWithDropIn(t, target)
	require.Equal(suite.Safety(t), "1011", target.MustQuery(t, state))
	t.Log(target.LogTail(20))

	c := u.monitored(t)
	require.Equal(t, exitOK, ctl(t, "wait", "ready", "--server", c.url).code)
	rebuilt := make(chan result, 1)
	go func() {
		rebuilt <- ctl(t, "call", "rebuild", "s2", "--yes", "--force", "--wait-timeout=5m", "--server", c.url)
	}()
	for target.Running() && len(rebuilt) == 0 { // nothing supervises it
		time.Sleep(50 * time.Millisecond)
	}
	u.restartWithDropIn(t, target)
	r = <-rebuilt
	require.Equal(t, exitOK, r.code, "%+v", r)
}
