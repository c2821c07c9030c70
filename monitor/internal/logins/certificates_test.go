package logins

import (
	"crypto/tls"
	"crypto/x509"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/testcert"
	"github.com/lockstep-ha/lockstep/internal/util/dialer"
	"github.com/lockstep-ha/lockstep/topology"
)

func TestOnlyVerifiedCertificatesCount(t *testing.T) {
	t.Parallel()
	path, _ := testcert.Write(t, t.TempDir(), 1)
	h := dialer.Handshake{At: time.Now(), Config: &tls.Config{InsecureSkipVerify: true}, Server: dialer.ReadCertificates(path)}
	uses := func(channel, configured topology.ReplicationTLS) []certificateUse {
		in := Input{TLS: true, Servers: []topology.Server{
			{Name: "s2",
				Replication: []topology.Replication{{TLS: true, TLSOptions: channel}}},
		}}
		return readNeeds("s1", "m1", h, replicasOf("s1", in, map[string]topology.ReplicationTLS{"s2": configured})).uses
	}
	none, verifying := topology.ReplicationTLS{}, topology.ReplicationTLS{CA: "/on/the/database/host.pem"}
	require.Empty(t, uses(none, none))
	require.Len(t, uses(verifying, none), 1)
	require.Len(t, uses(none, verifying), 1)
	dialer.VerifyPeer(h.Config, "")
	require.Len(t, uses(none, none), 1)
}

// A secondary may not have logged in for an hour, which is the whole life of some certificates.
func TestCertificateIsSeenAgainBeforeItIsReported(t *testing.T) {
	t.Parallel()
	start := time.Now()
	minute := func(n time.Duration) time.Time { return start.Add(n * time.Minute) }
	uses := []certificateUse{{dialer.Certificate{Cert: &x509.Certificate{NotBefore: start, NotAfter: minute(60)}}, "s1"}}
	server := &topology.Server{Name: "s1", Evidence: topology.Answered}
	for _, x := range []struct {
		seen, now time.Duration
		outdated  bool
		faults    int
	}{{0, 44, false, 0}, {0, 46, true, 0}, {10, 61, true, 0}, {46, 46, false, 1}, {46, 47, true, 1}} {
		c := certificates{seen: map[string]tlsNeeds{"s1": {minute(x.seen), uses}}}
		require.Equal(t, x.outdated, c.seen["s1"].outdated(minute(x.now)), x)
		require.Len(t, c.due(server), x.faults, x)
	}
}
