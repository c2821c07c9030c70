package logins

import (
	"crypto/x509"
	"errors"
	"net"
	"slices"

	"github.com/lockstep-ha/lockstep/internal/presence"
	"github.com/lockstep-ha/lockstep/topology"
)

// PathTo says what keeps this host from making a new connection to a server, which may simply be down.
// asReplica is true if a replica on this host would dial as the monitor does.
func (c *Checks) PathTo(s *topology.Server, asReplica bool) (p presence.Path) {
	evidence := s.Evidence
	if s.Up() {
		evidence = loginEvidence(c.account.health[s.Name].Problem())
	}
	switch evidence {
	case topology.Refused, topology.Closed, topology.TimedOut, topology.NameResolution:
		if p = presence.MonitorFails; asReplica {
			p |= presence.ReplicaFails
		}
	case topology.TLSFailed:
		p = presence.MonitorFails | presence.BadCertificate
	case topology.AccessDenied:
		p = presence.MonitorFails
	default:
	}
	if c.trust.found[s.Name].confirmed {
		p |= presence.ReplicaFails | presence.BadCertificate
	}
	return p
}

// loginEvidence is Answered unless the way to the server has failed. A slow or refused login has other causes.
func loginEvidence(err error) topology.Evidence {
	if op, ok := errors.AsType[*net.OpError](err); ok && op.Op == "dial" {
		return topology.TimedOut
	}
	_, authority := errors.AsType[x509.UnknownAuthorityError](err)
	if _, name := errors.AsType[x509.HostnameError](err); authority || name {
		return topology.TLSFailed
	}
	return topology.Answered
}

// crossesHosts reports whether a login to a server tries a path between two database hosts, which the primary monitor cannot try.
func (in *Input) crossesHosts(server string) bool {
	return len(in.Local) > 0 && !slices.Contains(in.Local, server)
}
