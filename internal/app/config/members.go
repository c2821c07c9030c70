package config

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"

	"github.com/lockstep-ha/lockstep/internal/base/members"
	"github.com/lockstep-ha/lockstep/internal/util/syntax"
	"github.com/lockstep-ha/lockstep/locks"
	"github.com/lockstep-ha/lockstep/topology"
)

// minKeyLength keeps an account that can read a signed row from guessing the key.
const minKeyLength = 16

func (r *reader) clusterKey(v *values) Secret {
	key, given := r.password(v, "cluster_key", false), givenPasswords(v, "cluster_key")
	switch {
	case len(given) != 1 || key == "" && given[0] != "cluster_key": // an empty file or variable has been reported
	case !v.given("cluster_id"):
		r.problem(v.path(given[0]), "", "a key needs cluster_id", "copy cluster_id from another monitor, or run lockstepctl secure without the key")
	case len(key) < minKeyLength:
		r.problem(v.path(given[0]), "", fmt.Sprintf("the key has fewer than %d characters", minKeyLength), "generate one with openssl rand -hex 32")
	}
	return key
}

// ListTable returns the table in which the cluster stores its server list.
func (c Cluster) ListTable() (members.Table, error) {
	names, err := locks.NewNames(c.ServerLock, c.PrimaryLock, locks.Agreement{})
	return members.Table{Schema: c.Operations.Schema(), Marker: names.Marker, Identity: members.NewIdentity(c.Name, c.ID, c.Key.Reveal())}, err
}

// List returns the servers as version 0 of the list.
func (c Cluster) List() (l members.List) {
	for _, s := range c.Servers {
		l.Servers = append(l.Servers, members.Member{Name: s.Name, Address: s.Address, PrivateAddress: s.PrivateAddress, Votes: s.Votes,
			Promotion: s.Promotion, Site: s.Site, Witness: s.Witness})
	}
	return l
}

// ServerAt returns the server with an address. One that the file lacks has the cluster's account and TLS settings.
func (c Cluster) ServerAt(address string) Server {
	if i := slices.IndexFunc(c.Servers, func(s Server) bool { return s.Address == address }); i >= 0 {
		return c.Servers[i]
	}
	return c.added(address)
}

func (c Cluster) added(address string) Server {
	return Server{Address: address, Promotion: PromotionNeutral, User: c.User, Password: c.Password, TLS: c.TLS, ReplicationTLS: c.ReplicationTLS}
}

// WithList returns the cluster with the members of a stored list, as a monitor with this file has them.
func (c Cluster) WithList(l members.List) Cluster {
	if l.Version == 0 {
		return c
	}
	own := c.Servers
	c.Servers = nil
	for _, m := range l.Servers {
		s := c.added(m.Address)
		s.Name, s.PrivateAddress, s.Promotion, s.Site = m.Name, m.PrivateAddress, cmp.Or(m.Promotion, s.Promotion), m.Site
		if i := slices.IndexFunc(own, func(o Server) bool { return o.Name == m.Name && m.Matches(o.Address, o.PrivateAddress) }); i >= 0 {
			s = own[i]
		}
		s.Votes = m.Votes
		if m.Witness {
			s.makeWitness()
		}
		c.Servers = append(c.Servers, s)
	}
	return c
}

// TCPAddress checks host or host:port, and returns it in the form that the file's addresses have.
func TCPAddress(s string) (string, error) {
	address, f := checkTCPAddress(s)
	if f != nil {
		return "", f
	}
	return address, nil
}

// duplicates finds servers of a cluster that are one and the same.
func (r *reader) duplicates(v *values, c Cluster) {
	tables := v.sub("server")
	names, addresses, private := map[string]int{}, map[string]int{}, map[string]int{}
	// seen returns the earlier server that has the value, or -1.
	seen := func(in map[string]int, value string, i int) int {
		if first, ok := in[value]; ok {
			return first
		}
		in[value] = i
		return -1
	}
	called := func(i int) string {
		if c.Servers[i].Name == "" {
			return fmt.Sprintf("[%d]", i)
		}
		return c.Servers[i].Name
	}
	for i, s := range c.Servers {
		t := tables[i]
		if s.Name != "" && seen(names, s.Name, i) >= 0 {
			r.problem(t.path("name"), t.printed("name"), "another server of this cluster has the same name", "rename one")
		}
		if s.Address == "" {
			continue
		}
		if j := seen(addresses, syntax.Comparable(s.Address), i); j >= 0 {
			r.problem(t.path("address"), t.printed("address"), "this is also the address of server "+called(j), "list each server once")
		}
		reached := s.PrivateAddress
		if reached == "" {
			reached = s.Address
		}
		j := seen(private, syntax.Comparable(reached), i)
		switch {
		case j < 0:
		case s.PrivateAddress != "":
			r.problem(t.path("private_address"), t.printed("private_address"), "replicas reach server "+called(j)+" at the same address", "list each server once")
		case c.Servers[j].PrivateAddress != "":
			r.problem(tables[j].path("private_address"), tables[j].printed("private_address"), "replicas reach server "+called(i)+" at the same address", "list each server once")
		}
	}
	r.reachable(v, c)
}

// reachable checks that the servers can replicate from one another, which operations need.
func (r *reader) reachable(v *values, c Cluster) {
	settings := make([]topology.Settings, len(c.Servers))
	for i, s := range c.Servers {
		settings[i] = topology.Settings{Name: strconv.Itoa(i), Address: s.Address, PrivateAddress: s.PrivateAddress}
	}
	say := r.warn
	if v.given("replication_user") {
		say = r.problem
	}
	for _, name := range topology.OnlyHere(settings) {
		i, _ := strconv.Atoi(name)
		t, key := v.sub("server")[i], "address"
		if t.given("private_address") {
			key = "private_address"
		}
		if t.bad[key] || t.bad["private_address"] {
			continue
		}
		say(t.path(key), t.printed(key), "other servers cannot replicate from this address", "set private_address to the address by which the other servers reach it")
	}
}

// voters checks that the votes can give a majority, and warns where they give less
// than people expect.
func (r *reader) voters(v *values, c Cluster) {
	n := 0
	for i, t := range v.sub("server") {
		if t.bad["votes"] {
			return
		}
		n += c.Servers[i].Votes
	}
	if len(c.Servers) == 0 || c.Quorum == QuorumNone || v.bad["quorum"] || v.bad["server"] {
		return
	}
	at, printed := v.at, ""
	if v.given("quorum") {
		at, printed = v.path("quorum"), v.printed("quorum")
	}
	switch {
	case n == 0:
		r.problem(at, printed, "no server of this cluster has a vote, so no monitor could ever act", `give a server votes = 1, or set quorum = "none" if this is the only monitor`)
		return
	case c.Quorum == QuorumMajorityOfAll && n <= 2:
		r.warn(at, printed, fmt.Sprintf("with %s the cluster cannot tolerate a server failure", plural(n)),
			`give three servers a vote; a small one with promotion = "must_not" will do as the third`)
	case n == 2:
		r.warn(at, printed, "with two votes, a monitor on each side of a network partition has a majority of the servers that it reaches",
			`use majority_of_all once this file lists a third server; a small one with promotion = "must_not" will do`)
	case n%2 == 0:
		r.warn(at, printed, fmt.Sprintf("an even number of votes, %d, can be split in two halves, neither of which is a majority", n),
			"add a server, or give one votes = 0")
	}
	if c.Quorum == QuorumMajorityOfRunning && n >= 3 {
		r.warn(at, printed, fmt.Sprintf("with %s majority_of_all is the safer choice: majority_of_running lets both sides of a split network act", plural(n)),
			`set quorum = "majority_of_all"; if the cluster began with two servers, first run lockstepctl prepare again for semi-sync`)
	}
}

func plural(n int) string {
	if n == 1 {
		return "1 vote"
	}
	return fmt.Sprintf("%d votes", n)
}
