package prepare

import (
	"context"
	"fmt"
	"slices"

	"github.com/lockstep-ha/lockstep/internal/app/config"
	"github.com/lockstep-ha/lockstep/internal/app/onboard/inspect"
	"github.com/lockstep-ha/lockstep/internal/base/attach"
	"github.com/lockstep-ha/lockstep/internal/util/dialer"
	"github.com/lockstep-ha/lockstep/internal/util/human"
	"github.com/lockstep-ha/lockstep/topology"
)

// acceptsTLS logs in once more, because the session itself may be in clear text.
func (s *session) acceptsTLS(ctx context.Context) bool {
	if attach.TLSNotOffered(s.facts.Variables) || slices.Contains(s.cluster.failedTLS, s.facts.Name) {
		return false
	}
	login := s.cluster.logins[s.facts.Name]
	login.TLS, _ = dialer.TLSOrDefault(login.TLS, false, false)
	login.TLSOptional = false
	conn, err := inspect.Open(ctx, login)
	if err != nil {
		return false
	}
	conn.Close()
	return true
}

func (f *Facts) offer() attach.Offer { return attach.OfferOf(f.Name, f.AcceptsTLS, f.Variables) }

// whyClear is attach.WhyClear for the servers with data, unless the configuration has decided.
func whyClear(cfg config.Cluster, flavor topology.Flavor, facts []Facts) string {
	if cfg.Operations.LeaveReplicationTLS {
		return "replication_tls is false"
	}
	var offers []attach.Offer
	for i := range facts {
		offers = append(offers, facts[i].offer())
	}
	return attach.WhyClear(flavor, offers)
}

// tlsOf is the encryption of a new replica's channel.
func (c creation) tlsOf(s *Facts) attach.TLS {
	servers := serversOf(c.facts)
	return attach.TLS{
		Required: c.cfg.Operations.ReplicationTLS, Options: c.cfg.ServerAt(s.Address).ReplicationTLS,
		Usual: attach.UsesTLS(servers, false), Verification: attach.ObserveVerification(servers, attach.Verification{}),
		Offered: whyClear(c.cfg, c.primary.Flavor, c.facts) == "",
	}
}

// CheckAsSource refuses a new server that the encrypted channel of a member could not follow after a failover.
// Even a server that is never promoted can be the source from which a successor catches up.
func (f *Facts) CheckAsSource(members []topology.Server) error {
	if f.Witness {
		return nil
	}
	for i := range members {
		for _, link := range members[i].Replication {
			isSource := func(s topology.Server) bool { return s.ServerID == link.SourceServerID }
			if link.TLS && slices.ContainsFunc(members, isSource) && !f.offer().Suits(f.Flavor, link.TLSOptions.Verify) {
				return fmt.Errorf("%s accepts no TLS connection, so %s could not replicate from it after a failover; "+
					"check ssl_cert, ssl_key and tls_version in the my.cnf of %[1]s, and restart it", f.Name, members[i].Name)
			}
		}
	}
	return nil
}

// explainEncryption says in one line how replication is encrypted after the plan.
func (p *planner) explainEncryption() {
	var inClear, encrypted, lacking []string
	for _, s := range p.replicas() {
		switch _, link := p.link(s); {
		case link == nil:
		case link.TLS || p.cfg.Operations.ReplicationTLS:
			encrypted = append(encrypted, s.Name)
		default:
			inClear = append(inClear, s.Name)
		}
	}
	for _, s := range p.members {
		if s.offer().TLS == topology.No {
			lacking = append(lacking, s.Name)
		}
	}
	slices.Sort(inClear)
	slices.Sort(lacking)
	const see = "See docs/setup/security.md#tls-to-the-servers."
	why := whyClear(p.cfg, p.primary.Flavor, p.facts)
	if why == "" {
		why = "it was set up without TLS"
	}
	switch {
	case len(inClear) > 0 && len(encrypted) > 0:
		p.note("Replication to %s is not encrypted, because %s. %s", human.List(inClear, "and"), why, see)
	case len(inClear) > 0:
		p.note("Replication is not encrypted, because %s. %s", why, see)
	case len(encrypted) > 0 && len(lacking) > 0:
		p.note("Replication is not encrypted while its source is %s, where TLS is off. %s", human.List(lacking, "or"), see)
	case len(encrypted) > 0:
		p.note("Replication is encrypted.")
	}
}
