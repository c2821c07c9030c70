package logins

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"net"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/base/allowance"
	"github.com/lockstep-ha/lockstep/internal/presence"
	"github.com/lockstep-ha/lockstep/internal/test/testcert"
	"github.com/lockstep-ha/lockstep/internal/util/dialer"
	"github.com/lockstep-ha/lockstep/monitor/internal/background"
	"github.com/lockstep-ha/lockstep/monitor/internal/executor"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot/snapshottest"
	"github.com/lockstep-ha/lockstep/topology"
)

func twoHosts() []topology.Server {
	return []topology.Server{
		{Name: "s1", Address: "db1:3306", Evidence: topology.Answered},
		{Name: "s2", Address: "db2:3306", Evidence: topology.Answered},
	}
}

// Most firewalls keep the connections that are open, so only a login shows a new rule.
func TestDatabaseHostKeepsTryingNewConnections(t *testing.T) {
	t.Parallel()
	dropped := &net.OpError{Op: "dial", Err: context.DeadlineExceeded}
	for name, x := range map[string]struct {
		local []string
		err   error
		want  presence.Path
	}{
		"firewall":               {[]string{"s1"}, dropped, presence.MonitorFails | presence.ReplicaFails},
		"the monitor's CA":       {[]string{"s1"}, x509.UnknownAuthorityError{}, presence.MonitorFails | presence.BadCertificate},
		"slow login":             {[]string{"s1"}, context.DeadlineExceeded, 0},
		"no turn":                {[]string{"s1"}, allowance.ErrUsedUp, 0},
		"application host rests": {nil, dropped, 0},
	} {
		e, fleet := snapshottest.Env(), &loginFleet{}
		e.Policy.ReplicationUser = "repl"
		c := New(e)
		in := Input{Fleet: executor.NewFleet(fleet), Servers: twoHosts(), Local: x.local, AllClear: map[string]time.Duration{"s2": 0}}
		for range 2 + background.ToleratedFailures {
			in.Now += loginInterval
			e.Clock = snapshottest.Clock(in.Now)
			c.account.poll(t.Context(), e, in)
			require.Eventually(t, func() bool {
				for _, a := range c.account.queries.Answers() {
					c.account.record(e, a, in.Now)
				}
				return !c.account.queries.Waiting()
			}, time.Minute, time.Millisecond)
			fleet.err = x.err
		}
		require.Equal(t, x.want, c.PathTo(&in.Servers[1], true), name)
		require.Equal(t, x.want&^presence.ReplicaFails, c.PathTo(&in.Servers[1], false), name)
	}
}

func TestCertificateAsTheLocalReplicaSeesIt(t *testing.T) {
	t.Parallel()
	until, file := time.Now().Add(time.Hour), filepath.Join(t.TempDir(), "ca.pem")
	old, renewed := testcert.Issue(t, nil, "ca", 1, until), testcert.Issue(t, nil, "ca", 2, until)
	e := snapshottest.Env()
	e.Policy.ReplicationTLSOptions = map[string]topology.ReplicationTLS{"s1": {CA: file, Verify: topology.VerifyOn}}
	c := New(e)
	in := Input{Fleet: &executor.Fleet{Handshakes: new(dialer.Handshakes)}, Servers: twoHosts(), Local: []string{"s1"}, TLS: true}
	refused := func() bool {
		in.Now += trustInterval
		polled := func() bool { c.trust.poll(t.Context(), e, in); return !c.trust.readings.Waiting() }
		require.Eventually(t, polled, time.Minute, time.Millisecond)
		return c.PathTo(&in.Servers[1], false) == presence.ReplicaFails|presence.BadCertificate
	}
	refuses := func(ca *testcert.Pair, name string) (result bool) {
		state := tls.ConnectionState{PeerCertificates: []*x509.Certificate{testcert.Issue(t, ca, name, 3, until).Certificate}}
		for range 2 {
			require.NoError(t, in.Fleet.Handshakes.Record("s2", new(tls.Config)).VerifyConnection(state))
			result = refused()
		}
		return result
	}
	require.False(t, refuses(old, "db2"), "the daemon may not be allowed to see the file")
	testcert.WriteBundle(t, file, renewed, old)
	require.False(t, refuses(old, "db2"))
	testcert.WriteBundle(t, file, renewed)
	for range 3 {
		require.False(t, refused(), "the server may have a new certificate by now")
	}
	require.True(t, refuses(old, "db2"))
	require.False(t, refuses(renewed, "db2"))
	require.True(t, refuses(renewed, "db3"))
	in.Servers[1].PrivateAddress = "db2.internal:3306"
	require.False(t, refuses(renewed, "*.internal"))
	require.True(t, refuses(renewed, "db2"))
	in.Local = nil
	require.False(t, refuses(old, "db2"), "no replica reads the file of an application host")
}
