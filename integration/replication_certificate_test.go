package integration

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/app/config"
	"github.com/lockstep-ha/lockstep/internal/app/wiring"
	"github.com/lockstep-ha/lockstep/internal/test/testcert"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

// A former primary has no replication settings, so it needs the certificate from the configuration.
//
// Unprepared: the accounts are set up by hand.
func TestReplicationWithClientCertificate(t *testing.T) {
	t.Parallel()
	for name, options := range map[string]testdb.Options{"MariaDB": {}, "MySQL": {Version: testdb.MySQL}} {
		t.Run(name, func(t *testing.T) {
			dir := filepath.Join(t.TempDir(), "it's, here")
			require.NoError(t, os.Mkdir(dir, 0o700))
			cert, key := testcert.Write(t, dir, 1)
			options.Operate, options.ExtraArgs = true, []string{"--ssl-ca=" + cert, "--ssl-cert=" + cert, "--ssl-key=" + key}
			c := testdb.NewCluster(t, 2, testdb.ClusterOptions{Server: options})
			c.Primary().MustExec(t, "CREATE USER certified IDENTIFIED BY 'right' REQUIRE X509", "GRANT REPLICATION SLAVE ON *.* TO certified")
			require.NoError(t, c.WaitSync(t.Context()))
			configured := func(password, key string) monitor.Config {
				f, err := config.Parse("test.toml", fmt.Appendf(nil, `[cluster.test]
					user = "unused"
					password = ""
					server = [{name = "s1", address = %q}, {name = "s2", address = %q}]
					replication_user = "certified"
					replication_password = %q
					replication_tls_key = %q
					replication_tls_cert = %q
					replication_tls_ca = %[5]q
					replication_tls_verify = true`, c.Servers[0].Addr(), c.Servers[1].Addr(), password, key, cert), nil)
				require.NoError(t, err)
				loaded, err := wiring.Config(f.Clusters[0], "test")
				require.NoError(t, err)
				return configOf(c, slower, func(cfg *monitor.Config) { cfg.Policy = loaded.Policy })
			}
			refused := hasFault("replication_user", "s2")
			noted := func(v monitor.View, text string) bool { return strings.Contains(strings.Join(v.Notes, "\n"), text) }

			m := start(t, configured("right", "/on/the/database/host/only.key"))
			v := until(t, m, time.Minute, "the test is inconclusive", func(v monitor.View) bool { return noted(v, "cannot be tested") })
			require.False(t, refused(v), "that must not block a failover")

			require.NoError(t, m.Reconfigure(configured("wrong", key)))
			until(t, m, time.Minute, "the wrong password is noticed", func(v monitor.View) bool { return refused(v) || noted(v, "no server lets") })

			require.NoError(t, m.Reconfigure(configured("right", key)))
			until(t, m, time.Minute, "the login works", func(v monitor.View) bool {
				return settled(v) && !v.Asking() && !refused(v) && !noted(v, "replication_user")
			})
			rec := endOf(t, m, accepted(t, m, to("s2")).ID, time.Minute)
			require.Equal(t, operation.Done, rec.Outcome, "%+v", rec)
			until(t, m, time.Minute, "s1 follows", replicates("s1", "s2"))
			status, err := c.Servers[0].ReplicaStatus(t.Context())
			require.NoError(t, err)
			require.Equal(t, []string{"certified", cert, "Yes", "Yes"},
				[]string{status["Master_User"], status["Master_SSL_Cert"], status["Master_SSL_Verify_Server_Cert"], status["Slave_IO_Running"]})
		})
	}
}

// Connected replicas outlive their certificates, and cannot connect to the next primary.
func TestExpiredClientCertificateIsNotReady(t *testing.T) {
	t.Parallel()
	cert, key := testcert.Write(t, t.TempDir(), 1)
	expired, expiredKey := testcert.WriteUntil(t, t.TempDir(), 2, time.Now().Add(-time.Hour))
	c := preparedWith(t, 3, testdb.Options{ExtraArgs: []string{"--ssl-ca=" + cert, "--ssl-cert=" + cert, "--ssl-key=" + key}})
	for _, s := range c.Replicas() {
		s.MustExec(t, "STOP SLAVE",
			fmt.Sprintf("CHANGE MASTER TO MASTER_SSL=1, MASTER_SSL_CERT=%q, MASTER_SSL_KEY=%q", cert, key), "START SLAVE")
		require.NoError(t, s.WaitReplicating(t.Context()))
	}
	withS3 := func(s3 topology.ReplicationTLS) monitor.Config {
		return configOf(c, func(cfg *monitor.Config) {
			valid := topology.ReplicationTLS{Cert: cert, Key: key}
			cfg.Policy.ReplicationTLS = true
			cfg.Policy.ReplicationTLSOptions = map[string]topology.ReplicationTLS{"s1": valid, "s2": valid, "s3": s3}
		})
	}
	m := start(t, withS3(topology.ReplicationTLS{Cert: expired, Key: expiredKey}))
	until(t, m, time.Minute, "the expired certificate is a blocker", func(v monitor.View) bool {
		return settled(v) && strings.Contains(fmt.Sprint(v.Readiness.Blockers), "login_unverified")
	})

	require.NoError(t, m.Reconfigure(withS3(topology.ReplicationTLS{Cert: cert, Key: key})))
	until(t, m, time.Minute, "the renewed certificate works", func(v monitor.View) bool { return readyToFailOver(v) && !v.Asking() })
}

// A failover keeps the TLS options with which a replica was connected. If they no longer work, it gets the configured ones.
func TestFailoverAfterTheCAWasReplaced(t *testing.T) {
	t.Parallel()
	cert, key := testcert.Write(t, t.TempDir(), 1)
	other, _ := testcert.Write(t, t.TempDir(), 2)
	kept := filepath.Join(t.TempDir(), "ca.pem")
	require.NoError(t, os.Link(cert, kept))
	c := preparedWith(t, 3, testdb.Options{ExtraArgs: []string{"--ssl-cert=" + cert, "--ssl-key=" + key}})
	for _, s := range c.Replicas() {
		s.MustExec(t, "STOP SLAVE",
			fmt.Sprintf("CHANGE MASTER TO MASTER_SSL=1, MASTER_SSL_VERIFY_SERVER_CERT=1, MASTER_SSL_CA=%q", kept), "START SLAVE")
		require.NoError(t, s.WaitReplicating(t.Context()))
	}
	m := leader(t, configOf(c, func(cfg *monitor.Config) {
		cfg.Policy.ReplicationTLS = true
		cfg.Policy.ReplicationTLSOptions = map[string]topology.ReplicationTLS{"s1": {CA: cert}, "s2": {CA: cert}, "s3": {CA: cert}}
	}))
	until(t, m, time.Minute, "the servers are checked", func(v monitor.View) bool { return settled(v) && !v.Asking() })
	require.NoError(t, os.Rename(other, kept))

	require.NoError(t, c.Primary().Kill())
	v := until(t, m, 2*time.Minute, "the other replica follows", func(v monitor.View) bool {
		return replicates("s2", "s3")(v) || replicates("s3", "s2")(v)
	})
	follower := c.Servers[2]
	if replicates("s2", "s3")(v) {
		follower = c.Servers[1]
	}
	status, err := follower.ReplicaStatus(t.Context())
	require.NoError(t, err)
	require.Equal(t, []string{"Yes", cert, "Yes"},
		[]string{status["Master_SSL_Allowed"], status["Master_SSL_CA_File"], status["Master_SSL_Verify_Server_Cert"]})
}
