package discover

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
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

const newCARemedy = "see docs/operate/certificates.md#a-new-ca"

// authority is a CA with its key.
type authority struct {
	cert *x509.Certificate
	key  crypto.Signer
}

// createAuthority writes a CA, and its key unless that file exists.
func createAuthority(path, keyPath string) error {
	key, err := keyOrNew(keyPath)
	if err == nil && !exists(keyPath) {
		err = createKey(keyPath, key)
	}
	if err != nil {
		return err
	}
	ca := certificateTemplate("Lockstep CA", caDays)
	ca.IsCA, ca.KeyUsage = true, x509.KeyUsageCertSign
	der, err := x509.CreateCertificate(rand.Reader, ca, ca, key.Public(), key)
	if err != nil {
		return fmt.Errorf("cannot create %s: %w", path, err)
	}
	return create(path, string(encodeCertificate(der)))
}

// findAuthority returns the CA to which a key belongs. The file lists two CAs while one replaces the other.
func findAuthority(cas []*x509.Certificate, path, keyPath string) (authority, error) {
	key, err := readKey(keyPath)
	found := authority{key: key}
	for _, ca := range cas {
		if err == nil && hasKey(ca, key) && (found.cert == nil || ca.NotAfter.After(found.cert.NotAfter)) {
			found.cert = ca
		}
	}
	if err == nil && found.cert == nil {
		err = fmt.Errorf("%s is the key of another CA", keyPath)
	}
	switch {
	case err != nil:
		return found, fmt.Errorf("cannot sign a certificate: %w; restore the key of %s as %s, or %s", err, path, keyPath, newCARemedy)
	case found.cert.NotAfter.Before(time.Now()):
		return found, fmt.Errorf("the CA in %s expired on %s; %s", path, found.cert.NotAfter.Format(time.DateOnly), newCARemedy)
	}
	return found, nil
}

// sign returns a server certificate that clients accept. It ends with the CA at the latest, so that its expiry is reported in time.
func (a authority) sign(hosts []string, key crypto.PublicKey) (*x509.Certificate, error) {
	cert := certificateTemplate("lockstepd", certDays)
	cert.KeyUsage, cert.ExtKeyUsage = x509.KeyUsageDigitalSignature, []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}
	if a.cert.NotAfter.Before(cert.NotAfter) {
		cert.NotAfter = a.cert.NotAfter
	}
	for _, host := range hosts {
		if ip, err := netip.ParseAddr(host); err == nil {
			cert.IPAddresses = append(cert.IPAddresses, ip.AsSlice())
		} else {
			cert.DNSNames = append(cert.DNSNames, host)
		}
	}
	der, err := x509.CreateCertificate(rand.Reader, cert, a.cert, key, a.key)
	if err != nil {
		return nil, err
	}
	if cert, err = x509.ParseCertificate(der); err != nil {
		return nil, err
	}
	roots := x509.NewCertPool()
	roots.AddCert(a.cert)
	_, err = cert.Verify(x509.VerifyOptions{Roots: roots})
	return cert, err
}

func certificateTemplate(name string, days int) *x509.Certificate {
	start := time.Now().UTC().Add(-clockSkew)
	return &x509.Certificate{
		Subject: pkix.Name{CommonName: name}, BasicConstraintsValid: true,
		NotBefore: start, NotAfter: start.AddDate(0, 0, days).Add(-time.Second), // both ends count
	}
}

func encodeCertificate(der []byte) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})
}

// readBlocks returns the contents of the PEM blocks whose type ends with kind.
func readBlocks(path, kind string) (blocks [][]byte, err error) {
	text, err := textfile.PEM(path)
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		if strings.HasSuffix(block.Type, kind) {
			blocks = append(blocks, block.Bytes)
		}
	}
	return blocks, err
}

// readCertificates returns at least one certificate.
func readCertificates(path string) ([]*x509.Certificate, error) {
	blocks, err := readBlocks(path, "CERTIFICATE")
	if err != nil {
		return nil, err
	}
	var certs []*x509.Certificate
	for _, der := range blocks {
		if cert, err := x509.ParseCertificate(der); err == nil { // clients skip the others too
			certs = append(certs, cert)
		}
	}
	if len(certs) == 0 {
		return nil, fmt.Errorf("%s holds no PEM certificate", path)
	}
	return certs, nil
}

// readKey accepts the three formats that OpenSSL writes.
func readKey(path string) (crypto.Signer, error) {
	blocks, err := readBlocks(path, "PRIVATE KEY")
	if err != nil {
		return nil, err
	}
	for _, der := range blocks {
		if key, err := x509.ParseECPrivateKey(der); err == nil {
			return key, nil
		}
		if key, err := x509.ParsePKCS1PrivateKey(der); err == nil {
			return key, nil
		}
		key, _ := x509.ParsePKCS8PrivateKey(der)
		if signer, ok := key.(crypto.Signer); ok {
			return signer, nil
		}
	}
	return nil, fmt.Errorf("%s holds no unencrypted private key", path)
}

// keyOrNew returns the private key in a file, or a new one if there is no such file.
func keyOrNew(path string) (crypto.Signer, error) {
	if !exists(path) {
		return ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	}
	key, err := readKey(path)
	if err != nil {
		return nil, fmt.Errorf("%w; make it readable, or move it away to get a new key", err)
	}
	return key, nil
}

func createKey(path string, key crypto.Signer) error {
	der, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return err
	}
	return create(path, string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der})))
}

func hasKey(cert *x509.Certificate, key crypto.Signer) bool {
	public, ok := key.Public().(interface{ Equal(crypto.PublicKey) bool })
	return ok && public.Equal(cert.PublicKey)
}
