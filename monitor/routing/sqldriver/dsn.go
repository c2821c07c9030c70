package sqldriver

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"net"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/go-sql-driver/mysql"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/internal/util/dialer"
	"github.com/lockstep-ha/lockstep/monitor/internal/watch"
	"github.com/lockstep-ha/lockstep/monitor/routing"
	"github.com/lockstep-ha/lockstep/monitor/routing/internal/dsn"
)

// defaultHold is the hold_timeout that lockstepctl init writes.
const defaultHold = 30 * time.Second

// unlimited leaves the number of idle sessions to SetMaxIdleConns.
const unlimited = math.MaxInt

// settings are what a DSN says. With daemon.URLs or single the monitor is not used.
type settings struct {
	router  routing.Options
	level   routing.Level
	monitor watch.Config
	daemon  routing.URLConfig
	access  access
	single  bool
	// network is set if the monitor must use a registered network.
	network *network
}

// parameters are taken out of the DSN; the server would read them as system variables.
var parameters = map[string]func(s *settings, value string) error{
	"lockstepRead":       func(s *settings, v string) (err error) { s.level, err = parseLevel(v); return err },
	"lockstepHold":       func(s *settings, v string) error { return parseDuration(v, &s.router.HoldWrites) },
	"lockstepUser":       func(s *settings, v string) error { s.monitor.TrustedLockUsers = strings.Split(v, ","); return nil },
	"lockstepInterval":   func(s *settings, v string) error { return parseDuration(v, &s.monitor.Interval) },
	"lockstepTimeout":    func(s *settings, v string) error { return parseDuration(v, &s.monitor.Timeout) },
	"lockstepMaxCatchUp": func(s *settings, v string) error { return parseDuration(v, &s.monitor.Policy.MaxCatchUp) },
	"lockstepQuorum":     (*settings).setQuorum,
	"lockstepSingle":     (*settings).setSingle,
	"lockstepURL":        func(s *settings, v string) error { s.daemon.URLs = strings.Split(v, ","); return nil },
	"lockstepCluster":    func(s *settings, v string) error { s.daemon.Cluster = v; return nil },
	"lockstepToken":      func(s *settings, v string) error { s.access.token = v; return nil },
	"lockstepTokenFile":  func(s *settings, v string) error { s.access.tokenFile = v; return nil },
	"lockstepCA":         func(s *settings, v string) error { s.access.caFile = v; return nil },
}

func parseLevel(text string) (routing.Level, error) {
	switch text {
	case "primary":
		return routing.Strong, nil
	case "any":
		return routing.Any, nil
	}
	age, err := time.ParseDuration(text)
	if err != nil || age <= 0 {
		return routing.Strong, errors.New("write primary, any, or the greatest age of a replica's data, such as 10s")
	}
	return routing.Eventual(age), nil
}

func parseDuration(text string, into *time.Duration) (err error) {
	if *into, err = time.ParseDuration(text); err != nil {
		return errors.New("write a duration with its unit, such as 5s")
	}
	return nil
}

func (s *settings) setQuorum(text string) (err error) {
	if s.monitor.Quorum, err = election.ParseMode(text); err != nil {
		return fmt.Errorf("write %s, %s or %s", election.MajorityOfAll, election.MajorityOfRunning, election.None)
	}
	return nil
}

func (s *settings) setSingle(text string) (err error) {
	if s.single, err = strconv.ParseBool(text); err != nil {
		return errors.New("write true or false")
	}
	return nil
}

// upToURL matches the parameters of a DSN from their beginning up to lockstepURL.
var upToURL = regexp.MustCompile(`(?i)\?([^?]*&)?lockstepURL=`)

// escapeSlashes lets the parameters of a DSN with lockstepURL have URLs and paths as people type them. go-sql-driver
// takes the last slash for the beginning of the database's name.
func escapeSlashes(text string) string {
	at := upToURL.FindStringIndex(text)
	if at == nil {
		return text
	}
	return text[:at[0]] + strings.ReplaceAll(text[at[0]:], "/", "%2F")
}

// checkSecrets refuses the mistakes that would make a URL or the token a part of another value, which errors of
// the servers and of HTTP then repeat.
func checkSecrets(text string) error {
	if _, query, _ := strings.Cut(text, "lockstepURL="); strings.Contains(query, "/") {
		return errors.New("write ? before the first parameter and & before the others, as in /shop?lockstepURL=https://db1:8990")
	}
	mentions := strings.Count(strings.ToLower(text), "locksteptoken")
	for _, parameter := range dsn.Parameters(text) {
		if strings.HasPrefix(parameter, "lockstepToken=") || strings.HasPrefix(parameter, "lockstepTokenFile=") {
			mentions--
		}
	}
	if mentions > 0 {
		return errors.New("write the token as &lockstepTokenFile=PATH or &lockstepToken=TOKEN, in a DSN with lockstepURL")
	}
	return nil
}

// parseDSN returns errors that quote no part of the DSN, which holds a password.
func parseDSN(text string) (settings, error) {
	if err := dialer.CheckDriver(); err != nil { // or a registered network would pass for a typing error
		return settings{}, err
	}
	text = escapeSlashes(text)
	if err := checkSecrets(text); err != nil {
		return settings{}, err
	}
	cfg, err := dsn.Parse(text)
	if err != nil {
		return settings{}, err
	}
	cfg.Logger = &mysql.NopLogger{} // the router returns or counts every failure
	s := settings{
		router:  routing.Options{Config: cfg, HoldWrites: defaultHold, DialTimeout: cfg.Timeout, MaxIdle: unlimited},
		monitor: watch.Config{User: cfg.User, Password: cfg.Passwd, TrustedLockUsers: []string{"lockstep"}},
	}
	for name, value := range cfg.Params {
		if !strings.HasPrefix(strings.ToLower(name), "lockstep") {
			continue
		}
		set, known := parameters[name]
		if !known {
			return s, fmt.Errorf("a parameter that begins with lockstep is unknown: there are %s", strings.Join(slices.Sorted(maps.Keys(parameters)), ", "))
		}
		if err := set(&s, value); err != nil {
			return s, fmt.Errorf("%s: %w", name, err)
		}
		delete(cfg.Params, name)
	}
	if s.level.String() == routing.Strong.String() {
		s.monitor.Policy.StateSchema = "-" // maintenance and draining matter only for reads from replicas
	}
	return s, s.settle(cfg)
}

// settle checks that the parameters and the address name one way to find the primary.
func (s *settings) settle(cfg *mysql.Config) error {
	s.router.NoLockCheck = s.single || s.monitor.Quorum == election.None
	switch {
	case s.single && len(s.daemon.URLs) > 0:
		return errors.New("lockstepSingle is for a server without Lockstep: remove it or lockstepURL")
	case len(s.daemon.URLs) > 0 && s.monitor.Policy.MaxCatchUp != 0:
		return errors.New("with lockstepURL the daemons' max_catch_up applies: remove lockstepMaxCatchUp")
	case len(s.daemon.URLs) > 0:
		return nil
	case s.daemon.Cluster != "" || s.access != access{}:
		return errors.New("lockstepCluster, lockstepCA, lockstepTokenFile and lockstepToken need lockstepURL")
	case cfg.Net != "tcp" && cfg.Net != "unix" && dialer.Registered(cfg.Net) == nil:
		return errNetwork
	case s.single && strings.Contains(cfg.Addr, ","):
		return errors.New("lockstepSingle does not follow a failover, but the DSN lists several servers: remove lockstepSingle")
	case s.single:
		return nil
	case s.router.NoLockCheck:
		return errors.New("with quorum none the servers do not show the primary: set lockstepURL")
	case cfg.Net == "unix" || !strings.Contains(cfg.Addr, ","):
		return errors.New("set lockstepURL, or list all servers of the cluster, as in tcp(db1:3306,db2:3306,db3:3306); " +
			"for one server without Lockstep, set lockstepSingle=true")
	}
	return s.addServers(cfg)
}

func (s *settings) addServers(cfg *mysql.Config) error {
	list := cfg.Addr
	if inner, wrapped := strings.CutSuffix(list, "]:3306"); wrapped && cfg.Net == "tcp" { // ParseDSN took the list for an IPv6 address
		list = strings.TrimPrefix(inner, "[")
	}
	written := map[string]string{}
	for entry := range strings.SplitSeq(list, ",") {
		host, port, err := net.SplitHostPort(strings.TrimSpace(entry))
		if err != nil {
			host, port = strings.Trim(entry, " []"), "3306"
		}
		if host == "" {
			return errors.New("the list of servers has an empty address")
		}
		address := net.JoinHostPort(host, port)
		if slices.ContainsFunc(s.monitor.Servers, func(o watch.ServerConfig) bool { return o.Address == address }) {
			return errors.New("two servers in the list have the same address: remove one")
		}
		if cfg.Net != "tcp" { // go-sql-driver adds a port only for tcp
			written[address] = strings.TrimSpace(entry)
		}
		s.monitor.Servers = append(s.monitor.Servers, watch.ServerConfig{Name: address, Address: address})
	}
	if dialer.Registered(cfg.Net) != nil {
		s.network = &network{name: cfg.Net, written: written}
		cfg.DialFunc = s.network.dial
	}
	if cfg.TLS != nil {
		if derived, _, _ := net.SplitHostPort(cfg.Addr); cfg.TLS.ServerName == derived {
			cfg.TLS.ServerName = "" // each server has its own
		}
		s.monitor.TLS, s.monitor.TLSOptional = cfg.TLS, cfg.AllowFallbackToPlaintext
	}
	cfg.Addr = s.monitor.Servers[0].Address
	return nil
}
