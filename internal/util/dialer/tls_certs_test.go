package dialer

import (
	"crypto/tls"
	"crypto/x509"
	"path/filepath"
	"runtime"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/testcert"
)

const day = 24 * time.Hour

func TestDue(t *testing.T) {
	t.Parallel()
	end := time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
	for life, notice := range map[time.Duration]time.Duration{
		3650 * day: 14 * day, 90 * day: 14 * day, 40 * day: 10 * day, day: 6 * time.Hour, 2 * time.Minute: time.Minute,
	} {
		u := Certificate{Cert: &x509.Certificate{NotBefore: end.Add(-life), NotAfter: end}}
		require.False(t, u.Due(end.Add(-notice)), life)
		require.True(t, u.Due(end.Add(-notice+time.Second)), life)
		require.True(t, u.Due(end.Add(day)), life)
		require.False(t, u.Expired(end), life)
		require.True(t, u.Expired(end.Add(time.Second)), life)
	}
}

func TestOnlyTheAuthorityInUseCounts(t *testing.T) {
	t.Parallel()
	now, path := time.Now(), filepath.Join(t.TempDir(), "ca.pem")
	unused, ca := testcert.Issue(t, nil, "unused", 1, now.Add(-day)), testcert.Issue(t, nil, "ca", 2, now.Add(day))
	middle := testcert.Issue(t, ca, "middle", 3, now.Add(100*day))
	leaf := testcert.Issue(t, middle, "leaf", 4, now.Add(100*day))
	testcert.WriteBundle(t, path, unused, ca)
	names := func(path string, at time.Time) (out []string) {
		for _, c := range VerifiedChain([]*x509.Certificate{leaf.Certificate, middle.Certificate}, ReadCertPool(path), at) {
			out = append(out, c.Subject.CommonName)
		}
		return out
	}
	require.Equal(t, []string{"leaf", "middle", "ca"}, names(path, now))
	require.Equal(t, []string{"leaf", "middle", "ca"}, names(path, now.Add(2*day)), "it has expired")
	require.Equal(t, []string{"leaf", "middle"}, names("", now), "it is on another host")
	require.Equal(t, []Certificate{{"role", ca.Certificate}}, ReadAuthority("role", path))
	testcert.WriteBundle(t, path, ca, middle)
	require.Equal(t, []string{"leaf", "middle"}, names(path, now), "another path lasts longer")
}

// A server that is only in the stored list gets its host name late.
func TestLateHostFollowsTheAuthorities(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	path, _ := testcert.Write(t, dir, 1)
	shared := &tls.Config{RootCAs: RereadableRoots(func() *x509.CertPool { return ReadCertPool(path) })}
	var recorder Handshakes
	verify := func(host string, presented []*x509.Certificate) error {
		cfg := shared.Clone()
		SetServerName(cfg, host)
		return recorder.Record("db1", cfg).VerifyConnection(tls.ConnectionState{PeerCertificates: presented})
	}
	old := ReadCertificates(path)
	testcert.Write(t, dir, 2)
	runtime.GC()
	require.NoError(t, verify("127.0.0.1", ReadCertificates(path)))
	require.ErrorAs(t, verify("127.0.0.2", ReadCertificates(path)), &x509.HostnameError{})
	require.ErrorAs(t, verify("127.0.0.1", old), &x509.UnknownAuthorityError{})
	require.Equal(t, old, recorder.Last("db1").Server, "a refused certificate is recorded too")
}
