// Package logins finds out whether new connections to the servers would work: those of replicas, with the replication account and
// their certificates, and those of the ports. Established connections show none of that. Package checks polls it, and its comment
// says how long each finding lasts. The monitor's own account is tried in package backend, by the logins that it makes anyway.
package logins

import (
	"context"
	"fmt"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/ability"
	"github.com/lockstep-ha/lockstep/internal/planning"
	"github.com/lockstep-ha/lockstep/monitor/internal/background"
	"github.com/lockstep-ha/lockstep/monitor/internal/env"
	"github.com/lockstep-ha/lockstep/monitor/internal/executor"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/topology"
)

// Input is what the checks get in each tick. The fields are those of checks.Input.
type Input struct {
	Now        time.Duration
	Fleet      *executor.Fleet
	Servers    []topology.Server
	Local      []string
	Primary    string
	Leads, TLS bool
	AllClear   background.AllClear
}

// Report collects findings for the view. The fields are those of checks.Report.
type Report struct {
	Faults  []snapshot.Fault
	Notes   []string
	Pending bool
}

// Checks holds the checks of logins of one monitor.
type Checks struct {
	env          *env.Env
	account      account
	hosts        loginHosts
	proxy        proxyLogins
	oldLogins    *oldLogins
	certificates *certificates
	trust        *trust
}

// New returns checks that have found nothing yet.
func New(e *env.Env) *Checks {
	c := &Checks{env: e}
	c.oldLogins, c.certificates, c.trust = newOldLogins(&c.account), newCertificates(&c.account), newTrust(&c.account)
	c.oldLogins.judgeLogin, c.oldLogins.accountsChanged = c.judgeLogin, c.hosts.forget
	return c
}

// Poll takes in the answers that have arrived, and starts the queries that are due and that the fleet is able to send.
func (c *Checks) Poll(ctx context.Context, in Input) {
	poll := func(needs ability.Set, check func(context.Context, *env.Env, Input)) {
		if !in.Fleet.Lacks(needs) {
			check(ctx, c.env, in)
		}
	}
	poll(ability.Login, c.account.poll)
	poll(ability.Side, c.hosts.poll)
	poll(ability.ProxyLogin, c.proxy.poll)
	poll(ability.LoginAges, c.oldLogins.poll)
	poll(ability.Side, c.certificates.poll)
	poll(ability.Side, c.trust.poll)
}

// Report adds the findings to r.
func (c *Checks) Report(s *snapshot.Snapshot, r *Report) {
	c.account.report(c.env, s, r)
	c.hosts.report(r)
	c.oldLogins.report(r)
	c.certificates.report(c.env, s, r)
	r.Pending = r.Pending || c.proxy.queries.Waiting()
}

// Annotate adds the findings about a server to the caller's copy of it.
func (c *Checks) Annotate(sv *topology.Server, primary string) {
	c.proxy.annotate(sv)
	c.certificates.annotate(c.env, sv)
	c.oldLogins.annotate(sv)
	c.hosts.annotate(sv)
	sv.PreferOwnLogin, sv.NeedsLogin = c.preferOwnLogin(sv), c.needsLogin(sv, primary)
}

// Describe adds the findings to a planner's input.
func (c *Checks) Describe(cluster *planning.Cluster, primary string) {
	cluster.LoginWorks, cluster.NoLogin = c.Works(primary), c.findUnusableSources()
	cluster.OldLogins, cluster.CurrentLogins = c.Old(), c.oldLogins.current
}

// Works reports whether a server accepted the replication account when it was asked last.
func (c *Checks) Works(server string) bool { return c.account.works(server) }

// Unverified reports whether the replication account fails on some server, though perhaps only from this host.
func (c *Checks) Unverified() bool { return c.account.unverified() }

// Old returns the replicas that are connected with a password from before a change.
func (c *Checks) Old() map[string]planning.OldLogin { return c.oldLogins.found }

// Owes reports whether a check waits for an answer about the present run of a server.
func (c *Checks) Owes(s *topology.Server) bool {
	return c.account.queries.Owes(s.Name) || c.hosts.queries.Owes(s.Name) || c.proxy.queries.Owes(s.Name) ||
		c.oldLogins.queries.Owes(s.Name) || c.certificates.readings.Owes(s.Name) || c.trust.readings.Owes(s.Name)
}

// AgesProblem is why the ages of a server's passwords are unknown.
func (c *Checks) AgesProblem(server string) error { return c.oldLogins.queries.Problem(server) }

// HostsProblem is why a server's accounts are unknown although the monitor may read them.
func (c *Checks) HostsProblem(server string) error { return c.hosts.problem(server) }

// Summary changes whenever the findings do, so that other monitors should look again.
func (c *Checks) Summary() string {
	a := &c.account
	return fmt.Sprint(a.accepted, a.refusals, a.unprivileged, a.untested(), c.proxy.refusing, c.oldLogins.changedAt, len(c.hosts.refused))
}

// Reset forgets the logins with the replication account, because that may have changed.
func (c *Checks) Reset() { c.account = account{} }

// OutdateAccounts has a server asked again that may have other accounts, or has forgotten the failed logins.
func (c *Checks) OutdateAccounts(server string) {
	c.account.testAgain(server)
	c.hosts.queries.Outdate(server)
	c.oldLogins.queries.Outdate(server)
}

// OutdateProxy has the PROXY header tried again on a server that may have other settings.
func (c *Checks) OutdateProxy(server string) { c.proxy.queries.Outdate(server) }

// RenewProxy is OutdateProxy for a server whose last answer may still be true.
func (c *Checks) RenewProxy(server string) { c.proxy.queries.Renew(server) }
