package dialer

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"slices"
	"time"
)

func buildChains(presented []*x509.Certificate, opts x509.VerifyOptions) ([][]*x509.Certificate, error) {
	if len(presented) == 0 {
		return nil, errors.New("the server sent no certificate")
	}
	opts.Intermediates = x509.NewCertPool()
	for _, c := range presented[1:] {
		opts.Intermediates.AddCert(c)
	}
	return presented[0].Verify(opts)
}

// VerifiedChain returns the certificates on which the verification of a server depends: of its paths to an authority, the one that
// lasts longest. An authority that has been replaced therefore does not count. Without a path, it is what the server presented.
func VerifiedChain(presented []*x509.Certificate, roots *x509.CertPool, now time.Time) []*x509.Certificate {
	chains, err := buildChains(presented, x509.VerifyOptions{Roots: roots, CurrentTime: now})
	if err == nil {
		return slices.MaxFunc(chains, func(a, b []*x509.Certificate) int {
			return byExpiry(slices.MinFunc(a, byExpiry), slices.MinFunc(b, byExpiry))
		})
	}
	if invalid, ok := errors.AsType[x509.CertificateInvalidError](err); ok && !slices.ContainsFunc(presented, invalid.Cert.Equal) {
		return append(slices.Clip(presented), invalid.Cert) // an authority that has expired
	}
	return presented
}

func byExpiry(a, b *x509.Certificate) int { return a.NotAfter.Compare(b.NotAfter) }

// PresentedChain returns the chain of a key pair, which may be nil.
func PresentedChain(pair *tls.Certificate) []*x509.Certificate {
	if pair == nil {
		return nil
	}
	chain, _ := x509.ParseCertificates(slices.Concat(pair.Certificate...)) // what cannot be parsed has no date
	return chain
}
