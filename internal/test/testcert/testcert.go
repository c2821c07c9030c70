// Package testcert makes certificates for tests.
package testcert

import (
	"cmp"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"math/big"
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"
)

// Write writes a certificate for 127.0.0.1 that is its own authority, and its key,
// into cert.pem and key.pem of a directory. It may be a server's and a client's.
func Write(t testing.TB, dir string, serial int64) (cert, key string) {
	t.Helper()
	return WriteUntil(t, dir, serial, time.Now().AddDate(1, 0, 0))
}

// WriteUntil is Write with an expiry time.
func WriteUntil(t testing.TB, dir string, serial int64, notAfter time.Time) (cert, key string) {
	t.Helper()
	return Issue(t, nil, "test", serial, notAfter).Write(t, dir)
}

// Pair is a certificate for 127.0.0.1 and its key. It may be an authority's, a server's and a client's.
type Pair struct {
	*x509.Certificate
	key *ecdsa.PrivateKey
}

// Issue makes a certificate that has always been valid. With a nil issuer it signs itself.
func Issue(t testing.TB, issuer *Pair, name string, serial int64, notAfter time.Time) *Pair {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	must(t, err)
	p := &Pair{key: key, Certificate: &x509.Certificate{
		SerialNumber: big.NewInt(serial), Subject: pkix.Name{CommonName: name}, NotAfter: notAfter,
		IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}, IsCA: true, BasicConstraintsValid: true,
		KeyUsage:    x509.KeyUsageCertSign | x509.KeyUsageDigitalSignature,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}}
	issuer = cmp.Or(issuer, p)
	der, err := x509.CreateCertificate(rand.Reader, p.Certificate, issuer.Certificate, &key.PublicKey, issuer.key)
	must(t, err)
	p.Certificate, err = x509.ParseCertificate(der)
	must(t, err)
	return p
}

// Write writes cert.pem and key.pem into a directory.
func (p *Pair) Write(t testing.TB, dir string) (cert, key string) {
	t.Helper()
	cert, key = filepath.Join(dir, "cert.pem"), filepath.Join(dir, "key.pem")
	raw, err := x509.MarshalPKCS8PrivateKey(p.key)
	must(t, err)
	WriteBundle(t, cert, p)
	must(t, os.WriteFile(key, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: raw}), 0o600))
	return cert, key
}

// WriteBundle writes certificates without their keys into one file.
func WriteBundle(t testing.TB, path string, pairs ...*Pair) {
	t.Helper()
	var text []byte
	for _, p := range pairs {
		text = append(text, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: p.Raw})...)
	}
	must(t, os.WriteFile(path, text, 0o600))
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
