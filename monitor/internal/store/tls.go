package store

import (
	"github.com/lockstep-ha/lockstep/internal/base/attach"
	"github.com/lockstep-ha/lockstep/topology"
)

// ObserveTLS notes whether replicas use TLS, and which of them verify their source.
func (r *PrimaryRow) ObserveTLS(servers []topology.Server) {
	r.tls, r.verification = attach.UsesTLS(servers, r.tls), attach.ObserveVerification(servers, r.verification)
}

// ReplicationTLS reports whether a new replica has to connect over TLS.
func (r *PrimaryRow) ReplicationTLS() bool { return r.st.env.Policy.ReplicationTLS || r.tls }

// Verification says whether such a replica verifies its source.
func (r *PrimaryRow) Verification() attach.Verification { return r.verification }
