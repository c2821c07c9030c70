package accounts

import (
	"net/netip"
	"regexp"
	"slices"
	"strings"

	"github.com/lockstep-ha/lockstep/topology"
)

// Peer is what is known of a host that connects over TCP.
type Peer struct {
	// Name is what a server has resolved its address to; "" if that is unknown.
	Name string
	// IPs are the addresses from one of which it connects; none if they are unknown.
	IPs []string
}

// String returns the host as an account would name it.
func (p Peer) String() string {
	if len(p.IPs) > 0 {
		return p.IPs[0]
	}
	return p.Name
}

// HostPatterns are the hosts of all accounts with one user name on a server, and the rules by which it matches them.
type HostPatterns struct {
	Patterns []string
	// Resolves is false with skip_name_resolve.
	Resolves bool
	// CIDR is true if the server may understand 10.0.0.0/8.
	CIDR bool
}

// UnderstandsCIDR is HostPatterns.CIDR. MariaDB up to 11 takes such a pattern for a name that no host has.
func UnderstandsCIDR(s *topology.Server) bool {
	if s.Flavor == topology.MySQL {
		return s.Version.AtLeast(8, 0, 23)
	}
	return s.Version.AtLeast(12, 0, 0)
}

// Limited reports whether there are accounts, and none of them is for every host.
func (h HostPatterns) Limited() bool {
	return len(h.Patterns) > 0 && !slices.ContainsFunc(h.Patterns, func(p string) bool { return strings.Trim(p, "%") == "" })
}

// Admit reports whether an account matches a peer. A server compares each pattern with both the address and the name,
// so the answer is No only if every comparison that could succeed has been made.
func (h HostPatterns) Admit(p Peer) topology.Tri {
	switch {
	case !h.Resolves:
		p.Name = ""
	case slices.Contains(p.IPs, "127.0.0.1") || slices.Contains(p.IPs, "::1"):
		p.Name = "localhost"
	}
	verdict := topology.No
	for _, pattern := range h.Patterns {
		byAddress, byName := h.matchAddress(pattern, p.IPs), h.matchName(pattern, p)
		switch {
		case strings.Trim(pattern, "%") == "", byAddress == topology.Yes, byName == topology.Yes:
			return topology.Yes
		case byAddress == topology.Unknown, byName == topology.Unknown:
			verdict = topology.Unknown
		}
	}
	return verdict
}

var (
	mayBeAddress = regexp.MustCompile(`^[0-9.%_/]+$|:`)
	// Servers ignore a resolved name that begins like an address.
	neverAName = regexp.MustCompile(`^[0-9]+\.|[:/]`)
)

func (h HostPatterns) matchAddress(pattern string, ips []string) topology.Tri {
	if len(ips) == 0 && mayBeAddress.MatchString(pattern) {
		return topology.Unknown
	}
	return topology.TriOf(slices.ContainsFunc(ips, func(ip string) bool { return like(pattern, ip) || h.masks(pattern, ip) }))
}

// masks compares as the servers do: the network of a netmask must have no host bits, and the mask may have gaps.
func (h HostPatterns) masks(pattern, ip string) bool {
	address, err := netip.ParseAddr(ip)
	if err != nil || !address.Is4() {
		return false
	}
	if prefix, err := netip.ParsePrefix(pattern); err == nil {
		return h.CIDR && prefix.Contains(address)
	}
	before, after, _ := strings.Cut(pattern, "/")
	network, _ := netip.ParseAddr(before) // the zero value is no IPv4 address
	mask, _ := netip.ParseAddr(after)
	if !network.Is4() || !mask.Is4() {
		return false
	}
	masked := address.As4()
	for i, bits := range mask.As4() {
		masked[i] &= bits
	}
	return masked == network.As4()
}

func (h HostPatterns) matchName(pattern string, p Peer) topology.Tri {
	switch {
	case !h.Resolves || neverAName.MatchString(pattern):
		return topology.No
	case p.Name != "" && like(pattern, p.Name):
		return topology.Yes
	case p.Name == "localhost", strings.EqualFold(pattern, "localhost") && (p.Name != "" || len(p.IPs) > 0):
		return topology.No // the server gives that name by itself, to those two addresses only
	case p.Name == "", like(firstLabel(pattern), firstLabel(p.Name)) && !strings.Contains(p.Name, "."), like(pattern, firstLabel(p.Name)):
		return topology.Unknown // another server may resolve the address, or have the name with or without its domain
	}
	return topology.No
}
