package checks

import (
	"cmp"
	"slices"

	"github.com/lockstep-ha/lockstep/internal/base/attach"
	"github.com/lockstep-ha/lockstep/internal/base/report"
	"github.com/lockstep-ha/lockstep/internal/util/human"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

// findMissingTLS returns a fault for each server that offers no TLS although others would follow it only over TLS.
// The test of the replicas' login cannot tell, because it goes on in clear text.
func findMissingTLS(p *operation.Policy, in Input) map[string]topology.Fault {
	faults := map[string]topology.Fault{}
	for i := range in.Servers {
		source := &in.Servers[i]
		onlyFollows := source.Promotion == topology.MustNot && !source.SemiSync.ReplicaOn // as a replica for backups does
		if !in.TLS || !source.LacksTLS || !hasData(source) || onlyFollows {
			continue
		}
		var names []string
		for k := range in.Servers {
			if s := &in.Servers[k]; k != i && hasData(s) && insistsOnTLS(p, s, in.Servers) {
				names = append(names, s.Name)
			}
		}
		if len(names) > 0 {
			faults[source.Name] = topology.Fault{Code: report.CodeTLSNotOffered,
				Text: source.Name + " offers no TLS, without which " + human.List(names, "and") + " cannot replicate from it",
				Remedy: "correct ssl_cert, ssl_key and tls_version in the my.cnf of " + source.Name + ", and restart it; " +
					"its error log says why a certificate was not loaded"}
		}
	}
	return faults
}

func hasData(s *topology.Server) bool { return s.Up() && !s.Witness && s.SameAs == "" }

// insistsOnTLS judges a server of a cluster that uses TLS. Without a channel of its own, it would get an encrypted one.
func insistsOnTLS(p *operation.Policy, s *topology.Server, servers []topology.Server) bool {
	verify := p.ReplicationTLSOptions[s.Name].Verify
	for i := range s.Replication {
		link := &s.Replication[i]
		switch {
		case !slices.ContainsFunc(servers, func(source topology.Server) bool { return source.ServerID == link.SourceServerID }):
		case link.TLS:
			verify = cmp.Or(verify, link.TLSOptions.Verify)
		case !p.ReplicationTLS:
			return false
		}
	}
	return !attach.Offer{TLS: topology.No}.Suits(s.Flavor, verify)
}
