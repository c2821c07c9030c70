package discover

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"net/netip"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/internal/util/textfile"
)

const (
	caDays = 3650
	// certDays is the longest life that Apple's systems accept from a private CA.
	certDays = 825
	// clockSkew lets a host whose clock is behind accept a new certificate.
	clockSkew = 24 * time.Hour
)

// issueCertificate writes the monitors' certificate, and first the CA if there is none.
func (r Remote) issueCertificate(hosts []string) error {
	ca, err := r.authority()
	if err != nil {
		return err
	}
	key, err := keepOrCreateKey(r.shared(certKeyFile))
	if err != nil {
		return err
	}
	cert := certificateTemplate("lockstepd", certDays)
	cert.KeyUsage, cert.ExtKeyUsage = x509.KeyUsageDigitalSignature, []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}
	for _, host := range hosts {
		if ip, err := netip.ParseAddr(host); err == nil {
			cert.IPAddresses = append(cert.IPAddresses, ip.AsSlice())
		} else {
			cert.DNSNames = append(cert.DNSNames, host)
		}
	}
	return createCertificate(r.shared(certFile), cert, ca.Leaf, key.Public(), ca.PrivateKey)
}

// authority returns the CA with its key.
func (r Remote) authority() (tls.Certificate, error) {
	path, keyPath := r.shared(caFile), r.private(caKeyFile)
	if !exists(path) {
		key, err := keepOrCreateKey(keyPath)
		if err != nil {
			return tls.Certificate{}, err
		}
		ca := certificateTemplate("Lockstep CA", caDays)
		ca.IsCA, ca.KeyUsage = true, x509.KeyUsageCertSign
		if err := createCertificate(path, ca, ca, key.Public(), key); err != nil {
			return tls.Certificate{}, err
		}
	}
	ca, err := textfile.KeyPair(path, keyPath)
	if err != nil {
		return ca, fmt.Errorf("cannot sign a certificate: %w; restore the key of %s as %s, or supply %s and %s yourself",
			err, path, keyPath, certFile, certKeyFile)
	}
	return ca, nil
}

// checkCertificate verifies the certificate as lockstepctl will. An operator may give each host its own, so a missing name is a note.
func (r Remote) checkCertificate(hosts []string) (notes []string, err error) {
	cert, err := r.verifiedCertificate()
	if err != nil {
		return nil, fmt.Errorf("%s cannot be used: %w; correct %s, %s and %s, or remove %[3]s to get a new certificate",
			r.shared(certFile), err, certFile, certKeyFile, caFile)
	}
	var missing []string
	for _, host := range hosts {
		if cert.VerifyHostname(host) != nil {
			missing = append(missing, host)
		}
	}
	if len(missing) > 0 {
		notes = append(notes, fmt.Sprintf("%s was kept, and is not valid for %s. To sign another, see "+
			"docs/operate/certificates.md#the-certificate-of-init.", certFile, strings.Join(missing, ", ")))
	}
	return notes, nil
}

func (r Remote) verifiedCertificate() (*x509.Certificate, error) {
	pair, err := textfile.KeyPair(r.shared(certFile), r.shared(certKeyFile))
	if err != nil {
		return nil, err
	}
	var o x509.VerifyOptions
	if o.Roots, err = textfile.CertPool(r.shared(caFile)); err != nil {
		return nil, err
	}
	if o.Intermediates, err = textfile.CertPool(r.shared(certFile)); err != nil {
		return nil, err
	}
	_, err = pair.Leaf.Verify(o)
	return pair.Leaf, err
}

func certificateTemplate(name string, days int) *x509.Certificate {
	start := time.Now().UTC().Add(-clockSkew)
	return &x509.Certificate{
		Subject: pkix.Name{CommonName: name}, BasicConstraintsValid: true,
		NotBefore: start, NotAfter: start.AddDate(0, 0, days).Add(-time.Second), // both ends count
	}
}

func createCertificate(path string, cert, issuer *x509.Certificate, key crypto.PublicKey, issuerKey crypto.PrivateKey) error {
	der, err := x509.CreateCertificate(rand.Reader, cert, issuer, key, issuerKey)
	if err != nil {
		return fmt.Errorf("cannot create %s: %w", path, err)
	}
	return create(path, string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})))
}

// keepOrCreateKey returns the private key in a file, and generates it unless the file exists.
func keepOrCreateKey(path string) (crypto.Signer, error) {
	if exists(path) {
		return readKey(path)
	}
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	der, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return nil, err
	}
	return key, create(path, string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der})))
}

func readKey(path string) (crypto.Signer, error) {
	text, err := textfile.PEM(path)
	if err != nil {
		return nil, err
	}
	if block, _ := pem.Decode(text); block != nil {
		key, _ := x509.ParsePKCS8PrivateKey(block.Bytes)
		if signer, ok := key.(crypto.Signer); ok {
			return signer, nil
		}
	}
	return nil, fmt.Errorf("%s is not an unencrypted PKCS #8 key; move it away to get a new key", path)
}
