package discover

import (
	"crypto/rand"
	"crypto/rsa"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/testcert"
)

const day = 24 * time.Hour

func renewalOf(r Remote) CertificateRequest {
	return CertificateRequest{Dir: r.Shared, CAKey: r.private(CAKeyFile)}
}

func mustIssue(t *testing.T, request CertificateRequest) Certificate {
	t.Helper()
	cert, err := request.Issue()
	require.NoError(t, err)
	return cert
}

func writeText(t *testing.T, path, text string) {
	t.Helper()
	require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
}

func TestRenewalReplacesOnlyTheCertificate(t *testing.T) {
	r := writtenRemote(t)
	before := filesIn(t, r.Shared, r.Private)
	request := renewalOf(r)
	request.Hosts, request.DryRun = []string{"DB4.", "db1", "::ffff:192.0.2.2"}, true
	require.Equal(t, []string{r.shared(certFile)}, mustIssue(t, request).Written)
	require.Equal(t, before, filesIn(t, r.Shared, r.Private))

	request.DryRun = false
	require.Equal(t, []string{"db1", "db4", "192.0.2.2", "2001:db8::3"}, mustIssue(t, request).Hosts)
	after := filesIn(t, r.Shared, r.Private)
	before[certFile] = after[certFile]
	require.Equal(t, before, after)
	cert, err := r.verifiedCertificate()
	require.NoError(t, err)
	require.NoError(t, cert.VerifyHostname("db4"))
	require.Equal(t, []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}, cert.ExtKeyUsage)
}

func TestRenewalKeepsTheDaemonsAccess(t *testing.T) {
	r := writtenRemote(t)
	target := r.private("linked.pem")
	require.NoError(t, os.Rename(r.shared(certFile), target))
	require.NoError(t, os.Symlink(target, r.shared(certFile)))
	require.NoError(t, os.Chmod(target, 0o644))
	mustIssue(t, renewalOf(r))
	_, err := r.verifiedCertificate()
	require.NoError(t, err)

	modes := map[string]os.FileMode{target: 0o644, r.shared(certFile): os.ModeSymlink | 0o777}
	for path, want := range modes {
		info, err := os.Lstat(path)
		require.NoError(t, err)
		require.Equal(t, want, info.Mode(), path)
	}
}

func TestRenewalKeepsAKeyThatIsElsewhere(t *testing.T) {
	r := writtenRemote(t)
	require.NoError(t, os.Rename(r.shared(certKeyFile), r.shared("http.key")))
	require.Equal(t, []string{r.shared(certFile)}, mustIssue(t, renewalOf(r)).Written)
	require.NoFileExists(t, r.shared(certKeyFile))
	_, err := tls.LoadX509KeyPair(r.shared(certFile), r.shared("http.key"))
	require.NoError(t, err)

	writeText(t, r.shared(certKeyFile), filesIn(t, r.Private)[CAKeyFile]) // stands for a key that is no longer used
	mustIssue(t, renewalOf(r))
	_, err = tls.LoadX509KeyPair(r.shared(certFile), r.shared("http.key"))
	require.NoError(t, err)
}

func TestRenewalFindsTheCAOfItsKey(t *testing.T) {
	r := writtenRemote(t)
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	require.NoError(t, err)
	block := &pem.Block{Type: "RSA PRIVATE KEY", Bytes: x509.MarshalPKCS1PrivateKey(key)}
	writeText(t, r.private(CAKeyFile), string(pem.EncodeToMemory(block)))
	next := t.TempDir()
	mustIssue(t, CertificateRequest{Dir: next, CAKey: r.private(CAKeyFile), Hosts: []string{"db1"}, NewCA: true})
	newCA := filesIn(t, next)[caFile]
	writeText(t, r.shared(caFile), filesIn(t, r.Shared)[caFile]+"\n"+newCA)

	mustIssue(t, renewalOf(r))
	writeText(t, r.shared(caFile), newCA)
	_, err = r.verifiedCertificate()
	require.NoError(t, err)
}

func TestCertificateOverTheLifeOfItsCA(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		request := renewalOf(writtenRemote(t))
		request.IfDue = true
		time.Sleep(730 * day)
		require.Empty(t, mustIssue(t, request).Written)
		time.Sleep(10 * day)
		renewed := mustIssue(t, request)
		require.Len(t, renewed.Written, 1)
		require.Empty(t, renewed.Warning)

		time.Sleep(2880 * day)
		renewed = mustIssue(t, request)
		require.Contains(t, renewed.Warning, "expires on 2009-12-27, and the certificate with it")
		require.Equal(t, "2009-12-27", renewed.Expires.Format(time.DateOnly))
		require.Empty(t, mustIssue(t, request).Written, "a renewal would not last longer")

		time.Sleep(40 * day)
		_, err := request.Issue()
		require.ErrorContains(t, err, "expired on 2009-12-27")
	})
}

func TestRefusedCertificateChangesNothing(t *testing.T) {
	for want, spoil := range map[string]func(Remote, *CertificateRequest){
		"is the key of another CA":  func(r Remote, q *CertificateRequest) { q.CAKey = r.shared(certKeyFile) },
		"no such file or directory": func(r Remote, q *CertificateRequest) { q.CAKey = r.private("missing") },
		"cannot read the CA":        func(r Remote, q *CertificateRequest) { q.CA = r.private("missing") },
		"name the hosts":            func(r Remote, q *CertificateRequest) { q.Dir = r.Private },
		"without a port":            func(_ Remote, q *CertificateRequest) { q.Hosts = []string{"db1:8990"} },
		"a new CA replaces neither": func(_ Remote, q *CertificateRequest) { q.NewCA = true },
		"holds no PEM certificate":  func(r Remote, _ *CertificateRequest) { writeText(t, r.shared(certFile), "hunter2") },
		"no unencrypted private":    func(r Remote, _ *CertificateRequest) { writeText(t, r.shared(certKeyFile), "hunter2") },
		"was not issued by a CA":    func(r Remote, _ *CertificateRequest) { testcert.Write(t, r.Shared, 1) },
		"also holds a private key": func(r Remote, _ *CertificateRequest) {
			files := filesIn(t, r.Shared)
			writeText(t, r.shared(certFile), files[certFile]+"\n"+files[certKeyFile])
		},
		"cannot issue this certificate": func(r Remote, q *CertificateRequest) { // the issuer is no CA
			q.Dir, q.CA, q.CAKey, q.Hosts = r.Private, r.shared(certFile), r.shared(certKeyFile), []string{"db1"}
		},
	} {
		r := writtenRemote(t)
		request := renewalOf(r)
		spoil(r, &request)
		before := filesIn(t, r.Shared, r.Private)
		_, err := request.Issue()
		require.ErrorContains(t, err, want)
		require.NotContains(t, err.Error(), "hunter2")
		require.Equal(t, before, filesIn(t, r.Shared, r.Private), want)
	}
}

func TestAnotherCAsCertificateIsNeverDue(t *testing.T) {
	r := writtenRemote(t)
	testcert.WriteUntil(t, r.Shared, 1, time.Now())
	request := renewalOf(r)
	request.IfDue = true
	require.Empty(t, mustIssue(t, request).Written)
}
