package discover

import (
	"cmp"
	"crypto"
	"crypto/x509"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/internal/app/config"
	"github.com/lockstep-ha/lockstep/internal/util/syntax"
)

// RenewalDays is how long before its expiry a certificate is due.
const RenewalDays = 90

// CertificateRequest asks for the certificate with which monitors serve HTTPS.
type CertificateRequest struct {
	// Dir has cert.pem and key.pem, or gets them.
	Dir string
	// CA and CAKey are the files of the issuer. CA defaults to ca.pem in Dir.
	CA, CAKey string
	// Hosts are names and IP addresses. A renewal adds them to those of the old certificate.
	Hosts []string
	// NewCA creates the CA first.
	NewCA bool
	// IfDue keeps a certificate that needs no renewal, or that another CA has issued.
	IfDue bool
	// DryRun writes no file.
	DryRun bool
}

// Certificate is the result of a request.
type Certificate struct {
	File    string    `json:"file"`
	Hosts   []string  `json:"hosts"`
	Expires time.Time `json:"expires"`
	// Written lists the files that were created or replaced, or that a dry run would write.
	Written []string `json:"written"`
	Warning string   `json:"warning,omitempty"`
}

func (r CertificateRequest) certPath() string { return filepath.Join(r.Dir, certFile) }
func (r CertificateRequest) keyPath() string  { return filepath.Join(r.Dir, certKeyFile) }

// Issue writes a certificate. It keeps an existing key, so that a renewal replaces a single file and cannot be left half done.
func (r CertificateRequest) Issue() (Certificate, error) {
	r.CA = cmp.Or(r.CA, filepath.Join(r.Dir, caFile))
	old, err := r.previous()
	if err != nil {
		return Certificate{}, err
	}
	hosts, err := r.names(old)
	if err != nil {
		return Certificate{}, err
	}
	if r.NewCA {
		return r.issueWithNewCA(hosts, old)
	}
	cas, err := readCertificates(r.CA)
	if err != nil {
		return Certificate{}, fmt.Errorf("cannot read the CA: %w; name the %s of lockstepctl init --remote with --ca", err, caFile)
	}
	if old != nil {
		i := slices.IndexFunc(cas, func(ca *x509.Certificate) bool { return !old.Equal(ca) && old.CheckSignatureFrom(ca) == nil })
		switch {
		case r.IfDue && (i < 0 || !due(old, cas[i], hosts)):
			return r.describe(old), nil
		case i < 0:
			return Certificate{}, fmt.Errorf("%s was not issued by a CA in %s; have its own CA renew it, or move it away",
				r.certPath(), r.CA)
		}
	}
	return r.issueFrom(cas, hosts, old)
}

// previous returns the certificate that a renewal replaces, or nil.
func (r CertificateRequest) previous() (old *x509.Certificate, err error) {
	if !exists(r.certPath()) {
		return old, nil
	}
	chain, err := readCertificates(r.certPath())
	if err != nil {
		return nil, fmt.Errorf("%w; make it readable, or move it away and name the hosts", err)
	}
	return chain[0], nil
}

// names never drops a name, because a monitor may be reached by it.
func (r CertificateRequest) names(old *x509.Certificate) ([]string, error) {
	var hosts []string
	if old != nil {
		hosts = namesIn(old)
	}
	for _, given := range r.Hosts {
		host, err := syntax.Host(strings.TrimSuffix(given, "."))
		if err != nil {
			return nil, fmt.Errorf("%q is neither a host name nor an IP address; give each host without a port or brackets", given)
		}
		host, _, _ = strings.Cut(host, "%") // a certificate has no IPv6 zones
		if !slices.Contains(hosts, host) {
			hosts = append(hosts, host)
		}
	}
	if len(hosts) == 0 {
		return nil, fmt.Errorf("there is no %s with host names to renew; name the hosts, or give another --dir", r.certPath())
	}
	return hosts, nil
}

func namesIn(cert *x509.Certificate) []string {
	hosts := []string{}
	for _, name := range cert.DNSNames {
		hosts = append(hosts, strings.ToLower(name))
	}
	for _, ip := range cert.IPAddresses {
		hosts = append(hosts, ip.String())
	}
	return hosts
}

// due waits for the expiry of a certificate that ends with its CA, because a renewal would not last longer.
func due(cert, issuer *x509.Certificate, hosts []string) bool {
	renewAt := cert.NotAfter
	if renewAt.Before(issuer.NotAfter) {
		renewAt = renewAt.AddDate(0, 0, -RenewalDays)
	}
	lacksName := slices.ContainsFunc(hosts, func(host string) bool { return !slices.Contains(namesIn(cert), host) })
	return time.Now().After(renewAt) || lacksName || !slices.Contains(cert.ExtKeyUsage, x509.ExtKeyUsageServerAuth)
}

func (r CertificateRequest) issueWithNewCA(hosts []string, old *x509.Certificate) (Certificate, error) {
	if exists(r.CA) || old != nil {
		return Certificate{}, fmt.Errorf("a new CA replaces neither %s nor %s; give an empty directory with --dir", r.CA, r.certPath())
	}
	written := []string{r.CA}
	if !exists(r.CAKey) {
		written = []string{r.CAKey, r.CA}
	}
	if r.DryRun {
		return Certificate{File: r.certPath(), Hosts: hosts, Expires: certificateTemplate("", certDays).NotAfter,
			Written: append(written, r.filesToWrite()...)}, nil
	}
	if err := createAuthority(r.CA, r.CAKey); err != nil {
		return Certificate{}, err
	}
	r.NewCA = false
	out, err := r.Issue()
	out.Written = append(written, out.Written...)
	return out, err
}

func (r CertificateRequest) issueFrom(cas []*x509.Certificate, hosts []string, old *x509.Certificate) (Certificate, error) {
	if keys, _ := readBlocks(r.certPath(), "PRIVATE KEY"); len(keys) > 0 {
		return Certificate{}, fmt.Errorf("%s also holds a private key, which a renewal would lose; move the key to %s",
			r.certPath(), r.keyPath())
	}
	ca, err := findAuthority(cas, r.CA, r.CAKey)
	if err != nil {
		return Certificate{}, err
	}
	key, err := keyOrNew(r.keyPath())
	if err != nil {
		return Certificate{}, err
	}
	public := key.Public()
	if old != nil { // http.tls_key can name another file than key.pem
		public = old.PublicKey
	}
	cert, err := ca.sign(hosts, public)
	if err != nil {
		return Certificate{}, fmt.Errorf("the CA in %s cannot issue this certificate: %w; check the names and the clock, or %s",
			r.CA, err, newCARemedy)
	}
	out := r.describe(cert)
	out.Written = r.filesToWrite()
	if cert.NotAfter.Equal(ca.cert.NotAfter) {
		out.Warning = fmt.Sprintf("the CA in %s expires on %s, and the certificate with it; %s",
			r.CA, cert.NotAfter.Format(time.DateOnly), newCARemedy)
	}
	if r.DryRun {
		return out, nil
	}
	return out, r.write(cert, key)
}

func (r CertificateRequest) describe(cert *x509.Certificate) Certificate {
	return Certificate{File: r.certPath(), Hosts: namesIn(cert), Expires: cert.NotAfter, Written: []string{}}
}

// needsKey is false in every renewal, which signs the key of the old certificate.
func (r CertificateRequest) needsKey() bool { return !exists(r.keyPath()) && !exists(r.certPath()) }

func (r CertificateRequest) filesToWrite() []string {
	if r.needsKey() {
		return []string{r.keyPath(), r.certPath()}
	}
	return []string{r.certPath()}
}

// write creates the key first, so that a repetition after a failure uses it.
func (r CertificateRequest) write(cert *x509.Certificate, key crypto.Signer) error {
	if r.needsKey() {
		if err := createKey(r.keyPath(), key); err != nil {
			return err
		}
		r.share(r.keyPath())
	}
	text := encodeCertificate(cert.Raw)
	if !exists(r.certPath()) {
		defer r.share(r.certPath())
		return create(r.certPath(), string(text))
	}
	if err := config.ReplaceFile(r.certPath(), text); err != nil {
		return fmt.Errorf("cannot replace %s: %w; run the command as root, or as the owner of the file and its directory",
			r.certPath(), err)
	}
	return nil
}

// share lets the daemon read a new file if it can read the files beside it. Otherwise the file stays private.
func (r CertificateRequest) share(path string) {
	for _, like := range []string{r.keyPath(), r.certPath(), filepath.Join(r.Dir, caFile)} {
		if like != path && config.ShareSecret(path, like) == nil {
			return
		}
	}
}
