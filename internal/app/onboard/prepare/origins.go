package prepare

import (
	"context"
	"net"
	"net/netip"
	"slices"

	"github.com/lockstep-ha/lockstep/internal/base/accounts"
	"github.com/lockstep-ha/lockstep/internal/util/dialer"
)

// readOrigins sets Facts.Here, Facts.Own and Facts.Readers.
func (s *session) readOrigins(ctx context.Context) error {
	self, err := s.row(ctx, "SELECT SUBSTRING_INDEX(USER(), '@', -1) AS host")
	if err != nil {
		return err
	}
	list, err := s.Query(ctx, accounts.ReadersQuery)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, s.cluster.Timeout/4)
	defer cancel()
	f, lookUp := s.facts, func(name string) ([]netip.Addr, error) { return dialer.Lookup(ctx, name) }
	f.Here = accounts.ResolvePeer(self.String("host"), lookUp).Via(hostOf(f.Address))
	f.Own, f.Readers = accounts.ResolvePeer(hostOf(f.peerAddress()), lookUp), accounts.ParseReaders(list, lookUp)
	return nil
}

func hostOf(address string) string {
	host, _, _ := net.SplitHostPort(address)
	return host
}

// locate returns from where its source sees a replica connect.
func (p *planner) locate(s *Facts) accounts.Sighting {
	source, _ := p.link(s)
	var followers []accounts.Follower
	for _, o := range p.replicas() {
		if other, r := p.link(o); other == source && r.IO == "Yes" {
			hosts := append([]string{hostOf(o.Address), hostOf(o.peerAddress())}, o.Own.IPs...)
			followers = append(followers, accounts.Follower{Name: o.Name, User: r.User, Hosts: hosts, Dialed: r.Host})
		}
	}
	if i := slices.IndexFunc(followers, func(f accounts.Follower) bool { return f.Name == s.Name }); i >= 0 {
		return followers[i].Locate(source.Readers, followers)
	}
	return accounts.Sighting{}
}
