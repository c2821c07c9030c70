package main

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/readiness"
)

func TestServerThatLosesTLS(t *testing.T) {
	t.Run("MySQL", func(t *testing.T) {
		server := tlsServer(testdb.MySQL)
		loseTLS(t, newTLSDrill(t, "", server, server, server), "--ssl-cert=/nonexistent/cert.pem", "--ssl-key=/nonexistent/key.pem")
	})
	t.Run("MariaDB that verifies", func(t *testing.T) {
		server := tlsServer("11.8")
		d := newTLSDrill(t, "", server, server, server)
		d.changeByHand(t, "MASTER_SSL_VERIFY_SERVER_CERT=1")
		loseTLS(t, d, "--skip-ssl")
	})
}

// loseTLS restarts s2 with options that leave it without TLS.
func loseTLS(t *testing.T, d *tlsDrill, options ...string) {
	t.Helper()
	s1, s2, s3 := d.Servers[0], d.Servers[1], d.Servers[2]
	w := watcher{Monitor: d.m}
	reported := func(v monitor.View) bool {
		return slices.ContainsFunc(v.Faults, func(f monitor.FaultView) bool { return f.Code == "tls_not_offered" && f.Server == s2.Name() })
	}
	restartWithout := func() {
		require.NoError(t, s2.Restart(t.Context(), options...))
		w.until(t, "s2 is reported", reported)
		d.requireEncrypted(t, s1, "2")
		d.settle(t)
	}

	restartWithout()
	w.until(t, "it is the only blocker", func(v monitor.View) bool {
		r := v.Readiness
		return r.State == readiness.NotReady && len(r.Blockers) == 1 && r.Blockers[0].Code == "tls_not_offered"
	})
	r := ctl(t, "switchover", s2.Name(), "--yes", "--server", d.url)
	require.NotEqual(t, exitOK, r.code)
	require.Contains(t, r.stdout+r.stderr, "s2 offers no TLS")

	require.NoError(t, s2.Restart(t.Context()))
	d.run(t, "wait", "ready")

	restartWithout()
	require.NoError(t, s1.Kill())
	var successor string
	w.until(t, "a failover", func(v monitor.View) bool {
		if v.Primary != nil {
			successor = v.Primary.Name
		}
		return successor != "" && successor != s1.Name()
	})
	require.Equal(t, s3.Name(), successor)
	s3.MustExec(t, "INSERT INTO app.t () VALUES ()")
}
