package check

import (
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/internal/app/config"
	"github.com/lockstep-ha/lockstep/internal/app/config/clientfile"
	"github.com/lockstep-ha/lockstep/internal/app/wiring"
	"github.com/lockstep-ha/lockstep/internal/util/dialer"
	"github.com/lockstep-ha/lockstep/monitor"
)

// CertificateFaults are those that a daemon with this file would add to the view of a cluster.
func CertificateFaults(f *config.File, c config.Cluster) []monitor.FaultView {
	uses := slices.Concat(wiring.FixedCertificates(f), wiring.ReloadedCertificates(f, dialer.ReadCertificates(f.HTTP.Cert)))
	return wiring.CertificateFaults(uses, c.MonitorName, time.Now())
}

// ClientWarnings describes the certificates of lockstepctl.toml that are due. No daemon knows them.
func ClientWarnings(f clientfile.File) (warnings []string) {
	uses := slices.Concat(dialer.ReadAuthority("the CA certificate of lockstepctl in "+f.CA, f.CA),
		dialer.DescribeChain("the client certificate of lockstepctl in "+f.Cert, dialer.ReadCertificates(f.Cert)))
	now := time.Now()
	for _, u := range uses {
		if u.Due(now) {
			warnings = append(warnings, u.Describe(now)+": "+dialer.RenewalRemedy)
		}
	}
	return warnings
}
