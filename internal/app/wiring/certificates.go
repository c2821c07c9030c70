package wiring

import (
	"crypto/x509"
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/internal/app/config"
	"github.com/lockstep-ha/lockstep/internal/base/report"
	"github.com/lockstep-ha/lockstep/internal/util/dialer"
	"github.com/lockstep-ha/lockstep/monitor"
)

// FixedCertificates reads the certificates outside the clusters that a daemon loads only when it starts.
func FixedCertificates(f *config.File) []dialer.Certificate {
	return slices.Concat(
		dialer.ReadAuthority("the certificate in consul.ca", f.Consul.CA),
		dialer.ReadAuthority("the certificate in etcd.ca", f.Etcd.CA),
		dialer.ReadAuthority("the certificate in tracing.ca", f.Tracing.CA))
}

// ReloadedCertificates reads those that a daemon loads again when they change. served is the chain of its HTTP port.
func ReloadedCertificates(f *config.File, served []*x509.Certificate) []dialer.Certificate {
	return slices.Concat(
		dialer.DescribeChain("the certificate in http.tls_cert", served),
		dialer.ReadAuthority("the certificate in http.client_ca", f.HTTP.ClientCA),
		dialer.DescribeChain("the certificate in etcd.cert", dialer.ReadCertificates(f.Etcd.Cert)))
}

// CertificateFaults reports those of a daemon's certificates that are due. It names the monitor, because other monitors repeat its faults.
func CertificateFaults(uses []dialer.Certificate, monitorName string, now time.Time) (faults []monitor.FaultView) {
	for _, u := range uses {
		if u.Due(now) {
			u.Role += " of monitor " + monitorName
			faults = append(faults, monitor.FaultView{Code: report.CodeCertificateExpiry,
				Text: u.Describe(now), Remedy: dialer.RenewalRemedy})
		}
	}
	return faults
}
