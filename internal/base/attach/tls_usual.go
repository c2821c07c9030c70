package attach

import (
	"iter"
	"slices"

	"github.com/lockstep-ha/lockstep/internal/base/statetable"
	"github.com/lockstep-ha/lockstep/topology"
)

// A former primary has no channel, so its new one follows what the cluster's channels have shown.

// innerChannels yields the channels that have been connected to one of the servers, each with the name of its replica.
func innerChannels(servers []topology.Server) iter.Seq2[string, *topology.Replication] {
	return func(yield func(string, *topology.Replication) bool) {
		for i := range servers {
			for k := range servers[i].Replication {
				link := &servers[i].Replication[k]
				isSource := func(s topology.Server) bool { return s.ServerID == link.SourceServerID }
				if servers[i].Up() && link.SourceServerID != 0 && slices.ContainsFunc(servers, isSource) && !yield(servers[i].Name, link) {
					return
				}
			}
		}
	}
}

// UsesTLS reports whether replicas use TLS. Disconnected channels and the previous answer count only if none is connected.
func UsesTLS(servers []topology.Server, before bool) bool {
	connected, encrypted, configured := false, false, false
	for _, link := range innerChannels(servers) {
		configured = configured || link.TLS
		if link.IO == "Yes" {
			connected, encrypted = true, encrypted || link.TLS
		}
	}
	if connected {
		return encrypted
	}
	return before || configured
}

// Verification is stored with the primary, so a pure package has to define it.
type Verification = statetable.Verification

// ObserveVerification adds to what is known about the channels' verification of their sources.
func ObserveVerification(servers []topology.Server, before Verification) Verification {
	now, encrypted := Verification{Kept: slices.Clone(before.Kept)}, false
	for name, link := range innerChannels(servers) {
		now.Kept = slices.DeleteFunc(now.Kept, func(kept string) bool { return kept == name })
		encrypted = encrypted || link.TLS
		switch {
		case !link.TLS:
		case Verifies(link.TLSOptions):
			now.Kept = append(now.Kept, name)
		default:
			now.Skipped = true
		}
	}
	if !encrypted {
		now.Skipped = before.Skipped
	}
	slices.Sort(now.Kept)
	return now
}

// Verifies reports whether TLS options make a replica check the certificate of its source.
func Verifies(o topology.ReplicationTLS) bool {
	return o.Verify == topology.VerifyOn || o.CA != "" || o.CAPath != ""
}
