package main

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/app/config"
	"github.com/lockstep-ha/lockstep/internal/app/onboard/prepare"
	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testcert"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
)

func TestPrepareAppliesChangedKeys(t *testing.T) { testChangedKeys(t, "") }

func TestPrepareAppliesChangedKeysOnMySQL(t *testing.T) { testChangedKeys(t, testdb.MySQL) }

func testChangedKeys(t *testing.T, version string) {
	suite.Extended(t)
	cert, key := testcert.Write(t, t.TempDir(), 1)
	u := newUnprepared(t, version, "--ssl-ca="+cert, "--ssl-cert="+cert, "--ssl-key="+key, "--event-scheduler=OFF")
	apply := func() {
		r := u.prepare(t, "--apply")
		require.Equal(t, exitOK, r.code, r.stderr)
	}
	check := func() result { return ctl(t, "check", "--config", u.config, "--timeout=1m") }
	original, err := os.ReadFile(u.config)
	require.NoError(t, err)
	trust := func(ca string) {
		keys := fmt.Sprintf("[cluster.main]\nreplication_tls_verify = true\nreplication_tls_ca = %q\n"+
			"replication_tls_cert = %q\nreplication_tls_key = %q", ca, cert, key)
		u.file(t, "lockstep.toml", strings.Replace(string(original), "[cluster.main]", keys, 1))
	}
	apply()

	u.Primary().MustExec(t, "CREATE EVENT app.e ON SCHEDULE EVERY 1 DAY DO DO 1")
	require.Contains(t, check().stdout, "scheduled events do not run")
	u.Primary().MustExec(t, "SET GLOBAL event_scheduler=ON")

	primary := func() (string, bool) { return u.Primary().Addr(), true }
	w := testdb.StartWriter(t.Context(), primary, testdb.WriterOptions{Timeout: time.Minute})
	require.NoError(t, w.WaitAcked(t.Context(), 5))
	trust(cert + ".missing")
	require.Contains(t, u.prepare(t, "--apply").stderr, "the former TLS options are back in effect")
	for _, s := range u.Replicas() {
		require.NoError(t, s.WaitReplicating(t.Context()))
	}
	// A run that is killed while it tries the options.
	stop, try := "STOP SLAVE '';", "CHANGE MASTER TO MASTER_SSL=1, MASTER_SSL_CERT='%s.missing'"
	if u.Primary().MySQL() {
		stop, try = "STOP REPLICA IO_THREAD", "CHANGE REPLICATION SOURCE TO SOURCE_SSL=1, SOURCE_SSL_CERT='%s.missing'"
	}
	killed := u.killAfter(t, stop)
	killed.MustExec(t, fmt.Sprintf(try, cert), "START REPLICA")
	require.Regexp(t, "an interrupted run.*the former TLS options are back in effect", u.prepare(t, "--apply").stderr)
	require.NoError(t, killed.WaitReplicating(t.Context()))

	trust(cert)
	require.Regexp(t, "replication_tls.*\n *-> lockstepctl prepare .* --apply\n", check().stdout)
	u.requireStopIsKept(t)
	apply()
	require.Empty(t, w.Stop().Outages)
	require.NoError(suite.Safety(t), u.WaitSync(t.Context()))
	r := check()
	require.Equal(t, exitOK, r.code, r.stdout)
	require.NotContains(t, u.prepare(t).stdout, "CHANGE ")
}

// requireStopIsKept stops a replica between the plan and its first step.
func (u *unprepared) requireStopIsKept(t *testing.T) {
	t.Helper()
	cfg, err := (&app{config: u.config}).configuredCluster("")
	require.NoError(t, err)
	access := prepare.Access{User: "admin", Password: config.Secret("Adm1n-pw"), Timeout: time.Minute, Patience: time.Minute}
	cluster, err := prepare.NewCluster(cfg, access)
	require.NoError(t, err)
	facts, plan, err := new(prepareFlags).plan(t.Context(), cluster, cfg)
	require.NoError(t, err)
	for _, s := range u.Replicas() {
		s.MustExec(t, "STOP REPLICA SQL_THREAD")
	}
	require.ErrorContains(t, cluster.Apply(t.Context(), facts, plan, func(prepare.Step) {}), "replication has stopped")
	for _, s := range u.Replicas() {
		status, err := s.ReplicaStatus(t.Context())
		require.NoError(t, err)
		require.NotContains(t, status["Slave_SQL_Running"]+status["Replica_SQL_Running"], "Yes")
		s.MustExec(t, "START REPLICA SQL_THREAD")
	}
}
