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
	// OtherPassword are the hosts of the user's accounts that refuse its password, and Anonymous those of the accounts
	// without a user name. A server tries only the account with the most specific host, so they can hide one of Patterns.
	OtherPassword, Anonymous []string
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

// Limited reports whether there are accounts, and whether a login succeeds may depend on the host.
func (h HostPatterns) Limited() bool {
	return len(h.Patterns) > 0 && (!h.Everywhere() || len(h.OtherPassword)+len(h.Anonymous) > 0)
}

// Everywhere reports whether one of Patterns is for every host.
func (h HostPatterns) Everywhere() bool {
	return slices.ContainsFunc(h.Patterns, func(p string) bool { return specificityOf(p) == everyHost })
}

// Admit reports whether the account that a server would choose for a peer is one of Patterns. A server compares each
// pattern with both the address and the name, so the answer is No only if every comparison that could succeed has been made.
func (h HostPatterns) Admit(p Peer) topology.Tri {
	surely, perhaps := h.bestMatch(h.Patterns, p)
	surelyHidden, perhapsHidden := h.bestMatch(slices.Concat(h.OtherPassword, h.Anonymous), p)
	switch {
	case perhaps == noMatch, surelyHidden > perhaps:
		return topology.No
	case surely > perhapsHidden:
		return topology.Yes
	}
	return topology.Unknown
}

// Matching returns those of some patterns that certainly match a peer.
func (h HostPatterns) Matching(patterns []string, p Peer) []string {
	return slices.DeleteFunc(slices.Clone(patterns), func(pattern string) bool { return h.match(pattern, p) != topology.Yes })
}

// specificity orders hosts as far as all servers agree. They rank a netmask like a single host, or near it.
type specificity int

const (
	noMatch specificity = iota
	everyHost
	wildcard
	literal
)

func specificityOf(pattern string) specificity {
	switch {
	case strings.Trim(pattern, "%") == "":
		return everyHost
	case strings.ContainsAny(pattern, "%_"):
		return wildcard
	}
	return literal
}

// bestMatch returns the highest specificity of the patterns that match a peer, and of those that may match it.
func (h HostPatterns) bestMatch(patterns []string, p Peer) (surely, perhaps specificity) {
	for _, pattern := range patterns {
		verdict := h.match(pattern, p)
		if verdict == topology.Yes {
			surely = max(surely, specificityOf(pattern))
		}
		if verdict != topology.No {
			perhaps = max(perhaps, specificityOf(pattern))
		}
	}
	return surely, perhaps
}

func (h HostPatterns) match(pattern string, p Peer) topology.Tri {
	switch {
	case !h.Resolves:
		p.Name = ""
	case slices.Contains(p.IPs, "127.0.0.1") || slices.Contains(p.IPs, "::1"):
		p.Name = "localhost"
	}
	switch byAddress, byName := h.matchAddress(pattern, p.IPs), h.matchName(pattern, p); {
	case specificityOf(pattern) == everyHost, byAddress == topology.Yes, byName == topology.Yes:
		return topology.Yes
	case byAddress == topology.Unknown, byName == topology.Unknown:
		return topology.Unknown
	}
	return topology.No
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
