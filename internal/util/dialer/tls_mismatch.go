package dialer

import (
	"crypto/x509"
	"errors"
	"slices"
	"strings"
)

// These functions predict the verdict of a database server's TLS library. That accepts more than package x509 does, such as
// SHA-1 or a host name in the subject, so they report only what every library refuses.

// NoneIssued reports whether there are authorities, and none of them has issued any certificate of a chain.
func NoneIssued(authorities, chain []*x509.Certificate) bool {
	for _, c := range chain {
		if slices.ContainsFunc(authorities, func(ca *x509.Certificate) bool { return mayVouch(ca, c) }) {
			return false
		}
	}
	return len(authorities) > 0 && len(chain) > 0
}

func mayVouch(ca, c *x509.Certificate) bool {
	err := ca.CheckSignature(c.SignatureAlgorithm, c.RawTBSCertificate, c.Signature)
	_, insecure := errors.AsType[x509.InsecureAlgorithmError](err)
	return err == nil || insecure || errors.Is(err, x509.ErrUnsupportedAlgorithm) || ca.Equal(c)
}

// LacksName reports whether a certificate names a host nowhere.
func LacksName(c *x509.Certificate, host string) bool {
	mayMatch := func(name string) bool {
		_, suffix, wildcard := strings.Cut(strings.ToLower(name), "*")
		return strings.EqualFold(name, host) || wildcard && strings.HasSuffix(strings.ToLower(host), suffix)
	}
	return c.VerifyHostname(host) != nil && !mayMatch(c.Subject.CommonName) && !slices.ContainsFunc(c.DNSNames, mayMatch)
}
