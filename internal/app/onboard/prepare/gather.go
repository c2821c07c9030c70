package prepare

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/lockstep-ha/lockstep/internal/app/config"
	"github.com/lockstep-ha/lockstep/internal/app/onboard/inspect"
	"github.com/lockstep-ha/lockstep/internal/app/wiring"
	"github.com/lockstep-ha/lockstep/internal/base/accounts"
	"github.com/lockstep-ha/lockstep/internal/base/accounts/passwordhash"
	"github.com/lockstep-ha/lockstep/internal/util/sqlquote"
	"github.com/lockstep-ha/lockstep/topology"
)

// Access says how the servers are reached.
type Access struct {
	// User is an administrator, or empty for the monitor's account.
	User     string
	Password config.Secret
	// Timeout bounds connecting to and inspecting a server; Patience bounds each wait of a step.
	Timeout, Patience time.Duration
}

// Cluster reads and changes the servers of one configured cluster.
type Cluster struct {
	Access
	// CopyProgress, if set, is told how far the copy to a new replica is.
	CopyProgress func(phase string, percent float64, text string)
	// Waiting, if set, gets a line now and then while a step waits.
	Waiting func(text string)
	// Warnings are those of rebuild_command.
	Warnings []string
	cfg      config.Cluster
	logins   map[string]inspect.Login
	// failedTLS are the servers with which a replica has failed in TryTLS.
	failedTLS []string
}

// NewCluster connects to nothing yet.
func NewCluster(cfg config.Cluster, access Access) (*Cluster, error) {
	wired, err := wiring.Config(cfg, "")
	if err != nil {
		return nil, err
	}
	c := &Cluster{Access: access, cfg: cfg, logins: map[string]inspect.Login{}}
	for _, s := range wired.Servers {
		login := inspect.LoginOf(s)
		if access.User != "" {
			login = login.As(access.User, access.Password)
		}
		c.logins[s.Name] = login
	}
	return c, nil
}

// Gather reads all servers and changes nothing. Only a server in maintenance may be unreachable.
// After an error, the facts are incomplete.
func (c *Cluster) Gather(ctx context.Context) ([]Facts, error) {
	facts, err := c.gather(ctx)
	if err == nil {
		c.findNonTransactional(ctx, facts)
		c.findRestartWrites(ctx, facts)
	}
	return facts, err
}

func (c *Cluster) gather(ctx context.Context) ([]Facts, error) {
	ctx, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	facts, errs := make([]Facts, len(c.cfg.Servers)), make([]error, len(c.cfg.Servers))
	var wg sync.WaitGroup
	for i, s := range c.cfg.Servers {
		facts[i].Settings = topology.Settings{Name: s.Name, Address: s.Address, PrivateAddress: s.PrivateAddress,
			Promotion: topology.Promotion(s.Promotion), Maintenance: s.Maintenance, Site: s.Site, Witness: s.Witness}
		wg.Go(func() { errs[i] = c.with(ctx, &facts[i], func(s *session) error { return s.gather(ctx) }) })
	}
	wg.Wait()
	for i, err := range errs {
		answered := facts[i].Up() || inspect.Forbidden(err) || inspect.LoginRefused(err)
		if leftOut := facts[i].Maintenance && (!facts[i].Witness || !answered); err == nil || leftOut {
			continue
		}
		remedy := errors.New(inspect.Remedy(err))
		if c.User == "" && inspect.Forbidden(err) {
			remedy = ErrNoAdmin
		}
		return facts, fmt.Errorf("cannot inspect %s (%s): %w; %w", facts[i].Name, facts[i].Address, err, remedy)
	}
	return facts, nil
}

func (s *session) gather(ctx context.Context) error {
	server, err := s.Read(ctx, s.facts.Settings)
	if err != nil {
		return err
	}
	f := s.facts
	f.Server, f.Accounts = server, map[string]Account{}
	f.AcceptsTLS = s.acceptsTLS(ctx)
	schema, table, _ := strings.Cut(s.cluster.cfg.Operations.WriteProbe, ".")
	tables, tablesErr := s.Column(ctx, "SELECT 1 FROM information_schema.TABLES WHERE TABLE_SCHEMA="+sqlquote.OneLine(schema)+
		" AND TABLE_NAME="+sqlquote.OneLine(table))
	acknowledges, statusErr := s.status(ctx, f.semiSync("slave_status"))
	grants, grantsErr := s.Query(ctx, "SHOW GRANTS")
	if err := errors.Join(tablesErr, statusErr, grantsErr); err != nil {
		return err
	}
	f.HasHeartbeat, f.Acknowledges, f.AdminGrants = len(tables) > 0, acknowledges == "ON", grants.Rows
	if own := s.cluster.cfg.Operations.Schema(); own != "" {
		found, err := s.Column(ctx, "SELECT 1 FROM information_schema.SCHEMATA WHERE SCHEMA_NAME="+sqlquote.OneLine(own))
		if err != nil {
			return err
		}
		f.LacksSchema = len(found) == 0
	}
	if err := s.readPersisted(ctx); err != nil {
		return err
	}
	if f.mySQL() && f.delay() > 0 && f.GTIDMode == "ON_PERMISSIVE" {
		if f.AnonymousPending, err = s.anonymousPending(ctx); err != nil {
			return err
		}
	}
	if f.FromStartup, err = s.fromStartup(ctx); err != nil {
		return err
	}
	if f.StartedAcknowledging, err = s.startedAcknowledging(ctx); err != nil {
		return err
	}
	if f.Recorded, err = s.recorded(ctx); err != nil {
		return err
	}
	if f.StopCounts, err = s.stopCounts(ctx); err != nil {
		return err
	}
	if f.Stored, err = s.stored(ctx); err != nil {
		return err
	}
	if f.Monitored, err = s.monitored(ctx); err != nil {
		return err
	}
	err = errors.Join(s.readFilters(ctx), s.readIdleEvents(ctx), s.readRegistered(ctx), s.readOrigins(ctx), s.readLockInfo(ctx),
		s.readMonitors(ctx))
	if err != nil {
		return err
	}
	if len(f.Replication) == 0 {
		if f.Contents, err = s.contents(ctx); err != nil {
			return err
		}
	}
	for _, w := range wantedAccounts(s.cluster.cfg, f) {
		if f.Accounts[w.user], err = s.account(ctx, w); err != nil {
			return err
		}
	}
	return nil
}

// account tests a password by logging in. It finds no hosts if the session may not look, which then may not apply a plan either.
func (s *session) account(ctx context.Context, w wantedAccount) (a Account, err error) {
	full, hostsOnly := accounts.UserQueries(s.facts.Flavor, w.user)
	rows, err := s.Query(ctx, full)
	if inspect.Forbidden(err) {
		rows, err = s.Query(ctx, hostsOnly)
	}
	if err != nil && !inspect.Forbidden(err) {
		return a, err
	}
	a.User = accounts.ParseUser(rows, &s.facts.Server.Server, w.user, w.password.Reveal(), passwordhash.Match)
	conn, err := inspect.Open(ctx, s.cluster.logins[s.facts.Name].As(w.user, w.password))
	if err != nil {
		if a.Refusal = err; len(a.Hosts) == 0 || inspect.LoginRefused(err) {
			return a, nil
		}
		return a, fmt.Errorf("logging in as %q: %w", w.user, err)
	}
	defer conn.Close()
	who, whoErr := conn.Query(ctx, "SELECT CURRENT_USER() AS account")
	grants, err := conn.Query(ctx, "SHOW GRANTS")
	host, named := strings.CutPrefix(who.Row(0).String("account"), w.user+"@")
	if !named {
		a.Refusal = errors.New("an anonymous account takes precedence")
	}
	a.Host, a.Grants = host, grants.Rows
	// This account has just logged in, and the plan grants it what it lacks.
	a.Flaws[host] &^= accounts.OtherPassword | accounts.Expired | accounts.NoPrivilege | accounts.UnknownPrivilege
	return a, errors.Join(whoErr, err)
}
