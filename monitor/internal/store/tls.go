package store

import (
	"slices"

	"github.com/lockstep-ha/lockstep/topology"
)

// ObserveTLS notes whether replicas use TLS. Disconnected channels count only if none is connected.
func (st *Store) ObserveTLS(servers []topology.Server) {
	connected, encrypted, configured := false, false, false
	for i := range servers {
		for k := range servers[i].Replication {
			r := &servers[i].Replication[k]
			isSource := func(s topology.Server) bool { return s.ServerID == r.SourceServerID }
			if !servers[i].Up() || r.SourceServerID == 0 || !slices.ContainsFunc(servers, isSource) {
				continue
			}
			configured = configured || r.TLS
			if r.IO == "Yes" {
				connected, encrypted = true, encrypted || r.TLS
			}
		}
	}
	if connected {
		st.tls = encrypted
	} else {
		st.tls = st.tls || configured
	}
}

// ReplicationTLS reports whether a new replica has to connect over TLS.
func (st *Store) ReplicationTLS() bool { return st.env.Policy.ReplicationTLS || st.tls }
