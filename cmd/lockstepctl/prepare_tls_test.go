package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testcert"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/topology"
)

// tlsDrill is a cluster that prepare has created, with a monitor.
type tlsDrill struct {
	*rolled
	// said is the output of prepare.
	said string
}

// tlsServer has a performance schema, which shows whether a connection is encrypted.
func tlsServer(version string, args ...string) testdb.Options {
	return testdb.Options{Version: version, ExtraArgs: append(args, "--performance-schema=ON")}
}

// olderServer is MariaDB 10.11, which has TLS only with a certificate.
func olderServer(t *testing.T, args ...string) testdb.Options {
	t.Helper()
	if v := os.Getenv(testdb.VersionEnv); v != "" && v != "10.11" {
		t.Skip("needs MariaDB 10.11")
	}
	return tlsServer("", args...)
}

func selfSigned(t *testing.T) []string {
	t.Helper()
	cert, key := testcert.Write(t, t.TempDir(), 1)
	return []string{"--ssl-cert=" + cert, "--ssl-key=" + key}
}

func newTLSDrill(t *testing.T, keys string, servers ...testdb.Options) *tlsDrill {
	t.Helper()
	t.Setenv("XDG_STATE_HOME", t.TempDir())
	u := newInstalledFrom(t, servers...)
	text, err := os.ReadFile(u.config)
	require.NoError(t, err)
	u.file(t, "lockstep.toml", strings.Replace(string(text), "[cluster.main]", "[cluster.main]\n"+keys, 1))
	_, r := u.create(t, true)
	require.Equal(t, exitOK, r.code, r.stdout)
	require.Equal(t, 1, strings.Count(r.stdout, "Note: Replication is"), r.stdout)
	u.Primary().MustExec(t, "CREATE DATABASE app CHARACTER SET latin1", "CREATE TABLE app.t (id INT AUTO_INCREMENT PRIMARY KEY)")
	u.awaitTable(t, "t")
	d := &tlsDrill{u.monitored(t), r.stdout}
	d.writer.Stop() // it has no account
	d.run(t, "wait", "ready")
	return d
}

func (d *tlsDrill) run(t *testing.T, args ...string) {
	t.Helper()
	r := ctl(t, append(args, "--wait-timeout=1m", "--server", d.url)...)
	require.Equal(t, exitOK, r.code, r.stdout+r.stderr)
}

// settle waits until the monitor has seen all replicas run. A cluster of mixed versions is not always ready for a failover.
func (d *tlsDrill) settle(t *testing.T) {
	t.Helper()
	watcher{Monitor: d.m}.until(t, "all replicas run", func(v monitor.View) bool {
		return leads(v) && len(v.Operations.Joining) == 0 && !slices.ContainsFunc(v.Servers, func(s monitor.ServerView) bool {
			return s.Name != v.Primary.Name && !slices.Contains(s.State, topology.LabelReplica)
		})
	})
}

func (d *tlsDrill) switchTo(t *testing.T, s *testdb.Server, flags ...string) {
	t.Helper()
	d.settle(t)
	d.run(t, append([]string{"switchover", s.Name(), "--yes"}, flags...)...)
}

func (d *tlsDrill) rebuild(t *testing.T, s *testdb.Server) {
	t.Helper()
	d.settle(t)
	d.run(t, slices.Concat([]string{"rebuild", s.Name(), "--yes", "--force"}, d.login)...)
}

func (d *tlsDrill) add(t *testing.T, o testdb.Options) result {
	t.Helper()
	s := d.install(t, o)
	_, r := d.withProgram(t, func(*testdb.Server) string {
		require.NoError(t, os.Rename(filepath.Join(d.dir, "given-"+s.Name()+".cnf"), filepath.Join(d.dir, s.Name(), "zz.cnf")))
		require.NoError(t, s.Restart(t.Context()))
		return "0"
	}, slices.Concat([]string{"server", "add", s.Name(), "--address", s.Addr(), "--config", d.config, "--wait-timeout=2m"}, d.login)...)
	return r
}

func (d *tlsDrill) changeByHand(t *testing.T, options string) {
	t.Helper()
	require.Equal(t, exitOK, ctl(t, "pause", "--server", d.url).code)
	for _, s := range d.Replicas() {
		s.MustExec(t, "STOP SLAVE", "CHANGE MASTER TO "+options, "START SLAVE")
		require.NoError(t, s.WaitReplicating(t.Context()))
	}
	require.Equal(t, exitOK, ctl(t, "resume", "--server", d.url).code)
}

// crash kills the primary, and starts it again after the failover. It returns the successor.
func (d *tlsDrill) crash(t *testing.T, primary *testdb.Server) *testdb.Server {
	t.Helper()
	d.run(t, "wait", "ready")
	require.NoError(t, primary.Kill())
	var name string
	watcher{Monitor: d.m}.until(t, "a failover", func(v monitor.View) bool {
		if v.Primary != nil {
			name = v.Primary.Name
		}
		return name != "" && name != primary.Name()
	})
	require.NoError(t, primary.Restart(t.Context()))
	return d.Servers[slices.IndexFunc(d.Servers, func(s *testdb.Server) bool { return s.Name() == name })]
}

// requireEncrypted requires that all other servers replicate from a primary, and that want of them do so over TLS.
func (d *tlsDrill) requireEncrypted(t *testing.T, primary *testdb.Server, want string) {
	t.Helper()
	const rows = "SELECT COUNT(*) FROM app.t"
	primary.MustExec(t, "INSERT INTO app.t () VALUES ()")
	for _, s := range d.Servers {
		suite.Eventually(t, func(t testing.TB) bool { return s.MustQuery(t, rows) == primary.MustQuery(t, rows) },
			time.Minute, 20*time.Millisecond, s.Name())
	}
	suite.Eventually(t, func(t testing.TB) bool { // the thread of a former connection may linger
		return want == primary.MustQuery(t, "SELECT COUNT(*) FROM performance_schema.threads "+
			"WHERE PROCESSLIST_COMMAND LIKE 'Binlog Dump%' AND CONNECTION_TYPE='SSL/TLS'")
	}, time.Minute, 20*time.Millisecond, "%s encrypted channels of %s", want, primary.Name())
}

func TestReplicationTLSOnMixedVersions(t *testing.T) {
	d := newTLSDrill(t, "", tlsServer("11.8"), olderServer(t), olderServer(t, selfSigned(t)...))
	s1, s2, s3 := d.Servers[0], d.Servers[1], d.Servers[2]
	require.Contains(t, d.said, "Replication is not encrypted while its source is s2")
	d.requireEncrypted(t, s1, "2")

	r := d.add(t, olderServer(t))
	require.Equal(t, exitOK, r.code, r.stdout)
	d.requireEncrypted(t, s1, "3")

	// The restart makes s1 forget its options, so by default it would refuse a source without a certificate.
	if successor := d.crash(t, s1); successor != s2 {
		d.switchTo(t, s2)
	}
	d.requireEncrypted(t, s2, "0")
	d.switchTo(t, s3)
	d.requireEncrypted(t, s3, "3")
	d.rebuild(t, s2)
	d.requireEncrypted(t, s3, "3")
	d.switchTo(t, s1, "--force") // its replicas are older
	d.requireEncrypted(t, s1, "3")
}

func TestReplicationTLSWithOneCertificate(t *testing.T) {
	d := newTLSDrill(t, "", olderServer(t), olderServer(t, selfSigned(t)...), olderServer(t))
	s1, s2, s3 := d.Servers[0], d.Servers[1], d.Servers[2]
	require.Contains(t, d.said, "Replication is not encrypted while its source is s1 or s3")
	d.requireEncrypted(t, s1, "0")
	d.switchTo(t, s2)
	d.requireEncrypted(t, s2, "2")
	d.rebuild(t, s3)
	d.requireEncrypted(t, s2, "2")
	r := d.add(t, olderServer(t))
	require.Equal(t, exitOK, r.code, r.stdout)
	d.requireEncrypted(t, s2, "3")
	d.requireEncrypted(t, d.crash(t, s2), "0")
}

func TestReplicationTLSFalseHolds(t *testing.T) {
	server := tlsServer("11.8")
	d := newTLSDrill(t, "replication_tls = false", server, server, server)
	s2 := d.Servers[1]
	require.Contains(t, d.said, "Replication is not encrypted, because replication_tls is false")
	d.switchTo(t, s2)
	d.rebuild(t, d.Servers[2])
	r := d.add(t, server)
	require.Equal(t, exitOK, r.code, r.stdout)
	d.requireEncrypted(t, s2, "0")
}

func TestClearClusterGetsTLSOnlyOnNewChannels(t *testing.T) {
	server := tlsServer("11.8")
	inClear := func(t *testing.T) *tlsDrill {
		t.Helper()
		d := newTLSDrill(t, "", server, server, server)
		require.Contains(t, d.said, "Replication is encrypted.")
		d.changeByHand(t, "MASTER_SSL=0, MASTER_SSL_VERIFY_SERVER_CERT=1")
		require.Contains(t, d.apply(t), "Replication is not encrypted, because it was set up without TLS")
		return d
	}
	t.Run("rebuild", func(t *testing.T) {
		d := inClear(t)
		s2 := d.Servers[1]
		d.switchTo(t, s2)
		d.requireEncrypted(t, s2, "0")
		d.rebuild(t, d.Servers[2])
		d.requireEncrypted(t, s2, "1")
	})
	t.Run("server add", func(t *testing.T) {
		d := inClear(t)
		r := d.add(t, tlsServer("11.8", "--skip-ssl"))
		require.Equal(t, exitOK, r.code, r.stdout)
		d.requireEncrypted(t, d.Primary(), "1")
		d.switchTo(t, d.Servers[3])
		d.requireEncrypted(t, d.Servers[3], "0")
	})
}

func TestVerifiedChannelsKeepTheirVerification(t *testing.T) {
	server := tlsServer("11.8")
	d := newTLSDrill(t, "", server, server, server)
	d.changeByHand(t, "MASTER_SSL_VERIFY_SERVER_CERT=1")
	s2 := d.Servers[1]
	d.switchTo(t, s2)
	d.requireEncrypted(t, s2, "2")
	for _, s := range []*testdb.Server{d.Servers[0], d.Servers[2]} {
		status, err := s.ReplicaStatus(t.Context())
		require.NoError(t, err)
		require.Equal(suite.Safety(t), "Yes", status["Master_SSL_Verify_Server_Cert"], s.Name())
	}
	require.Contains(t, d.add(t, tlsServer("11.8", "--skip-ssl")).stderr, "s4 accepts no TLS connection, so s1 could not replicate from it")
}

// TestReplicaThatCannotUseTLSOfASuccessor has two servers that accept this program's handshake, but not each other's.
func TestReplicaThatCannotUseTLSOfASuccessor(t *testing.T) {
	policy := filepath.Join(t.TempDir(), "openssl.cnf")
	const limit = "openssl_conf=a\n[a]\nssl_conf=b\n[b]\nsystem_default=c\n[c]\nMaxProtocol=TLSv1.2\n"
	require.NoError(t, os.WriteFile(policy, []byte(limit), 0o600))
	old := olderServer(t)
	old.Prefix = []string{"env", "OPENSSL_CONF=" + policy}
	d := newTLSDrill(t, "", olderServer(t, selfSigned(t)...), old, olderServer(t, append(selfSigned(t), "--tls-version=TLSv1.3")...))
	require.Contains(t, d.said, "Replication is not encrypted, because no TLS connection could be made to s3")
	d.rebuild(t, d.Servers[1])
	d.switchTo(t, d.Servers[2])
	d.requireEncrypted(t, d.Servers[2], "0")
}

func TestReplicationTLSOnMySQL(t *testing.T) {
	server, without := tlsServer(testdb.MySQL), tlsServer(testdb.MySQL, "--tls-version=")
	t.Run("all offer it", func(t *testing.T) {
		d := newTLSDrill(t, "", server, server, server)
		d.switchTo(t, d.Servers[1])
		d.requireEncrypted(t, d.Servers[1], "2")
		require.Contains(t, d.add(t, without).stderr, "s4 accepts no TLS connection")
	})
	t.Run("one does not", func(t *testing.T) {
		d := newTLSDrill(t, "", server, without, server)
		require.Contains(t, d.said, "no TLS connection could be made to s2")
		d.switchTo(t, d.Servers[1])
		d.requireEncrypted(t, d.Servers[1], "0")
	})
}
