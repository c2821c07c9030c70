package watch

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"maps"
	"net"
	"os"
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/internal/backend"
	"github.com/lockstep-ha/lockstep/internal/base/members"
	"github.com/lockstep-ha/lockstep/internal/util/dialer"
	"github.com/lockstep-ha/lockstep/internal/util/redact"
	"github.com/lockstep-ha/lockstep/locks"
	"github.com/lockstep-ha/lockstep/monitor/internal/env"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

// Defaults of Config.
const (
	DefaultInterval = 2 * time.Second
	DefaultTimeout  = 3 * time.Second
	DefaultLagLimit = 10 * time.Second
)

// Config describes one cluster and how to monitor it. All monitors of a cluster
// must have the same servers, votes, Quorum, Interval, Timeout and Failcount.
type Config struct {
	// Cluster is its name; "main" when empty.
	Cluster string
	// ClusterID tells the cluster from others and from copies of its servers. ClusterKey, a secret that needs
	// ClusterID, signs the stored server list. Both may be empty. See docs/setup/security.md.
	ClusterID, ClusterKey string
	// Name of this monitor in views; the host name when empty.
	Name string
	// Site is where this monitor runs, for the forecast of an outage; "" if that is unknown.
	Site string
	// Version of the program, for views.
	Version string
	// Servers are the members until lockstepctl server add or remove has stored a list. From then on they are
	// where the monitor looks for that list, and have the settings of those members that they name.
	Servers      []ServerConfig
	AddedServers AddedServers
	// Flavor is what the servers must be; the zero value asks them.
	Flavor topology.Flavor
	// User and Password are the account on servers that give none of their own.
	User, Password string
	// TLS is for all servers. If it is nil, the monitor prefers TLS: it accepts any certificate and a server without TLS,
	// and after a failed handshake it connects without TLS and logs a warning.
	TLS *tls.Config
	// TLSOptional lets TLS accept a server without TLS, and also a failed handshake if TLS verifies nothing.
	TLSOptional bool
	// TLSDisabled turns TLS off for the servers to which no TLS field applies.
	TLSDisabled bool
	// Quorum is how many locks make a primary monitor; the zero value is
	// majority_of_all.
	Quorum election.Mode
	// Interval is the time from tick to tick. Shorter: failures are noticed
	// sooner, at one round trip per server and tick.
	Interval time.Duration
	// Timeout bounds each connect and query. Longer: fewer false alarms, and
	// locks of vanished monitors stay longer (see locks.Derive).
	Timeout time.Duration
	// Failcount is the number of ticks before a failover and of settling; zero is
	// the smallest safe one.
	Failcount            int
	AllowUnsafeFailcount bool
	WaitTimeoutFloor     time.Duration
	// ServerLock and PrimaryLock are the lock names; MaxScale's when empty.
	ServerLock, PrimaryLock string
	// TrustedLockUsers are accounts whose locks count beside the monitor's own.
	TrustedLockUsers []string
	// Passive monitors watch and take no locks.
	Passive bool
	// LagLimit is the lag above which a replica is labelled Lagging; negative for
	// never.
	LagLimit time.Duration
	// ProxyProtocol makes the monitor verify that every server accepts a PROXY header from this host.
	ProxyProtocol bool
	// Policy is what the monitor may change on the servers; its zero value lets it
	// change nothing on its own.
	Policy operation.Policy
	// KeepManualReadOnly limits Policy.EnforceWritable to a primary that a restart or Lockstep has left read-only. The
	// read_only of an operator or another tool then stays until the command resume, so that they can stop writes or move the primary.
	KeepManualReadOnly bool

	// followsDSN is set for the driver, whose watcher must reach a server just as the application does.
	followsDSN bool
}

// ServerConfig is one server of a cluster.
type ServerConfig struct {
	Name string
	// Address is host:port; PrivateAddress the one that replicas use, when it
	// differs.
	Address, PrivateAddress string
	// NoVote takes the server's vote away; it can still be the primary.
	NoVote      bool
	Promotion   topology.Promotion
	Maintenance bool
	Drain       bool
	Site        string
	// User and Password override those of the cluster when User is not empty.
	User, Password string
	// TLS overrides that of the cluster when it is not nil.
	TLS         *tls.Config
	TLSOptional bool
	// TLSDisabled turns TLS off for this server, unless its own or the cluster's TLS is set.
	TLSDisabled bool
	// Witness is an empty server that only votes. It implies Maintenance and the promotion rule MustNot.
	Witness bool
}

func (s ServerConfig) settings() topology.Settings {
	out := topology.Settings{Name: s.Name, Address: s.Address, PrivateAddress: s.PrivateAddress, Votes: 1,
		Promotion: cmp.Or(s.Promotion, topology.Neutral), Maintenance: s.Maintenance, Drain: s.Drain, Site: s.Site}
	if s.NoVote {
		out.Votes = 0
	}
	if s.Witness {
		out.Witness, out.Maintenance, out.Promotion = true, true, topology.MustNot
	}
	return out
}

// Setup is what New computes from a Config.
type Setup struct {
	Config  Config
	Timing  locks.Timing
	Names   locks.Names
	Servers []backend.Server
	// Given is the caller's configuration, and List has the servers that Config has instead of its own.
	Given Config
	List  members.List
	// Lost are the logins to the servers of List.Lost.
	Lost []backend.Server
}

// derive fills in defaults, and returns all problems at once.
func derive(c Config) (Setup, error) {
	problems := c.refusals()
	redact.Register(c.Password, c.ClusterKey, c.Policy.ReplicationPassword, c.Policy.RebuildPassword)
	c.Cluster = cmp.Or(c.Cluster, "main")
	c.Interval = cmp.Or(c.Interval, DefaultInterval)
	c.Timeout = cmp.Or(c.Timeout, DefaultTimeout)
	c.LagLimit = cmp.Or(c.LagLimit, DefaultLagLimit)
	if c.Name == "" {
		// A host without a name is told apart by nothing; the name is for people only.
		c.Name, _ = os.Hostname()
	}
	c.Policy = c.Policy.WithDefaults(c.Interval)
	c.Policy.KeepConnections = append(slices.Clone(c.Policy.KeepConnections), c.TrustedLockUsers...)
	d := Setup{Config: c}
	var err error
	d.Timing, err = locks.Derive(locks.Settings{Interval: c.Interval, Timeout: c.Timeout, Failcount: c.Failcount,
		AllowUnsafe: c.AllowUnsafeFailcount, Floor: c.WaitTimeoutFloor})
	problems = append(problems, err)
	voters := map[string]int{}
	for _, s := range c.Servers {
		b := backend.Server{
			Settings: s.settings(), User: c.User, Password: c.Password, Flavor: c.Flavor, TLSOptional: c.TLSOptional,
		}
		if s.User != "" {
			b.User, b.Password = s.User, s.Password
			redact.Register(s.Password)
		}
		b.TLS = c.TLS
		if s.TLS != nil {
			b.TLS, b.TLSOptional = s.TLS, s.TLSOptional
		}
		b.TLS, b.TLSOptional = dialer.TLSOrDefault(b.TLS, b.TLSOptional, c.TLSDisabled || s.TLSDisabled || c.followsDSN)
		if b.TLS != nil {
			b.TLS = b.TLS.Clone()
			if host, _, err := net.SplitHostPort(s.Address); err == nil && b.TLS.ServerName == "" {
				dialer.SetServerName(b.TLS, host)
			}
		}
		b.TLSFallback = dialer.MayFallBack(b.TLS, b.TLSOptional) && !c.followsDSN
		voters[s.Name] = b.Votes
		d.Servers = append(d.Servers, b)
	}
	slices.SortFunc(d.Servers, func(a, b backend.Server) int { return cmp.Compare(a.Name, b.Name) })
	d.Names, err = locks.NewNames(c.ServerLock, c.PrimaryLock, locks.Agreement{Mode: c.Quorum.String(), Voters: voters, Timing: d.Timing})
	problems = append(problems, err)
	if err := errors.Join(problems...); err != nil {
		return d, fmt.Errorf("cluster %s: %w", c.Cluster, err)
	}
	return d, nil
}

// settings returns what the engine's packages need of the configuration.
func (c *Config) settings() env.Settings {
	return env.Settings{
		Monitor: c.Name, Policy: c.Policy, Passive: c.Passive, LagLimit: c.LagLimit,
		TrustedUsers: c.TrustedLockUsers, ProxyProtocol: c.ProxyProtocol, KeepManualReadOnly: c.KeepManualReadOnly,
	}
}

// clone lets the caller of New or Reconfigure edit the configuration for the next call. TLS settings stay shared, as
// they do in package tls.
func (c Config) clone() Config {
	c.Servers, c.TrustedLockUsers = slices.Clone(c.Servers), slices.Clone(c.TrustedLockUsers)
	p := &c.Policy
	p.ReplicationTLSOptions = maps.Clone(p.ReplicationTLSOptions)
	for _, list := range []*[]string{
		&p.PromotionSQL, &p.DemotionSQL, &p.FenceCommand, &p.RebuildCommand, &p.RestartCommand, &p.KeepConnections, &p.MayDiffer,
	} {
		*list = slices.Clone(*list)
	}
	return c
}
