package logins

import (
	"cmp"
	"context"
	"net"
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/internal/backend"
	"github.com/lockstep-ha/lockstep/internal/base/accounts"
	"github.com/lockstep-ha/lockstep/internal/base/serversql"
	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/internal/util/dialer"
	"github.com/lockstep-ha/lockstep/monitor/internal/executor"
	"github.com/lockstep-ha/lockstep/topology"
)

// This file finds out, for loginHosts, from where the replicas connect.

// lookupLimit bounds the resolution of all names in one process list.
const lookupLimit = 2 * time.Second

func sameFollower(a, b accounts.Follower) bool {
	return a.Name == b.Name && a.User == b.User && a.Dialed == b.Dialed
}

func followers(servers []topology.Server, g topology.Graph, source int) (out []accounts.Follower) {
	for _, l := range g.Links {
		if l.Source != source || !servers[l.Replica].Up() {
			continue
		}
		s, link := &servers[l.Replica], topology.LinkTo(servers, g, source, l.Replica)
		if link.IO == "Yes" {
			out = append(out, accounts.Follower{Name: s.Name, User: link.User, Hosts: ownIPs(s), Dialed: link.Host})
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

// sighting is from where a server has connected to its source.
type sighting struct {
	accounts.Sighting
	// astray is true if it uses another address of the source than operations do. It may then use another network too.
	astray bool
}

// appliesTo reports whether the way to a target begins at the same address.
func (s sighting) appliesTo(target *topology.Server) bool {
	loopback := slices.ContainsFunc(s.Peers, func(p accounts.Peer) bool { return topology.Loopback(p.String()) })
	return len(s.Servers) > 0 && !s.astray && loopback == topology.Loopback(cmp.Or(peerIP(target), peerHost(target)))
}

// hostsAnswer is what one server shows. It is empty if the monitor may not read the accounts.
type hostsAnswer struct {
	accounts map[string]accounts.User
	seen     map[string]sighting
	rows     [][]*string
}

// hostsQuestion is what askHosts needs to know about a server and its cluster.
type hostsQuestion struct {
	server     topology.Server
	configured login
	match      accounts.Matcher
	users      []string
	replicas   []accounts.Follower
	last       hostsAnswer
}

func askHosts(ctx context.Context, side executor.SideReader, q *hostsQuestion) (hostsAnswer, error) {
	s, replicas := &q.server, q.replicas
	ask := func(query string) ([]sqlrows.Table, error) {
		sql := "SET SESSION lock_wait_timeout=1;" + query
		if len(replicas) > 0 {
			sql += ";" + accounts.ReadersQuery
		}
		return side.Look(ctx, s.Name, sql)
	}
	full, hostsOnly := accounts.UserQueries(s.Flavor, q.users...)
	tables, err := ask(full)
	if unavailable(err) {
		tables, err = ask(hostsOnly)
	}
	if unavailable(err) || err == nil && len(tables) == 0 {
		return hostsAnswer{}, nil
	} else if err != nil {
		return hostsAnswer{}, err
	}
	a := hostsAnswer{map[string]accounts.User{}, map[string]sighting{}, tables[0].Rows}
	for _, user := range q.users {
		u, known := q.last.accounts[user]
		if !known || !reflect.DeepEqual(a.rows, q.last.rows) { // comparing a password takes milliseconds
			u = accounts.ParseUser(&tables[0], s, user, q.configured.password, q.match)
		}
		a.accounts[user] = u
	}
	if len(tables) > 1 {
		ctx, cancel := context.WithTimeout(ctx, lookupLimit)
		defer cancel()
		readers := accounts.ParseReaders(&tables[1], func(name string) ([]netip.Addr, error) { return dialer.Lookup(ctx, name) })
		for _, f := range replicas {
			if from := f.Locate(readers, replicas); len(from.Servers) > 0 {
				a.seen[f.Name] = sighting{from, !strings.EqualFold(f.Dialed, peerHost(s)) && f.Dialed != peerIP(s)}
			}
		}
	}
	return a, nil
}

func unavailable(err error) bool { return serversql.Unavailable(backend.Code(err)) }
