package prepare

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"strings"

	"github.com/lockstep-ha/lockstep/internal/base/accounts"
	"github.com/lockstep-ha/lockstep/topology"
)

// Origin is a client's host as a server sees it. The zero value is an unknown host.
type Origin struct {
	// Host is what the server shows: a name if it could resolve the address, and otherwise the address.
	Host string
	// Addresses are those that the name may stand for.
	Addresses []netip.Addr
	// cidr is true if the server understands 10.0.0.0/8.
	cidr bool
}

// matchesAny says whether one of a user's accounts admits the origin. That is certain only if all its addresses agree.
func (o Origin) matchesAny(patterns []string) topology.Tri {
	rules := accounts.HostPatterns{Patterns: patterns, CIDR: o.cidr}
	if _, err := netip.ParseAddr(o.Host); err == nil {
		return rules.Admit(accounts.Peer{IPs: []string{o.Host}})
	}
	rules.Resolves = true
	answer := rules.Admit(accounts.Peer{Name: o.Host})
	for i, address := range o.Addresses {
		one := rules.Admit(accounts.Peer{Name: o.Host, IPs: []string{address.String()}})
		if i > 0 && one != answer {
			return topology.Unknown
		}
		answer = one
	}
	return answer
}

func (o Origin) matches(pattern string) topology.Tri { return o.matchesAny([]string{pattern}) }

// within reports whether a host pattern admits only hosts that another one admits.
func within(pattern, wider string) bool {
	return accounts.HostPatterns{Patterns: []string{wider}}.Admit(accounts.Peer{IPs: []string{pattern}}) == topology.Yes
}

// Reader is a connection that reads a server's binary log.
type Reader struct {
	User string
	From Origin
}

// readOrigins sets Facts.Here and Facts.Readers.
func (s *session) readOrigins(ctx context.Context) error {
	self, err := s.row(ctx, "SELECT SUBSTRING_INDEX(USER(), '@', -1) AS host")
	if err != nil {
		return err
	}
	list, err := s.Query(ctx, "SELECT USER, HOST FROM information_schema.PROCESSLIST WHERE COMMAND LIKE 'Binlog Dump%'")
	if err != nil {
		return err
	}
	lookups, cancel := context.WithTimeout(ctx, s.cluster.Timeout/4) // an unresolved name only leaves a question open
	defer cancel()
	dialed, _, _ := net.SplitHostPort(s.facts.Address)
	s.facts.Here = via(s.facts.resolve(lookups, self.String("host")), dialed)
	s.facts.Addresses = s.facts.resolve(lookups, s.facts.ownOrigin().Host).Addresses
	for i := range list.Rows {
		host := list.Row(i).String("HOST")
		if port := strings.LastIndexByte(host, ':'); port > 0 { // IPv6 addresses have no brackets here
			host = host[:port]
		}
		s.facts.Readers = append(s.facts.Readers, Reader{list.Row(i).String("USER"), s.facts.resolve(lookups, host)})
	}
	return nil
}

func (f *Facts) resolve(ctx context.Context, host string) Origin {
	peer := Origin{Host: host, cidr: accounts.UnderstandsCIDR(&f.Server.Server)}
	if host == "localhost" {
		peer.Addresses = []netip.Addr{netip.AddrFrom4([4]byte{127, 0, 0, 1}), netip.IPv6Loopback()}
		return peer
	}
	found, _ := net.DefaultResolver.LookupNetIP(ctx, "ip", host)
	for _, address := range found {
		if address.IsLoopback() { // /etc/hosts may say that of this host's own name, which the server knows better
			return Origin{Host: host, cidr: peer.cidr}
		}
		peer.Addresses = append(peer.Addresses, address.Unmap())
	}
	return peer
}

// ownOrigin is the host from which a server is expected to connect to the others.
func (f *Facts) ownOrigin() Origin {
	host, _, _ := net.SplitHostPort(f.peerAddress())
	return Origin{Host: host, Addresses: f.Addresses, cidr: accounts.UnderstandsCIDR(&f.Server.Server)}
}

// via leaves out the addresses from which a peer cannot reach the host that it has dialed.
func via(peer Origin, dialed string) Origin {
	if to, err := netip.ParseAddr(dialed); err == nil {
		peer.Addresses = slices.DeleteFunc(slices.Clone(peer.Addresses), func(from netip.Addr) bool { return from.Is4() != to.Is4() })
	}
	return peer
}

// origins are the hosts from which the source may be seeing a replica; at least one. The process list does not say which
// reader is which replica, so the configured addresses decide, if every replica at such an address has a reader there.
func (p *planner) origins(s *Facts) []Origin {
	source, r := p.link(s)
	var all, own []Origin
	for _, reader := range source.Readers {
		if reader.User != r.User {
			continue
		}
		from := via(reader.From, r.Host)
		if all = append(all, from); s.isAt(from) {
			own = append(own, from)
		}
	}
	if len(all) == 0 {
		return []Origin{{}}
	}
	neighbors := slices.DeleteFunc(p.below(source, p.replicas()), func(o *Facts) bool {
		_, link := p.link(o)
		return link.User != r.User || !slices.ContainsFunc(own, o.isAt)
	})
	if len(own) > 0 && len(own) >= len(neighbors) {
		return own
	}
	return all
}

func (f *Facts) isAt(peer Origin) bool {
	return slices.ContainsFunc([]string{f.Address, f.peerAddress()}, func(address string) bool {
		host, _, err := net.SplitHostPort(address)
		return err == nil && peer.matches(host) == topology.Yes
	})
}
