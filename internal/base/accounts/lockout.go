package accounts

import (
	"fmt"
	"net"
	"regexp"
	"slices"
	"strings"

	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/topology"
)

// A lockout is an account that is connected to the primary and that its successor would refuse. Only certain ones are reported.

// The statements whose answers Warning reads.
const (
	ClientsStatement  = "SHOW PROCESSLIST"
	AccountsStatement = "SELECT User, Host FROM mysql.user"
)

// mostNamed bounds the length of a warning.
const mostNamed = 10

// Lockout is a possible change of the primary.
type Lockout struct {
	From, To *topology.Server
	// Clients is the process list of From, and Accounts are those of To. Either is empty if it could not be read.
	Clients, Accounts sqlrows.Table
	// ProxyProtocol is true if the ports pass each client's address on, which is then the same for every server.
	ProxyProtocol bool
}

// Warning names the connected accounts that the successor would refuse; "" if there are none.
func (m Lockout) Warning() string {
	hosts := map[string][]string{}
	for i := range m.Accounts.Rows {
		row := m.Accounts.Row(i)
		hosts[row.String("User")] = append(hosts[row.String("User")], row.String("Host"))
	}
	var refused []string
	for _, c := range clients(m.Clients) {
		patterns, named := hosts[c.user]
		if !named {
			patterns = hosts[""] // PAM and LDAP users log in through an anonymous account
		}
		from := m.origin(c.host)
		if len(hosts) > 0 && len(from) > 0 && !from.mayMatch(patterns) {
			refused = append(refused, c.describe(from[0]))
		}
	}
	if slices.Sort(refused); len(refused) == 0 {
		return ""
	}
	if more := len(refused) - mostNamed; more > 0 {
		refused = append(refused[:mostNamed], fmt.Sprintf("%d more", more))
	}
	return fmt.Sprintf("as the primary, %s would refuse clients that are connected to %s: %s. If they have to follow the primary, "+
		"create their accounts for these hosts", m.To.Name, m.From.Name, strings.Join(refused, ", "))
}

// client is an account name and the host from which the primary sees it connect.
type client struct{ user, host string }

func (c client) describe(origin string) string {
	if origin == c.host {
		return c.user + "@" + c.host
	}
	return fmt.Sprintf("%s@%s (which would connect from %s)", c.user, c.host, origin)
}

// clients returns each application client once. A client on a Unix socket stays with its server, and is left out:
// the process list shows no port for it, nor for the server's own threads.
func clients(list sqlrows.Table) (out []client) {
	seen := map[client]bool{}
	for i := range list.Rows {
		row := list.Row(i)
		user, host, command := row.String("User"), row.String("Host"), row.String("Command")
		port := strings.LastIndexByte(host, ':')
		if port < 0 || user == "unauthenticated user" || user == "system user" || command == "Connect" || strings.HasPrefix(command, "Binlog Dump") {
			continue
		}
		if c := (client{user, host[:port]}); !seen[c] {
			seen[c], out = true, append(out, c)
		}
	}
	return out
}

// origin holds the known names and addresses of one host.
type origin []string

// origin returns where the successor would see a client connect from, or nothing if that is unknown. A client or
// daemon on the primary's host may reach it over loopback, but reaches another host from the primary's address.
func (m Lockout) origin(host string) origin {
	if !topology.Loopback(host) {
		return origin{host}
	}
	from, to := publicHosts(m.From), publicHosts(m.To)
	sameHost := len(to) == 0 || slices.ContainsFunc(from, func(h string) bool { return slices.Contains(to, h) })
	if sameHost || m.ProxyProtocol {
		return origin{host, "localhost", "127.0.0.1", "::1"}
	}
	return from
}

func publicHosts(s *topology.Server) (hosts origin) {
	address, _, _ := net.SplitHostPort(s.Address)
	private, _, _ := net.SplitHostPort(s.PrivateAddress)
	for _, h := range []string{address, private, s.PeerIP} {
		if h != "" && h != "unix" && !topology.Loopback(h) {
			hosts = append(hosts, h)
		}
	}
	return hosts
}

// mayMatch reports whether one of some patterns may admit the origin, on a server with any HostRules.
func (o origin) mayMatch(patterns []string) bool {
	isName := func(host string) bool { return net.ParseIP(host) == nil }
	rules, ips := HostRules{Resolves: true, CIDR: true}, slices.DeleteFunc(slices.Clone(o), isName)
	covered := func(name string) bool { return rules.Covers(patterns, Peer{name, ips}) != topology.No }
	if !slices.ContainsFunc(o, isName) {
		return covered("")
	}
	return slices.ContainsFunc(o, func(host string) bool { return isName(host) && covered(host) })
}

func firstLabel(name string) string {
	label, _, _ := strings.Cut(name, ".")
	return label
}

var hostWildcards = strings.NewReplacer(`\\%`, "%", `\\_`, "_", "%", ".*", "_", ".")

func like(pattern, host string) bool {
	matches, err := regexp.MatchString("(?i)^"+hostWildcards.Replace(regexp.QuoteMeta(pattern))+"$", host)
	return matches || err != nil
}
