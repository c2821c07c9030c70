package dialer

import (
	"cmp"
	"crypto/x509"
	"fmt"
	"time"
)

// RenewalRemedy is the same for all certificates.
const RenewalRemedy = "renew it; see docs/operate/certificates.md"

const (
	longestNotice = 14 * 24 * time.Hour
	// shortestNotice is the time between a monitor's logins.
	shortestNotice = time.Minute
)

// Certificate is a certificate, and what it is for.
type Certificate struct {
	// Role begins a sentence, as in "the certificate of db1".
	Role string
	Cert *x509.Certificate
}

// DescribeChain describes a chain that begins with the certificate in that role.
func DescribeChain(role string, chain []*x509.Certificate) (uses []Certificate) {
	for i, c := range chain {
		if uses = append(uses, Certificate{role, c}); i > 0 {
			uses[i].Role = "an issuer of " + role
		}
	}
	return uses
}

// Due reports whether the certificate should have been renewed. A short-lived one is due in the last quarter of its life,
// because automatic renewal usually comes at two thirds.
func (u Certificate) Due(now time.Time) bool {
	notice := min(longestNotice, max(u.Cert.NotAfter.Sub(u.Cert.NotBefore)/4, shortestNotice))
	return u.Expired(now.Add(notice))
}

// Expired reports whether new connections fail.
func (u Certificate) Expired(now time.Time) bool { return now.After(u.Cert.NotAfter) }

// Describe gives a date and not the time left, because every change of a fault's text is logged.
func (u Certificate) Describe(now time.Time) string {
	verb := "expires"
	if u.Expired(now) {
		verb = "expired"
	}
	return fmt.Sprintf("%s %s on %s UTC (%.80q)", u.Role, verb, u.Cert.NotAfter.UTC().Format(time.DateTime),
		cmp.Or(u.Cert.Subject.String(), "no subject"))
}
