package topology

import (
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
)

// Link is one replication connection inside the cluster.
type Link struct {
	Replica, Source int // indexes of servers
	Running         bool
	// Stopped is true where neither thread runs: what is left of a promotion, or
	// the work of a person.
	Stopped bool
	// connection is its place among those of the replica.
	connection int
}

// Graph is who replicates from whom, as the replicas' settings say; servers that
// are down keep the links that were last seen. NewGraph makes it.
type Graph struct {
	Links []Link
	// External are the sources outside the cluster, by replica.
	External map[int][]string
}

// NewGraph builds the graph. The source of a connection is found by the server
// id that it is connected to, where that is known and belongs to one server
// only; else by its address: as configured, private, or resolved.
func NewGraph(servers []Server) Graph {
	g := Graph{Links: make([]Link, 0, len(servers))}
	for i := range servers {
		if s := &servers[i]; s.EverSeen && s.SameAs == "" {
			for k := range s.Replication {
				r := &s.Replication[k]
				src := findSource(servers, i, r)
				if src < 0 {
					if g.External == nil {
						g.External = map[int][]string{}
					}
					g.External[i] = append(g.External[i], r.Address())
					continue
				}
				g.Links = append(g.Links, Link{Replica: i, Source: src, Running: s.Up() && r.Running(), Stopped: r.IO == "No" && r.SQL == "No", connection: k})
			}
		}
	}
	return g
}

func findSource(servers []Server, self int, r *Replication) int {
	byID := -1
	if r.SourceServerID != 0 {
		for i := range servers {
			if s := &servers[i]; i == self || !s.EverSeen || s.SameAs != "" || s.ServerID != r.SourceServerID {
				continue
			}
			if byID >= 0 {
				byID = -2 // not unique: worthless
				break
			}
			byID = i
		}
	}
	if byID >= 0 && r.IO == "Yes" {
		return byID
	}
	if i := addressee(servers, self, r); i >= 0 && i != self {
		return i
	}
	return max(byID, -1)
}

// addressee returns the server that a channel of server self reaches by its address, which may be self; -1 for none.
// Any loopback address reaches a server on the replica's own host, unless several servers there share the port.
func addressee(servers []Server, self int, r *Replication) int {
	const several = -2
	toSelf, local := false, -1
	for i := range servers {
		s := &servers[i]
		if Loopback(r.Host) && i != self && !servers[self].beside(s) {
			continue
		}
		samePort, sameHost := s.listensAt(r.Host, r.Port)
		if !sameHost && (!samePort || !Loopback(r.Host)) {
			continue
		}
		original := i
		if s.SameAs != "" {
			original = slices.IndexFunc(servers, func(e Server) bool { return e.Name == s.SameAs })
		}
		switch {
		case sameHost && i != self:
			return original
		case sameHost:
			toSelf = true
		case local == -1 || local == original:
			local = original
		default:
			local = several
		}
	}
	if toSelf {
		return self
	}
	return max(local, -1)
}

// beside reports whether a server seems to be on the same host as another one.
func (s *Server) beside(o *Server) bool {
	if s.PeerIP != "" && o.PeerIP != "" {
		return s.PeerIP == o.PeerIP || (Loopback(s.PeerIP) && Loopback(o.PeerIP))
	}
	a, _, _ := net.SplitHostPort(s.Address)
	b, _, _ := net.SplitHostPort(o.Address)
	return strings.EqualFold(a, b) || (Loopback(a) && Loopback(b))
}

// listensAt reports whether one of the server's addresses has a port, and whether that address has the host too.
func (s *Server) listensAt(host string, port int) (samePort, sameHost bool) {
	for _, a := range []string{s.PrivateAddress, s.Address} {
		h, p, err := net.SplitHostPort(a)
		if err != nil || p != strconv.Itoa(port) {
			continue
		}
		if isHost(host, h) || s.PeerIP != "" && isHost(host, s.PeerIP) {
			return true, true
		}
		samePort = true
	}
	return samePort, false
}

// isHost reports whether a channel's host is a server's. The name localhost stands for only two of the loopback addresses.
func isHost(channel, server string) bool {
	return strings.EqualFold(channel, server) || strings.EqualFold(channel, "localhost") && (server == "127.0.0.1" || server == "::1")
}

// Loopback reports whether a host name or address stands for the host itself.
func Loopback(host string) bool {
	ip := net.ParseIP(host)
	return strings.EqualFold(host, "localhost") || (ip != nil && ip.IsLoopback())
}

// OnlyHere returns the servers from which no other one can replicate, as configured: the address is
// a socket, or that of the own host though not all are on one.
func OnlyHere(servers []Settings) []string {
	var sockets, loopbacks []string
	for _, s := range servers {
		address := s.Address
		if s.PrivateAddress != "" {
			address = s.PrivateAddress
		}
		if strings.HasPrefix(address, "unix:") {
			sockets = append(sockets, s.Name)
		} else if host, _, err := net.SplitHostPort(address); err == nil && Loopback(host) {
			loopbacks = append(loopbacks, s.Name)
		}
	}
	if len(servers) == 1 {
		return nil
	}
	if len(sockets)+len(loopbacks) == len(servers) {
		return sockets
	}
	return append(sockets, loopbacks...)
}

// UnprovenNames says where the replicas of a server use another address for it than the host name by which
// an operation would have them replicate: whether they can resolve that is not known.
func UnprovenNames(servers []Server, g Graph, primary int) []string {
	p := &servers[primary]
	address := p.Address
	if p.PrivateAddress != "" {
		address = p.PrivateAddress
	}
	host, _, err := net.SplitHostPort(address)
	if err != nil || net.ParseIP(host) != nil {
		return nil
	}
	other := ""
	for _, i := range g.Replicas(primary, true) {
		switch link := LinkTo(servers, g, primary, i); {
		case strings.EqualFold(link.Host, host):
			return nil
		case other == "":
			other = fmt.Sprintf("%s replicates from %s by the address %s, and operations would use the name %s: if the servers cannot resolve such names, set private_address", servers[i].Name, p.Name, link.Address(), host)
		}
	}
	if other == "" {
		return nil
	}
	return []string{other}
}

// Sources lists the servers that server i replicates from, running or not.
func (g Graph) Sources(i int) []int {
	var out []int
	for _, l := range g.Links {
		if l.Replica == i && !slices.Contains(out, l.Source) {
			out = append(out, l.Source)
		}
	}
	return out
}

// Follows lists the servers that server i replicates from with at least one
// thread that is not stopped.
func (g Graph) Follows(i int) []int {
	var out []int
	for _, l := range g.Links {
		if l.Replica == i && !l.Stopped && !slices.Contains(out, l.Source) {
			out = append(out, l.Source)
		}
	}
	return out
}

// FollowsOutside is the address out of the cluster from which server i replicates over its unnamed
// connection, "" for none: a named one is a feed, that one is a primary.
func FollowsOutside(servers []Server, g Graph, i int) string {
	if len(g.External[i]) == 0 {
		return ""
	}
	for k := range servers[i].Replication {
		if r := &servers[i].Replication[k]; r.Name == "" && (r.IO != "No" || r.SQL != "No") && findSource(servers, i, r) < 0 {
			return r.Address()
		}
	}
	return ""
}

// Replicas lists the servers that replicate directly from server i; running
// asks for connections that run.
func (g Graph) Replicas(i int, running bool) []int {
	var out []int
	for _, l := range g.Links {
		if l.Source == i && (l.Running || !running) && !slices.Contains(out, l.Replica) {
			out = append(out, l.Replica)
		}
	}
	return out
}

// Below lists the servers that replicate from server i directly or through
// relays, i itself left out. Cycles end where they close.
func (g Graph) Below(i int, running bool) []int {
	var out []int
	for next, source := 0, i; ; next++ {
		for _, l := range g.Links {
			if l.Source == source && (l.Running || !running) && l.Replica != i && !slices.Contains(out, l.Replica) {
				out = append(out, l.Replica)
			}
		}
		if next == len(out) {
			break
		}
		source = out[next]
	}
	slices.Sort(out)
	return out
}

// InCycle reports whether server i replicates from itself through others.
func (g Graph) InCycle(i int) bool {
	return slices.ContainsFunc(g.Sources(i), func(src int) bool { return src == i || slices.Contains(g.Below(i, false), src) })
}

// Relays reports whether server i both replicates from a member and is replicated from.
func (g Graph) Relays(i int) bool {
	return len(g.Sources(i)) > 0 && len(g.Replicas(i, false)) > 0
}
