package checks

import (
	"cmp"
	"context"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/accounts"
	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/monitor/internal/executor"
	"github.com/lockstep-ha/lockstep/topology"
)

// This file finds out, for loginHosts, from where the replicas connect.

const (
	dumpHostsStatement = "SELECT USER, HOST FROM information_schema.PROCESSLIST WHERE COMMAND LIKE 'Binlog Dump%'"
	// lookupLimit bounds the resolution of all names in one process list.
	lookupLimit = 2 * time.Second
)

// follower is a replica that is connected to a source.
type follower struct {
	name, user string
	// ips are its own addresses, and peerIP is the one by which the other servers reach it.
	ips    []string
	peerIP string
	// astray is true if it uses another address of the source than operations do. It may then use another network too.
	astray bool
}

func (f follower) same(other follower) bool {
	return f.name == other.name && f.user == other.user && f.astray == other.astray
}

func followers(servers []topology.Server, g topology.Graph, source int) (out []follower) {
	for _, l := range g.Links {
		if l.Source != source || !servers[l.Replica].Up() {
			continue
		}
		s, link := &servers[l.Replica], topology.LinkTo(servers, g, source, l.Replica)
		if link.IO == "Yes" {
			usual := strings.EqualFold(link.Host, peerHost(&servers[source])) || link.Host == peerIP(&servers[source])
			out = append(out, follower{s.Name, link.User, ownIPs(s), peerIP(s), !usual})
		}
	}
	return out
}

// peerAddress is the address by which operations point replicas to a server.
func peerAddress(s *topology.Server) string { return cmp.Or(s.PrivateAddress, s.Address) }

func peerHost(s *topology.Server) string {
	host, _, _ := net.SplitHostPort(peerAddress(s))
	return host
}

// peerIP is peerHost as an IP address; "" if that is unknown.
func peerIP(s *topology.Server) string {
	switch host := peerHost(s); {
	case isIP(host):
		return host
	case s.PrivateAddress == "" && isIP(s.PeerIP):
		return s.PeerIP
	}
	return ""
}

func ownIPs(s *topology.Server) []string {
	return slices.DeleteFunc([]string{peerIP(s), s.PeerIP}, func(ip string) bool { return !isIP(ip) })
}

func isIP(host string) bool { return net.ParseIP(host) != nil }

// channelUsers lists the configured user and those of all channels.
func channelUsers(configured string, servers []topology.Server) []string {
	users := []string{configured}
	for i := range servers {
		for _, link := range servers[i].Replication {
			if !slices.Contains(users, link.User) {
				users = append(users, link.User)
			}
		}
	}
	return users
}

// sighting says that each of some servers connects from another one of some peers. A process list does not show whose a
// connection is, so there can be more peers than servers: other readers of the binary log may use the same account.
type sighting struct {
	servers []string
	peers   []accounts.Peer
	// loopback is true if the connections stay within one host, and usual if the server connects from its peerIP.
	loopback, usual bool
}

// admitted reports whether the accounts of a target cover all the servers.
func (s sighting) admitted(hosts accounts.HostPatterns, target *topology.Server) topology.Tri {
	if len(s.servers) == 0 || s.loopback != topology.Loopback(cmp.Or(peerIP(target), peerHost(target))) {
		return topology.Unknown // the way to the target begins at another address
	}
	if len(s.refusedBy(hosts)) > len(s.peers)-len(s.servers) {
		return topology.No
	}
	if slices.ContainsFunc(s.peers, func(p accounts.Peer) bool { return hosts.Admit(p) != topology.Yes }) {
		return topology.Unknown
	}
	return topology.Yes
}

func (s sighting) refusedBy(hosts accounts.HostPatterns) (refused []accounts.Peer) {
	for _, p := range s.peers {
		if hosts.Admit(p) == topology.No {
			refused = append(refused, p)
		}
	}
	return refused
}

// hostsAnswer is what one server shows. Both fields are nil if the monitor may not read the accounts.
type hostsAnswer struct {
	accounts map[string]accounts.HostPatterns
	seen     map[string]sighting
}

// hostsQuestion is what askHosts needs to know about a server and its cluster.
type hostsQuestion struct {
	server     topology.Server
	configured login
	users      []string
	replicas   []follower
}

func askHosts(ctx context.Context, side executor.SideReader, q *hostsQuestion) (hostsAnswer, error) {
	s, replicas := &q.server, q.replicas
	ask := func(columns string) ([]sqlrows.Table, error) {
		sql := "SET SESSION lock_wait_timeout=1;" + accountsStatement(q.users, columns)
		if len(replicas) > 0 {
			sql += ";" + dumpHostsStatement
		}
		return side.Look(ctx, s.Name, sql)
	}
	tables, err := ask(hashColumns(s.Flavor))
	if unavailable(err) {
		tables, err = ask("") // the monitor may be allowed the names, but not the hashes
	}
	if unavailable(err) || err == nil && len(tables) == 0 {
		return hostsAnswer{}, nil
	} else if err != nil {
		return hostsAnswer{}, err
	}
	a := hostsAnswer{accounts: parseHostPatterns(&tables[0], s, q.users, q.configured)}
	if len(tables) > 1 {
		ctx, cancel := context.WithTimeout(ctx, lookupLimit)
		defer cancel()
		a.seen = sight(&tables[1], replicas, func(name string) []string {
			ips, _ := net.DefaultResolver.LookupHost(ctx, name) // without them, fewer patterns can be decided
			return ips
		})
	}
	return a, nil
}

// sight assigns the dump threads of a source to its replicas: by their own addresses, and what is left by the account.
func sight(dumps *sqlrows.Table, replicas []follower, lookUp func(name string) []string) map[string]sighting {
	peers := map[string][]accounts.Peer{}
	for i := range dumps.Rows {
		row := dumps.Row(i)
		if user := row.String("USER"); slices.ContainsFunc(replicas, func(f follower) bool { return f.user == user }) {
			peers[user] = append(peers[user], peerOf(row.String("HOST"), replicas, lookUp))
		}
	}
	seen, rest := map[string]sighting{}, map[string][]string{}
	for _, f := range replicas {
		i := slices.IndexFunc(peers[f.user], func(p accounts.Peer) bool { return overlap(p.IPs, f.ips) })
		switch {
		case f.astray:
			seen[f.name] = sighting{}
		case i < 0:
			rest[f.user] = append(rest[f.user], f.name)
		default:
			p := peers[f.user][i]
			seen[f.name] = sighting{[]string{f.name}, []accounts.Peer{p}, isLoopback(p), slices.Contains(p.IPs, f.peerIP)}
			peers[f.user] = slices.Delete(peers[f.user], i, i+1)
		}
	}
	for user, names := range rest {
		if len(peers[user]) < len(names) {
			continue // one has disconnected since its probe
		}
		for _, name := range names {
			seen[name] = sighting{servers: names, peers: peers[user], loopback: slices.ContainsFunc(peers[user], isLoopback)}
		}
	}
	return seen
}

// peerOf reads the column HOST. A server shows a name only if it resolves back to the client's address. The monitor's
// resolver may give other addresses, so it is believed only if it gives that of a replica.
func peerOf(shown string, replicas []follower, lookUp func(name string) []string) accounts.Peer {
	port := strings.LastIndexByte(shown, ':')
	if port < 0 {
		return accounts.Peer{} // a long name has been cut off
	}
	host := strings.Trim(shown[:port], "[]")
	switch {
	case isIP(host):
		return accounts.Peer{IPs: []string{host}}
	case host == "localhost":
		return accounts.Peer{Name: host, IPs: []string{"127.0.0.1", "::1"}}
	}
	ips := lookUp(host)
	if !slices.ContainsFunc(replicas, func(f follower) bool { return overlap(ips, f.ips) }) {
		ips = nil
	}
	return accounts.Peer{Name: host, IPs: ips}
}

func isLoopback(p accounts.Peer) bool { return topology.Loopback(p.String()) }

func overlap(a, b []string) bool {
	return slices.ContainsFunc(a, func(s string) bool { return slices.Contains(b, s) })
}
