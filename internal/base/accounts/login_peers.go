package accounts

import (
	"net/netip"
	"slices"
	"strings"

	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/topology"
)

// ReadersQuery lists the connections that read a server's binary log.
const ReadersQuery = "SELECT USER, HOST FROM information_schema.PROCESSLIST WHERE COMMAND LIKE 'Binlog Dump%'"

// Lookup resolves a host name. After an error, fewer patterns can be decided.
type Lookup func(name string) ([]netip.Addr, error)

// ResolvePeer completes a host's name or address.
func ResolvePeer(host string, lookUp Lookup) Peer {
	if _, err := netip.ParseAddr(host); err == nil {
		return Peer{IPs: []string{host}}
	}
	p := Peer{Name: host}
	if host == "localhost" {
		p.IPs = []string{"127.0.0.1", "::1"}
	} else if host != "" {
		found, _ := lookUp(host)
		for _, address := range found {
			if address.IsLoopback() { // /etc/hosts may say that of this host's own name, which the server knows better
				return Peer{Name: host}
			}
			p.IPs = append(p.IPs, address.Unmap().String())
		}
	}
	return p
}

// ParseReaders returns the hosts in the answer to ReadersQuery, by user.
func ParseReaders(t *sqlrows.Table, lookUp Lookup) map[string][]Peer {
	readers := map[string][]Peer{}
	for i := range t.Rows {
		user, shown := t.Row(i).String("USER"), t.Row(i).String("HOST")
		host := shown[:max(strings.LastIndexByte(shown, ':'), 0)] // a name without a port has been cut off
		readers[user] = append(readers[user], ResolvePeer(strings.Trim(host, "[]"), lookUp))
	}
	return readers
}

// Follower is a replica that is connected to a source.
type Follower struct {
	Name, User string
	// Hosts are its own names and addresses, and Dialed is the host by which it reaches the source.
	Hosts  []string
	Dialed string
}

func (f Follower) isAt(p Peer) bool {
	return slices.ContainsFunc(f.Hosts, func(host string) bool { return slices.Contains(p.IPs, host) || host != "" && host == p.Name })
}

// Sighting says that each of some servers connects from another one of some peers. A process list does not show whose a
// connection is, so there can be more peers than servers: other readers of the binary log may use the same account.
// The zero value stands for an unknown host.
type Sighting struct {
	Servers []string
	Peers   []Peer
}

// Locate finds a follower among the readers of its source: at its own address, or else among those that the others leave.
func (f Follower) Locate(readers map[string][]Peer, followers []Follower) Sighting {
	var rest Sighting
	for _, p := range readers[f.User] {
		// The source's resolver may give other addresses, so ours is believed only if it gives that of a replica.
		if p.Name != "" && p.Name != "localhost" && !slices.ContainsFunc(followers, func(o Follower) bool { return o.isAt(p) }) {
			p.IPs = nil
		}
		rest.Peers = append(rest.Peers, p.Via(f.Dialed))
	}
	sameUser := slices.DeleteFunc(slices.Clone(followers), func(o Follower) bool { return o.User != f.User })
	all := slices.Clone(rest.Peers)
	for _, o := range sameUser {
		own := slices.DeleteFunc(slices.Clone(all), func(p Peer) bool { return !o.isAt(p) })
		neighbors := slices.DeleteFunc(slices.Clone(sameUser), func(n Follower) bool { return !slices.ContainsFunc(own, n.isAt) })
		switch i := slices.IndexFunc(rest.Peers, o.isAt); {
		case i < 0 || len(own) < len(neighbors):
			rest.Servers = append(rest.Servers, o.Name)
		case o.Name == f.Name:
			return Sighting{[]string{f.Name}, own}
		default:
			rest.Peers = slices.Delete(rest.Peers, i, i+1)
		}
	}
	if len(rest.Peers) < len(rest.Servers) {
		return Sighting{} // one has disconnected since its probe
	}
	return rest
}

// JudgeAtSource is Judge for the server that has shown the peers. Where it shows an address, it knows no name.
func (s Sighting) JudgeAtSource(u User, encrypted bool) (v Verdict, refused []string) {
	if len(s.Peers) > 0 {
		u.Resolves = slices.ContainsFunc(s.Peers, func(p Peer) bool { return p.Name != "" || len(p.IPs) == 0 })
	}
	return s.Judge(u, encrypted)
}

// Judge says whether all the servers can log in. If one certainly cannot, it also returns the hosts that are refused.
func (s Sighting) Judge(u User, encrypted bool) (v Verdict, refused []string) {
	if len(s.Peers) == 0 {
		return u.Judge(Peer{}, encrypted), nil
	}
	var possible []Verdict
	for _, p := range s.Peers {
		one := u.Judge(p, encrypted)
		if possible = append(possible, one); one.Works == topology.No {
			v, refused = one, append(refused, p.String())
		}
	}
	if len(refused) > len(s.Peers)-len(s.Servers) {
		return v, refused
	}
	return mergeVerdicts(possible), nil
}
