package dialer

import (
	"crypto/x509"
	"encoding/pem"
	"os"
	"slices"

	"github.com/lockstep-ha/lockstep/internal/util/textfile"
)

// ReadCertificates returns the certificates of a PEM file; none if that is unreadable, or a pipe whose content belongs to another reader.
func ReadCertificates(path string) (all []*x509.Certificate) {
	if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() {
		return nil
	}
	text, _ := textfile.PEM(path) // the user of the file reports errors
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		if c, err := x509.ParseCertificate(block.Bytes); err == nil {
			all = append(all, c)
		}
	}
	return all
}

// ReadCertPool is ReadCertificates for a file of authorities. The pool may be empty.
func ReadCertPool(path string) *x509.CertPool {
	pool := x509.NewCertPool()
	for _, c := range ReadCertificates(path) {
		pool.AddCert(c)
	}
	return pool
}

// ReadAuthority describes a file of authorities whose peers are unknown. Only the last to expire counts, because
// bundles keep authorities that nobody uses any more.
func ReadAuthority(role, path string) []Certificate {
	if all := ReadCertificates(path); len(all) > 0 {
		return []Certificate{{role, slices.MaxFunc(all, byExpiry)}}
	}
	return nil
}
