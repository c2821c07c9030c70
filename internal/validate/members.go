package validate

import (
	"cmp"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/internal/util/syntax"
	"github.com/lockstep-ha/lockstep/topology"
)

// members applies the rules for the servers.
func (k *checker) members() {
	if len(k.Servers) == 0 {
		k.add(Unusable, "", "the cluster has no server", "add at least one", "server")
		return
	}
	for i := range k.Servers {
		k.server(i)
	}
	k.duplicates()
	k.reachable()
	if k.Quorum != election.None && !slices.ContainsFunc(k.Servers, func(s topology.Settings) bool { return s.Votes > 0 }) {
		k.add(Unusable, "quorum", "no server of this cluster has a vote, so no monitor could ever act",
			`give a server votes = 1, or set quorum = "none" if this is the only monitor`, "votes", "server")
	}
}

func (k *checker) server(i int) {
	s := &k.Servers[i]
	if s.Name == "" {
		k.addAt(i, Unusable, "name", "the server has no name", "")
	}
	k.text(i, Doubtful, "name", s.Name, syntax.Name)
	k.text(i, Doubtful, "site", s.Site, syntax.Label)
	if !strings.HasPrefix(s.Address, "unix:/") && !dialable(s.Address) {
		_, _, err := net.SplitHostPort(s.Address)
		k.addAt(i, unusableIf(err != nil), "address", "this is not host:port or unix:/path", addressRemedy(s.Address))
	} else {
		k.text(i, Doubtful, "address", s.Address, syntax.Address)
	}
	if _, _, err := syntax.HostPort(s.PrivateAddress); s.PrivateAddress != "" && (err != nil || isDSN(s.PrivateAddress)) {
		k.addAt(i, Doubtful, "private_address", "this is not host:port", addressRemedy(s.PrivateAddress))
	} else {
		k.text(i, Doubtful, "private_address", s.PrivateAddress, syntax.TCPAddress)
	}
	if !slices.Contains([]topology.Promotion{"", topology.Prefer, topology.Neutral, topology.MustNot}, s.Promotion) {
		k.addAt(i, Unusable, "promotion", fmt.Sprintf("invalid value %q", s.Promotion), "the values are prefer, neutral and must_not")
	}
	t := k.Policy.ReplicationTLSOptions[s.Name]
	for _, option := range []string{t.CA, t.CAPath, t.Cert, t.Key, t.CRL, t.Cipher} {
		k.text(i, Doubtful, "replication_tls_options", option, TLSOption)
	}
}

func isDSN(address string) bool { return strings.Contains(address, "@") }

// dialable also accepts the name of a service as the port, as package net does.
func dialable(address string) bool {
	_, port, err := net.SplitHostPort(address)
	return err == nil && port != "" && !isDSN(address)
}

func addressRemedy(address string) string {
	if isDSN(address) {
		return "give only the host and the port, not a data source name"
	}
	return `for example "db1.example.com:3306"`
}

// called names a server, unless its name could be anything, such as a data source name.
func (c *Cluster) called(i int) string {
	if name := c.Servers[i].Name; name != "" && !isDSN(name) && strconv.Quote(name) == `"`+name+`"` {
		return name
	}
	return fmt.Sprintf("[%d]", i)
}

// duplicates finds servers that are one and the same.
func (k *checker) duplicates() {
	const once = "list each server once"
	names, exact, addresses, private := map[string]int{}, map[string]int{}, map[string]int{}, map[string]int{}
	for i, s := range k.Servers {
		// seen returns the earlier server that has the value, or -1.
		seen := func(in map[string]int, value string) int {
			if first, ok := in[value]; ok {
				return first
			}
			in[value] = i
			return -1
		}
		if s.Name != "" && seen(names, s.Name) >= 0 {
			k.addAt(i, Unusable, "name", "another server of this cluster has the same name", "rename one")
		}
		if s.Address == "" {
			continue
		}
		severity := unusableIf(seen(exact, s.Address) >= 0) // 127.0.0.1 and ::1 can be two servers
		if j := seen(addresses, syntax.Comparable(s.Address)); j >= 0 {
			k.addAt(i, severity, "address", "this is also the address of server "+k.called(j), once)
		}
		switch j := seen(private, syntax.Comparable(cmp.Or(s.PrivateAddress, s.Address))); {
		case j < 0:
		case s.PrivateAddress != "":
			k.addAt(i, Doubtful, "private_address", "replicas reach server "+k.called(j)+" at the same address", once)
		case k.Servers[j].PrivateAddress != "":
			k.addAt(j, Doubtful, "private_address", "replicas reach server "+k.called(i)+" at the same address", once)
		}
	}
}

// reachable checks that the servers can replicate from one another, which operations need.
func (k *checker) reachable() {
	numbered := slices.Clone(k.Servers)
	for i := range numbered {
		numbered[i].Name = strconv.Itoa(i)
	}
	severity := Advice
	if k.Policy.ReplicationUser != "" {
		severity = Unusable
	}
	for _, name := range topology.OnlyHere(numbered) {
		i, _ := strconv.Atoi(name)
		key := "address"
		if k.Servers[i].PrivateAddress != "" {
			key = "private_address"
		}
		k.addAt(i, severity, key, "other servers cannot replicate from this address",
			"set private_address to the address by which the other servers reach it", "private_address")
	}
}
