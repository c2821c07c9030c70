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

// Via leaves out the addresses from which a peer cannot reach the host that it has dialed.
func (p Peer) Via(dialed string) Peer {
	if to, err := netip.ParseAddr(dialed); err == nil && p.Name != "" {
		p.IPs = slices.DeleteFunc(slices.Clone(p.IPs), func(ip string) bool { return strings.Contains(ip, ":") == to.Is4() })
	}
	return p
}

// HostRules are the rules by which a server matches the hosts of accounts.
type HostRules struct {
	// Resolves is false with skip_name_resolve.
	Resolves bool
	// CIDR is true if the server understands 10.0.0.0/8. MariaDB takes that for a name that no host has.
	CIDR bool
}

// Covers reports whether one of some patterns matches a peer. A server compares each with both the address and the name,
// so the answer is No only if every comparison that could succeed has been made.
func (h HostRules) Covers(patterns []string, p Peer) topology.Tri {
	answer := topology.No
	for _, pattern := range patterns {
		if one := h.match(pattern, p); one != topology.No && answer != topology.Yes {
			answer = one
		}
	}
	return answer
}

// mayChoose reports whether a pattern may match a peer, and none of the same or of another user name certainly comes first.
// Between different user names, MySQL can rank a netmask below a wildcard.
func (h HostRules) mayChoose(pattern string, same, other []string, p Peer) bool {
	wins := func(rival string) bool {
		return specificityOf(rival) > specificityOf(pattern) && h.match(rival, p) == topology.Yes
	}
	return h.match(pattern, p) != topology.No && !slices.ContainsFunc(same, wins) &&
		!slices.ContainsFunc(other, func(rival string) bool { return wins(rival) && !strings.Contains(rival, "/") })
}

// specificity orders hosts as far as all servers agree. They rank a netmask like a single host, or near it.
type specificity int

const (
	everyHost specificity = iota
	wildcard
	literal
)

func specificityOf(pattern string) specificity {
	switch {
	case isForEveryHost(pattern):
		return everyHost
	case strings.ContainsAny(pattern, "%_"):
		return wildcard
	}
	return literal
}

func isForEveryHost(pattern string) bool { return strings.Trim(pattern, "%") == "" }

func (h HostRules) match(pattern string, p Peer) topology.Tri {
	switch {
	case !h.Resolves:
		p.Name = ""
	case slices.Contains(p.IPs, "127.0.0.1") || slices.Contains(p.IPs, "::1"):
		p.Name = "localhost"
	}
	switch byAddress, byName := h.matchAddress(pattern, p.IPs), h.matchName(pattern, p); {
	case isForEveryHost(pattern), byAddress == topology.Yes, byName == topology.Yes:
		return topology.Yes
	case p.Name != "" && len(p.IPs) == 0 && (pattern == "127.0.0.1" || pattern == "::1"): // it would be named localhost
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

func (h HostRules) matchAddress(pattern string, ips []string) topology.Tri {
	missed := slices.DeleteFunc(slices.Clone(ips), func(ip string) bool { return like(pattern, ip) || h.masks(pattern, ip) })
	switch {
	case len(ips) == 0 && mayBeAddress.MatchString(pattern), len(missed) > 0 && len(missed) < len(ips):
		return topology.Unknown
	case len(missed) == len(ips):
		return topology.No
	}
	return topology.Yes
}

// masks compares as the servers do: the network must have no host bits, and the mask may have gaps, but must not be zero.
func (h HostRules) masks(pattern, ip string) bool {
	address, err := netip.ParseAddr(ip)
	if err != nil || !address.Is4() {
		return false
	}
	if prefix, err := netip.ParsePrefix(pattern); err == nil {
		return h.CIDR && prefix.Bits() > 0 && prefix == prefix.Masked() && prefix.Contains(address)
	}
	before, after, _ := strings.Cut(pattern, "/")
	network, _ := netip.ParseAddr(before) // the zero value is no IPv4 address
	mask, _ := netip.ParseAddr(after)
	if !network.Is4() || !mask.Is4() || mask.IsUnspecified() {
		return false
	}
	masked := address.As4()
	for i, bits := range mask.As4() {
		masked[i] &= bits
	}
	return masked == network.As4()
}

func (h HostRules) matchName(pattern string, p Peer) topology.Tri {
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
