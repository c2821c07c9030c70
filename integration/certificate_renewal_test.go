package integration

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/app/config"
	"github.com/lockstep-ha/lockstep/internal/app/wiring"
	"github.com/lockstep-ha/lockstep/internal/base/report"
	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testcert"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/readiness"
	"github.com/lockstep-ha/lockstep/topology"
)

// certified is a prepared cluster in which monitors, replicas and servers all verify one another.
type certified struct {
	*testdb.Cluster
	cfg                      monitor.Config
	ca, serverDir, clientDir string
}

func newCertified(t *testing.T, options testdb.Options, ca *testcert.Pair) *certified {
	t.Helper()
	c := &certified{ca: filepath.Join(t.TempDir(), "ca.pem"), serverDir: t.TempDir(), clientDir: t.TempDir()}
	testcert.WriteBundle(t, c.ca, ca)
	cert, key := testcert.Issue(t, ca, "server", 2, ca.NotAfter).Write(t, c.serverDir)
	options.ExtraArgs = []string{"--ssl-ca=" + c.ca, "--ssl-cert=" + cert, "--ssl-key=" + key}
	c.Cluster = preparedWith(t, 3, options)

	cert, key = testcert.Issue(t, ca, "client", 3, ca.NotAfter).Write(t, c.clientDir)
	change := "CHANGE MASTER TO MASTER_SSL=1, MASTER_SSL_VERIFY_SERVER_CERT=1, MASTER_SSL_CA=%q, MASTER_SSL_CERT=%q, MASTER_SSL_KEY=%q"
	if c.Primary().MySQL() {
		change = strings.NewReplacer("MASTER_", "SOURCE_", "MASTER", "REPLICATION SOURCE").Replace(change)
	}
	for _, s := range c.Replicas() {
		s.MustExec(t, "STOP REPLICA", fmt.Sprintf(change, c.ca, cert, key), "START REPLICA")
		require.NoError(t, s.WaitReplicating(t.Context()))
	}
	c.Primary().MustExec(t, "ALTER USER "+testdb.ReplUser+", "+testdb.MonitorUser+" REQUIRE X509")
	require.NoError(t, c.WaitSync(t.Context()))

	encryption, err := wiring.TLS(config.TLS{Mode: config.TLSVerifyIdentity, CA: c.ca, Cert: cert, Key: key})
	require.NoError(t, err)
	o := topology.ReplicationTLS{CA: c.ca, Cert: cert, Key: key, Verify: topology.VerifyOn}
	c.cfg = configOf(c.Cluster, slower)
	c.cfg.TLS, c.cfg.Policy.ReplicationTLS = encryption, true
	c.cfg.Policy.ReplicationTLSOptions = map[string]topology.ReplicationTLS{"s1": o, "s2": o, "s3": o}
	return c
}

// reloadTLS runs the manual's statement.
func reloadTLS(t *testing.T, servers ...*testdb.Server) {
	t.Helper()
	blocks := section(t, "operate/certificates.md", "## Procedure", "\n## ")
	for _, s := range servers {
		statement := blocks[0][2]
		if s.MySQL() {
			statement = blocks[1][2]
		}
		s.MustExec(t, statement)
	}
}

func TestRenewingCertificatesAndTheCA(t *testing.T) {
	suite.Extended(t)
	t.Parallel()
	for name, options := range map[string]testdb.Options{"MariaDB": {}, "MySQL": {Version: testdb.MySQL}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			old := testcert.Issue(t, nil, "old CA", 1, time.Now().AddDate(0, 0, 13))
			c := newCertified(t, options, old)
			m := leader(t, c.cfg)
			secondary := start(t, c.cfg)
			for _, each := range []running{m, secondary} {
				until(t, each, time.Minute, "all certificates are reported", func(v monitor.View) bool {
					return v.Readiness.Ready &&
						contains(fmt.Sprint(v.Faults), "CN=old CA", "CN=server", "(tls_cert)", "replication certificate")
				})
			}
			w := writingEvery(t, c.Cluster, m, 50*time.Millisecond)
			aborted := abortedConnects(t, c.Cluster)
			followRenewal(t, c, old, w)
			for _, each := range []running{m, secondary} {
				until(t, each, time.Minute, "the fault ends by itself", noFaults)
			}
			require.Equal(t, aborted, abortedConnects(t, c.Cluster))

			secondary.stop()
			until(t, m, time.Minute, "ready", readyToFailOver)
			betweenWrites(t, c.Primary(), func() { require.NoError(t, c.Primary().Kill()) })
			successor := until(t, m, time.Minute, "fails over", otherThan("s1")).Primary.Name
			require.NoError(t, w.WaitAcked(t.Context(), 20))
			w.Stop()
			nothingLost(t, w, byName(t, c.Cluster, successor))
		})
	}
}

// followRenewal takes the manual's steps. After each, a new monitor stands for lockstepctl check.
func followRenewal(t *testing.T, c *certified, old *testcert.Pair, w *testdb.Writer) {
	t.Helper()
	finishStep := func() {
		reloadTLS(t, c.Servers...)
		require.NoError(t, w.WaitAcked(t.Context(), 10))
		cfg := c.cfg
		cfg.Passive = true
		check := start(t, cfg)
		defer check.stop()
		until(t, check, time.Minute, "new connections work", func(v monitor.View) bool { return v.Readiness.Ready })
	}
	ca := testcert.Issue(t, nil, "new CA", 4, time.Now().AddDate(1, 0, 0))
	testcert.WriteBundle(t, c.ca, old, ca)
	finishStep()
	testcert.Issue(t, ca, "server", 5, ca.NotAfter).Write(t, c.serverDir)
	testcert.Issue(t, ca, "client", 6, ca.NotAfter).Write(t, c.clientDir)
	finishStep()
	testcert.WriteBundle(t, c.ca, ca)
	finishStep()
}

func abortedConnects(t *testing.T, c *testdb.Cluster) []int {
	t.Helper()
	counts := make([]int, len(c.Servers))
	for i, s := range c.Servers {
		row := s.Root().QueryRowContext(t.Context(), "SHOW GLOBAL STATUS LIKE 'Aborted_connects'")
		require.NoError(t, row.Scan(new(string), &counts[i]))
	}
	return counts
}

// Here only the replicas verify, so all logins of the monitor succeed.
func TestExpiredServerCertificateIsNotReady(t *testing.T) {
	t.Parallel()
	ca := testcert.Issue(t, nil, "CA", 1, time.Now().AddDate(0, 0, 13))
	c := newCertified(t, testdb.Options{}, ca)
	if c.Primary().MySQL() {
		t.Skip("MySQL may refuse to load an expired certificate")
	}
	c.Primary().MustExec(t, "ALTER USER "+testdb.MonitorUser+" REQUIRE NONE")
	require.NoError(t, c.WaitSync(t.Context()))
	c.cfg.TLS = nil
	m := leader(t, c.cfg)
	until(t, m, time.Minute, "it is due", allOf(readyToFailOver, hasFault(report.CodeCertificateExpiry, "s2")))
	moveTo(t, m, "s2")
	until(t, m, time.Minute, "all follow", allOf(replicates("s1", "s2"), replicates("s3", "s2")))

	load := func(server string, notAfter time.Time) {
		testcert.Issue(t, ca, "server", 4, notAfter).Write(t, c.serverDir)
		reloadTLS(t, byName(t, c.Cluster, server))
		require.NoError(t, m.Reconfigure(c.cfg)) // saves the minute until the next login
	}
	load("s2", time.Now().Add(-time.Hour))
	until(t, m, time.Minute, "a failover does not need the primary's", func(v monitor.View) bool {
		return readyToFailOver(v) && contains(fmt.Sprint(v.Faults), "of s2 expired on")
	})
	load("s3", time.Now().Add(-time.Hour))
	v := until(t, m, time.Minute, "it needs a replica's", func(v monitor.View) bool {
		return slices.ContainsFunc(v.Readiness.Blockers, func(b readiness.Blocker) bool { return b.Code == report.CodeCertificateExpiry })
	})
	require.Equal(t, readiness.NotReady, v.Readiness.State)
	require.Contains(t, v.Diagnoses[0].Happened, "of s3 expired on", "status shows that first")
	refusedAs(t, m, to("s3"), "cannot_commit", "of s3 expired on")
	load("s3", ca.NotAfter)
	until(t, m, time.Minute, "it is renewed", readyToFailOver)
}
