package logins

import (
	"crypto/x509"
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/attach"
	"github.com/lockstep-ha/lockstep/internal/util/dialer"
	"github.com/lockstep-ha/lockstep/topology"
)

// tlsNeeds lists the certificates that new connections to one server needed at the time of a handshake.
type tlsNeeds struct {
	at   time.Time
	uses []certificateUse
}

type certificateUse struct {
	dialer.Certificate
	// server is "" for a client certificate on this host.
	server string
}

// outdated reports whether only a new handshake can tell if a certificate has been renewed.
func (s tlsNeeds) outdated(now time.Time) bool {
	return slices.ContainsFunc(s.uses, func(u certificateUse) bool {
		return u.Due(now) && (!u.Due(s.at) || now.Sub(s.at) >= loginInterval)
	})
}

// replicaTLS is how a replica would connect to a new source. Its files are those of the configuration: a server does
// not choose what the monitor reads.
type replicaTLS struct {
	verifies bool
	ca, cert string
}

// replicasOf returns the distinct ways in which the other servers would connect to a source over TLS.
func replicasOf(source string, in Input, configured map[string]topology.ReplicationTLS) (out []replicaTLS) {
	for i := range in.Servers {
		s := &in.Servers[i]
		if !in.TLS || s.Name == source {
			continue
		}
		o := configured[s.Name]
		already := slices.ContainsFunc(s.Replication, func(r topology.Replication) bool { return r.TLS && attach.Verifies(r.TLSOptions) })
		if r := (replicaTLS{already || attach.Verifies(o), o.CA, o.Cert}); !slices.Contains(out, r) {
			out = append(out, r)
		}
	}
	return out
}

// readNeeds leaves out a server's certificate that nobody verifies, because its expiry changes nothing.
func readNeeds(server, monitor string, h dialer.Handshake, replicas []replicaTLS) tlsNeeds {
	s := tlsNeeds{at: h.At}
	add := func(server, role string, chain []*x509.Certificate) {
		for _, u := range dialer.DescribeChain(role, chain) {
			s.uses = append(s.uses, certificateUse{u, server})
		}
	}
	if dialer.VerifiesPeer(h.Config) {
		add(server, "the certificate of "+server, dialer.VerifiedChain(h.Server, dialer.CurrentRoots(h.Config), h.At))
	}
	add("", "the client certificate (tls_cert) of monitor "+monitor, dialer.PresentedChain(h.Client))
	for _, r := range replicas {
		if r.verifies {
			add(server, "the certificate of "+server, dialer.VerifiedChain(h.Server, dialer.ReadCertPool(r.ca), h.At))
		}
		add("", "the replication certificate "+r.cert+" on the host of monitor "+monitor, dialer.ReadCertificates(r.cert))
	}
	return s
}
