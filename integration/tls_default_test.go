package integration

import (
	"context"
	"crypto/tls"
	"database/sql"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/backend"
	"github.com/lockstep-ha/lockstep/internal/base/datacopy"
	"github.com/lockstep-ha/lockstep/internal/test/binaries"
	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/internal/util/dialer"
	"github.com/lockstep-ha/lockstep/internal/wire"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/configfile"
	"github.com/lockstep-ha/lockstep/monitor/routing"
	"github.com/lockstep-ha/lockstep/topology"
)

// ofOneServer completes a configuration with a server and the monitor's account.
func ofOneServer(cfg monitor.Config, s *testdb.Server) monitor.Config {
	cfg.User, cfg.Password, cfg.Interval, cfg.Timeout = testdb.MonitorUser, testdb.MonitorPassword, fastInterval, fastTimeout
	cfg.Servers = []monitor.ServerConfig{{Name: "s1", Address: s.Addr()}}
	return cfg
}

// minimalFile writes a configuration with a server, the monitor's account and further keys of that server.
func minimalFile(t *testing.T, s *testdb.Server, serverKeys string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "lockstep.toml")
	text := fmt.Sprintf("[cluster.main]\nuser = %q\npassword = %q\n[[cluster.main.server]]\nname = \"s1\"\naddress = %q\n%s\n",
		testdb.MonitorUser, testdb.MonitorPassword, s.Addr(), serverKeys)
	require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
	return path
}

func loadMinimal(t *testing.T, s *testdb.Server, serverKeys string) monitor.Config {
	t.Helper()
	f, err := configfile.Load(minimalFile(t, s, serverKeys))
	require.NoError(t, err)
	cfg, ok := f.Cluster("main")
	require.True(t, ok)
	return cfg
}

func answersOnS1(v monitor.View) bool { return v.Servers[0].Evidence == topology.Answered.String() }

// pingByDriver returns why the driver finds no primary, which its watcher has found out.
func pingByDriver(t *testing.T, s *testdb.Server, parameters string) error {
	t.Helper()
	db, err := sql.Open("lockstep", fmt.Sprintf("%s:%s@tcp(%s,%s)/?lockstepHold=3s%s",
		testdb.MonitorUser, testdb.MonitorPassword, s.Addr(), testdb.FreeAddr(t), parameters))
	require.NoError(t, err)
	defer func() { require.NoError(t, db.Close()) }()
	return db.PingContext(t.Context())
}

func driverReports(t *testing.T, s *testdb.Server, parameters, reason string) {
	t.Helper()
	suite.Eventually(t, func(each testing.TB) bool {
		err := pingByDriver(t, s, parameters)
		require.ErrorIs(each, err, routing.ErrNoPrimary)
		require.ErrorContains(each, err, reason)
		return true
	}, time.Minute, poll, "the driver gives its watcher's reason")
}

// TestMonitorPrefersTLS has an account that requires TLS, so each login shows whether it is encrypted.
//
// Unprepared: the subject is a configuration that init has not written.
func TestMonitorPrefersTLS(t *testing.T) {
	t.Parallel()
	s := testdb.New(t, testdb.Options{ExtraArgs: newAuthority(t).issue(t, "10.1.2.3", time.Now().Add(-time.Hour))})
	s.MustExec(t, "ALTER USER "+testdb.MonitorUser+" REQUIRE SSL")
	offForServer, verifying := ofOneServer(monitor.Config{}, s), loadMinimal(t, s, "")
	offForServer.Servers[0].TLSDisabled, verifying.TLS = true, &tls.Config{MinVersion: tls.VersionTLS12}
	recommended := ofOneServer(monitor.RecommendedConfig(t.TempDir()), s)
	recommended.Policy.ReplicationUser, recommended.Policy.ReplicationPassword = testdb.ReplUser, testdb.ReplPassword
	denied := hasFault("access_denied", "s1")
	for name, tc := range map[string]struct {
		cfg  monitor.Config
		want func(monitor.View) bool
	}{
		"zero Config":              {ofOneServer(monitor.Config{}, s), answersOnS1},
		"RecommendedConfig":        {recommended, answersOnS1},
		"minimal file":             {loadMinimal(t, s, ""), answersOnS1},
		"off in Go":                {ofOneServer(monitor.Config{TLSDisabled: true}, s), denied},
		"off in Go for a server":   {offForServer, denied},
		"off in a file for server": {loadMinimal(t, s, `tls = "disabled"`), denied},
		"TLS added to a file":      {verifying, hasFault("tls", "s1")},
	} {
		t.Run(name, func(t *testing.T) { until(t, start(t, tc.cfg), 10*time.Second, "the login has its result", tc.want) })
	}
	t.Run("off in a file", func(t *testing.T) {
		until(t, monitorWith(t, s, `tls = "disabled"`), 10*time.Second, "the login is refused", denied)
	})
	t.Run("unused client certificate", func(t *testing.T) {
		foreign := newAuthority(t).issue(t, "127.0.0.1", time.Now().Add(time.Hour))
		keys := fmt.Sprintf("tls_cert = %q\ntls_key = %q",
			strings.TrimPrefix(foreign[1], "--ssl-cert="), strings.TrimPrefix(foreign[2], "--ssl-key="))
		until(t, monitorWith(t, s, keys), 10*time.Second, "the server answers", answersOnS1)
	})
	t.Run("lockstepctl", func(t *testing.T) {
		for keys, refused := range map[string]bool{"": false, `tls = "disabled"`: true} {
			r := binaries.Run(t, binaries.Current(t).Ctl(), "check", "--config", minimalFile(t, s, keys))
			require.Equal(t, refused, strings.Contains(r.Stdout+r.Stderr, "Access denied"), "%s: %+v", keys, r)
		}
	})
	t.Run("driver", func(t *testing.T) {
		driverReports(t, s, "", "Access denied")
		require.NotContains(t, fmt.Sprint(pingByDriver(t, s, "&tls=preferred")), "Access denied")
	})
}

// fallbackWarnings counts the events tls_fallback in a log.
type fallbackWarnings struct{ atomic.Int32 }

func (w *fallbackWarnings) Write(line []byte) (int, error) {
	if contains(string(line), `"level":"warn"`, `"event":"tls_fallback"`, `"server":"s1"`) {
		w.Add(1)
	}
	return len(line), nil
}

// startCounting runs a monitor until the test ends.
func startCounting(t *testing.T, cfg monitor.Config) (running, *fallbackWarnings) {
	t.Helper()
	warnings := new(fallbackWarnings)
	m, err := monitor.New(cfg, monitor.WithLogger(zerolog.New(zerolog.MultiLevelWriter(warnings, zerolog.NewTestWriter(t)))))
	require.NoError(t, err)
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- m.Run(ctx) }()
	t.Cleanup(func() { require.NoError(t, <-done) })
	return running{m, cancel}, warnings
}

// TestMonitorFallsBackFromTLS has a server that offers TLS which Go cannot negotiate.
//
// Unprepared: the subject is a configuration that init has not written.
func TestMonitorFallsBackFromTLS(t *testing.T) {
	t.Parallel()
	good := newAuthority(t).issue(t, "127.0.0.1", time.Now().Add(time.Hour))
	for name, broken := range map[string][]string{
		"no common cipher": append([]string{"--tls-version=TLSv1.2", "--ssl-cipher=ECDHE-ECDSA-AES256-CCM"}, good...),
		"old protocol":     append([]string{"--tls-version=TLSv1.1"}, good...),
		"negative serial":  withNegativeSerial(t, newAuthority(t).issue(t, "127.0.0.1", time.Now().Add(time.Hour))),
	} {
		t.Run(name, func(t *testing.T) {
			c := testdb.NewCluster(t, 1, testdb.ClusterOptions{NoReplication: true})
			s := c.Servers[0]
			if s.MySQL() && name == "old protocol" {
				t.Skip("MySQL has no TLS 1.1")
			}
			require.NoError(t, s.Restart(t.Context(), append(broken, "--loose-proxy-protocol-networks=127.0.0.1")...))
			before := abortedConnects(t, c)[0]
			m, warnings := startCounting(t, ofOneServer(monitor.Config{ProxyProtocol: !s.MySQL()}, s))
			until(t, m, 10*time.Second, "the server answers", offers("s1"))
			logInByEveryClient(t, s)
			ticksLater(t, m, 5, func(v monitor.View) { require.Empty(t, faultText(v, "proxy_protocol")) })
			require.EqualValues(t, 1, warnings.Load())
			require.Equal(t, 1, abortedConnects(t, c)[0]-before, "failed handshakes")

			r := binaries.Run(t, binaries.Current(t).Ctl(), "check", "--config", minimalFile(t, s, ""))
			require.Equal(t, 1, strings.Count(r.Stderr, "warning: connections to "+s.Addr()+" are not encrypted"), "%+v", r)
			requireNoFallback(t, s)

			s.MustExec(t, "ALTER USER "+testdb.MonitorUser+" REQUIRE SSL")
			require.NoError(t, s.Kill())
			until(t, m, 10*time.Second, "the server is down", func(v monitor.View) bool { return !answersOnS1(v) })
			require.NoError(t, s.Restart(t.Context(), good...))
			until(t, m, 20*time.Second, "the server answers over TLS", answersOnS1)
			require.Empty(t, dialer.Fallbacks()[s.Addr()])
		})
	}
}

// withNegativeSerial changes the certificate in the arguments of issue into one that only OpenSSL parses.
func withNegativeSerial(t *testing.T, args []string) []string {
	t.Helper()
	path := strings.TrimPrefix(args[1], "--ssl-cert=")
	const serial, negative = "\x02\x01\x02\x30", "\x02\x01\x82\x30" // INTEGER 2, before a SEQUENCE
	der := string(dialer.ReadCertificates(path)[0].Raw)
	require.Contains(t, der, serial)
	write(t, path, "CERTIFICATE", []byte(strings.Replace(der, serial, negative, 1)))
	return args[1:] // without the CA, whose signature no longer fits
}

// logInByEveryClient uses each client that connects on a monitor's behalf.
func logInByEveryClient(t *testing.T, s *testdb.Server) {
	t.Helper()
	srv := backend.Server{User: testdb.MonitorUser, Password: testdb.MonitorPassword, TLSFallback: true}
	srv.Address = s.Addr()
	srv.TLS, srv.TLSOptional = dialer.TLSOrDefault(nil, false, false)
	require.NoError(t, backend.LogIn(t.Context(), srv, time.Minute))
	conn, err := wire.Login{Server: srv}.Open(t.Context())
	require.NoError(t, err)
	conn.Close()
	donor := datacopy.Server{Config: datacopy.Login(srv.Address, srv.User, srv.Password, srv.TLS, srv.TLSOptional)}
	_, err = donor.Query(t.Context(), "SELECT 1")
	require.NoError(t, err)
}

// requireNoFallback tries the settings that must fail with the handshake, although this process has fallen back.
func requireNoFallback(t *testing.T, s *testdb.Server) {
	t.Helper()
	for name, cfg := range map[string]monitor.Config{
		"required":           loadMinimal(t, s, `tls = "required"`),
		"verify-ca":          loadMinimal(t, s, `tls = "verify-ca"`),
		"optional, verified": ofOneServer(monitor.Config{TLS: &tls.Config{MinVersion: tls.VersionTLS12}, TLSOptional: true}, s),
	} {
		m := start(t, cfg)
		v := until(t, m, 10*time.Second, name+" fails", func(v monitor.View) bool { return len(v.Faults) > 0 })
		require.Contains(t, v.Faults[0].Text, "tls: ", name)
		require.False(t, answersOnS1(v), name)
		m.stop()
	}
	driverReports(t, s, "&tls=preferred", "tls: ")
}
