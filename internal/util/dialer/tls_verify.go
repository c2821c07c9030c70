package dialer

import (
	"crypto/tls"
	"crypto/x509"
	"runtime"
	"sync"
	"weak"
)

// rereads maps a weak pointer to a pool to the function that reads it again. A tls.Config has no field for that function,
// and is all that the public API passes on.
var rereads sync.Map

// RereadableRoots returns a value for RootCAs that CurrentRoots keeps up to date with read.
func RereadableRoots(read func() *x509.CertPool) *x509.CertPool {
	pool := read().Clone() // read must not keep it alive
	key := weak.Make(pool)
	rereads.Store(key, read)
	runtime.AddCleanup(pool, rereads.Delete, any(key))
	return pool
}

func rereadOf(cfg *tls.Config) func() *x509.CertPool {
	value, _ := rereads.Load(weak.Make(cfg.RootCAs))
	read, _ := value.(func() *x509.CertPool)
	return read
}

// CurrentRoots returns the authorities that a client trusts now; nil for the system's.
func CurrentRoots(cfg *tls.Config) *x509.CertPool {
	if read := rereadOf(cfg); read != nil {
		return read()
	}
	return cfg.RootCAs
}

// VerifyPeer makes a client check its peer against CurrentRoots, and the host name unless that is "".
func VerifyPeer(cfg *tls.Config, host string) {
	cfg.InsecureSkipVerify = true //nolint:gosec // package tls would keep to the first authorities
	cfg.VerifyConnection = func(s tls.ConnectionState) error {
		_, err := buildChains(s.PeerCertificates, x509.VerifyOptions{Roots: CurrentRoots(cfg), DNSName: host})
		return err
	}
}

// SetServerName completes a client's configuration that was made before the server's name was known.
func SetServerName(cfg *tls.Config, host string) {
	cfg.ServerName = host
	if host != "" && rereadOf(cfg) != nil && !cfg.InsecureSkipVerify && !hasOwnCheck(cfg) {
		VerifyPeer(cfg, host)
	}
}

// VerifiesPeer reports whether a client checks its peer's certificate.
func VerifiesPeer(cfg *tls.Config) bool {
	return !cfg.InsecureSkipVerify || hasOwnCheck(cfg)
}

func hasOwnCheck(cfg *tls.Config) bool {
	return cfg.VerifyConnection != nil || cfg.VerifyPeerCertificate != nil
}
