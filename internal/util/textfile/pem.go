package textfile

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"strings"
)

// MaxPEM is the size limit of a PEM file. A system's whole CA bundle has about 250 kB.
const MaxPEM = 4 << 20

// PEM returns the content of a PEM file in the form that encoding/pem accepts. The file may
// be a pipe, as in --ca <(command).
func PEM(path string) ([]byte, error) {
	text, err := read(path, MaxPEM)
	// A bundle made with cat has a byte order mark before each of its parts.
	return []byte(strings.ReplaceAll(text, "\ufeff", "")), err
}

// CertPool reads a PEM file of certificate authorities.
func CertPool(path string) (*x509.CertPool, error) {
	pem, err := PEM(path)
	if err != nil {
		return nil, err
	}
	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM(pem) {
		return nil, fmt.Errorf("%s holds no PEM certificate", path)
	}
	return pool, nil
}

// KeyPair reads a certificate and its private key from PEM files.
func KeyPair(certPath, keyPath string) (tls.Certificate, error) {
	cert, err := PEM(certPath)
	if err != nil {
		return tls.Certificate{}, err
	}
	key, err := PEM(keyPath)
	if err != nil {
		return tls.Certificate{}, err
	}
	return tls.X509KeyPair(cert, key)
}
