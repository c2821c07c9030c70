package config

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/lockstep-ha/lockstep/internal/base/members"
	"github.com/lockstep-ha/lockstep/internal/validate"
	"github.com/lockstep-ha/lockstep/locks"
)

func (r *reader) clusterKey(v *values) Secret {
	key, given := r.password(v, "cluster_key", false), givenPasswords(v, "cluster_key")
	if len(given) != 1 || key == "" && given[0] != "cluster_key" { // an empty file or variable has been reported
		return key
	}
	for _, f := range validate.Key(v.given("cluster_id"), key.Reveal()) {
		r.problem(v.path(given[0]), "", f.Text, f.Remedy)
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

// voters warns where the votes give less than people expect.
func (r *reader) voters(v *values, c Cluster) {
	n := 0
	for i, t := range v.sub("server") {
		if t.bad["votes"] {
			return
		}
		n += c.Servers[i].Votes
	}
	if n == 0 || c.Quorum == QuorumNone || v.bad["quorum"] || v.bad["server"] {
		return
	}
	at, printed := v.at, ""
	if v.given("quorum") {
		at, printed = v.path("quorum"), v.printed("quorum")
	}
	switch {
	case c.Quorum == QuorumMajorityOfAll && n <= 2:
		r.warn(at, printed, fmt.Sprintf("with %s the cluster cannot tolerate a server failure", plural(n)),
			`give three servers a vote; a small one with promotion = "must_not" will do as the third`)
	case n == 2:
		r.warn(at, printed, "with two votes, commits wait for an operator if the replica fails; "+
			"without lossless semi-sync, both sides of a network partition take writes instead",
			"use majority_of_all once this file lists a third server; a witness will do")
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
