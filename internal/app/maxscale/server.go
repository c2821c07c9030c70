package maxscale

import (
	"cmp"
	"net"
	"slices"
	"strings"

	"github.com/lockstep-ha/lockstep/internal/app/config"
	"github.com/lockstep-ha/lockstep/internal/app/onboard/draft"
)

// servers resolves a list of server names.
func (c *converter) servers(m *section, key string) []*section {
	var out []*section
	seen := map[*section]bool{}
	for _, name := range m.list(key) {
		s := c.byName[objectName(name)]
		if s == nil || s.kind != "server" {
			m.fail(key, "there is no section [%s] with type=server: add it, or correct the name", name)
			return nil
		}
		if !seen[s] {
			out, seen[s] = append(out, s), true
		}
	}
	return out
}

// arbitrators returns the servers that only vote. It refuses the same lists as MaxScale does.
func (c *converter) arbitrators(m *section, noVote []*section) []*section {
	const key = "cooperative_monitoring_arbitrator_nodes"
	servers := c.servers(m, key)
	for _, s := range servers {
		switch {
		case c.monitored[s] != m:
			m.fail(key, "[%s] is not in servers: add it there, or remove it here", s.name)
		case slices.Contains(noVote, s):
			m.fail(key, "[%s] is also in servers_no_cooperative_monitoring_locks: remove it from one of the lists", s.name)
		}
		c.note("[%s] is an arbitrator and became a witness, which must be empty. "+
			`If it replicates the cluster's data, replace witness = true with promotion = "must_not".`, s.name)
	}
	return servers
}

// claim reports whether no other monitor has one of the servers, which MaxScale requires too.
func (c *converter) claim(m *section, servers []*section) bool {
	for _, s := range servers {
		if other := c.monitored[s]; other != nil {
			m.fail("servers", "[%s] is already monitored by [%s]: list it once", s.name, other.name)
			return false
		}
		c.monitored[s] = m
	}
	return true
}

// server converts a server section. Its own replication_custom_options replace the monitor's as a whole.
func (c *converter) server(s *section, cluster string, replicationOptions []draft.Key) draft.Table {
	t := draft.Table{Path: []string{"cluster", cluster, "server"}, Array: true}
	add := func(key, value string) {
		refers := strings.Contains(strings.ReplaceAll(value, "$$", ""), "${")
		if err := config.CheckValue(key, value); err != nil && !refers {
			s.fail(key, "%v", err)
		}
		t.Add(key, draft.Template(value), "")
	}
	port := cmp.Or(s.template("port"), "3306")
	add("name", objectName(s.name))
	if host, socket := endpoint(s); socket {
		add("address", "unix:"+host)
	} else {
		add("address", net.JoinHostPort(strings.Trim(host, "[]"), port))
	}
	if host := s.template("private_address"); host != "" {
		add("private_address", net.JoinHostPort(strings.Trim(host, "[]"), port))
	}
	if user := s.template("monitoruser"); user != "" {
		add("user", user)
		t.Keys = append(t.Keys, c.password(s, "monitorpw", cluster+"-"+objectName(s.name)))
	}
	mode := c.tlsMode(s)
	add("tls", mode)
	if mode != config.TLSPreferred && c.encryption(s) == config.TLSPreferred {
		c.note("[%s] must now offer TLS: its certificate is to be verified, and tls = %q allows no unencrypted connection.",
			s.name, mode)
	}
	if s.has(customOptionsKey) {
		replicationOptions = c.customOptions(s)
	}
	t.Keys = append(t.Keys, replicationOptions...)
	s.used["protocol"] = true // there is only one
	return t
}

// endpoint returns a server's host, or the path of its socket.
func endpoint(s *section) (host string, socket bool) {
	host = s.template(s.either("address", "socket"))
	return host, strings.HasPrefix(host, "/") || !s.has("address") && host != ""
}

// proxyProtocol moves the servers' setting to the cluster.
func (c *converter) proxyProtocol(t *draft.Table, servers []*section) {
	const key = "proxy_protocol"
	on := slices.DeleteFunc(slices.Clone(servers), func(s *section) bool { return !s.flag(key) })
	if len(on) == len(servers) {
		t.Add(key, draft.Bool(true), "For write_listen and read_listen. Add every host that runs lockstepd to the servers' proxy_protocol_networks.")
		return
	}
	for _, s := range on {
		c.dropped(s, key, "Lockstep's proxy_protocol applies to all servers of a cluster, and some have it off")
	}
}
