package config

import (
	"net"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/internal/util/syntax"
)

// Ports says where the daemon forwards client connections to the servers of a cluster.
// It is the zero value for a cluster without ports.
type Ports struct {
	// Write and Read are host:port, or empty for no listener.
	Write, Read string
	// Site is the site whose replicas the read port prefers, or empty.
	Site           string
	HoldTimeout    time.Duration
	MaxConnections int
	ProxyProtocol  bool
}

var portKeys = []key{
	{name: "write_listen", def: "", check: checkListen,
		doc: "host:port on which the daemon forwards client connections to the primary; empty for none."},
	{name: "read_listen", def: "", check: checkListen,
		doc: "host:port on which the daemon forwards client connections to healthy replicas, or else the primary; empty for none."},
	{name: "allow_remote", kind: kindBool, def: false,
		doc: "Allow write_listen and read_listen to be reachable from other hosts. " +
			"Without proxy_protocol the servers see the daemon's address for every client."},
	{name: "monitor_site", check: checkLabel,
		doc: "Site of this daemon. read_listen prefers replicas with the same site."},
	{name: "hold_timeout", kind: kindDuration, def: 15 * time.Second, min: time.Duration(0), max: 10 * time.Minute,
		doc: "How long a new client connection waits for a server before it receives an error."},
	{name: "max_client_connections", kind: kindInt, def: int64(10000), min: int64(1), max: int64(1000000), unit: "connections",
		doc: "Maximum number of client connections on each of write_listen and read_listen. The open-file limit can lower it."},
	{name: "proxy_protocol", kind: kindBool, def: false,
		doc: "Send each client's address to the server in a PROXY protocol header. MariaDB only; see its proxy_protocol_networks."},
}

var portListenKeys = []string{"write_listen", "read_listen"}

func (r *reader) ports(v *values, c Cluster) Ports {
	p := Ports{
		Write: v.str("write_listen"), Read: v.str("read_listen"), Site: v.str("monitor_site"),
		HoldTimeout: v.dur("hold_timeout"), MaxConnections: v.num("max_client_connections"), ProxyProtocol: v.flag("proxy_protocol"),
	}
	if p.Write == "" && p.Read == "" {
		return Ports{}
	}
	for _, k := range portListenKeys {
		if address := v.str(k); address != "" && !isLoopback(address) && !v.flag("allow_remote") && !v.bad["allow_remote"] {
			r.problem(v.path(k), v.printed(k), "other hosts can reach this address",
				"listen on 127.0.0.1, or set allow_remote = true in ["+v.at+"]")
		}
	}
	if p.ProxyProtocol && c.Flavor == FlavorMySQL {
		r.problem(v.path("proxy_protocol"), v.printed("proxy_protocol"), "MySQL does not accept the PROXY protocol", "remove this key")
	}
	if p.Site != "" && !slices.ContainsFunc(c.Servers, func(s Server) bool { return s.Site == p.Site }) {
		r.warn(v.path("monitor_site"), v.printed("monitor_site"), "no server has this site, so read_listen prefers none",
			"set site on the servers of this site")
	}
	r.portServers(v, c, p)
	return p
}

// portServers checks that forwarding does not lend clients the trust that a server has in local connections.
func (r *reader) portServers(v *values, c Cluster, p Ports) {
	remote := slices.ContainsFunc([]string{p.Write, p.Read}, func(a string) bool { return a != "" && !isLoopback(a) })
	for i, s := range v.sub("server") {
		switch address := c.Servers[i].Address; {
		case strings.HasPrefix(address, "unix:"):
			r.problem(s.path("address"), s.printed("address"),
				"through a socket, clients of write_listen and read_listen could log in as the daemon's system user", "use host:port")
		case remote && isLoopback(address) && !p.ProxyProtocol:
			r.warn(s.path("address"), s.printed("address"),
				"remote clients of write_listen and read_listen can use this server's localhost accounts", "use its network address")
		}
	}
}

// portConflicts rejects a port that another listener or a server has. In the second case
// the daemon would forward connections to itself.
func (r *reader) portConflicts(f *File, clusters []*values) {
	type use struct{ address, owner string }
	local := map[string][]use{}   // by port
	remote := map[string]string{} // a wildcard listener does not cover the servers of other hosts
	portOf := func(address string) string { return address[strings.LastIndexByte(address, ':')+1:] }
	add := func(address, owner string) {
		local[portOf(address)] = append(local[portOf(address)], use{address, owner})
	}
	add(f.HTTP.Listen, "http.listen")
	add(f.Agent.Listen, "agent.listen")
	for _, c := range f.Clusters {
		for _, s := range c.Servers {
			if isLoopback(s.Address) {
				add(s.Address, "server "+s.Name)
			} else {
				remote[s.Address] = "server " + s.Name
			}
		}
	}
	for _, v := range clusters {
		for _, k := range portListenKeys {
			address := v.str(k)
			if address == "" {
				continue
			}
			owner, uses := remote[address], local[portOf(address)]
			if i := slices.IndexFunc(uses, func(u use) bool { return overlap(u.address, address) }); i >= 0 {
				owner = uses[i].owner
			}
			if owner != "" {
				r.problem(v.path(k), v.printed(k), owner+" already uses this address", "choose another port")
			}
			add(address, v.path(k))
		}
	}
}

// overlap reports whether two local addresses compete for one port.
func overlap(a, b string) bool {
	hostA, portA, errA := net.SplitHostPort(syntax.Comparable(a))
	hostB, portB, errB := net.SplitHostPort(syntax.Comparable(b))
	if errA != nil || errB != nil || portA != portB {
		return false
	}
	wildcard := func(host string) bool { return host == "" || net.ParseIP(host).IsUnspecified() }
	return hostA == hostB || wildcard(hostA) || wildcard(hostB)
}
