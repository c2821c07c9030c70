package logins

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/internal/backend"
	"github.com/lockstep-ha/lockstep/internal/base/accounts"
	"github.com/lockstep-ha/lockstep/internal/base/attach"
	"github.com/lockstep-ha/lockstep/internal/dialect/mariadb"
	"github.com/lockstep-ha/lockstep/internal/util/sqlcode"
	"github.com/lockstep-ha/lockstep/internal/util/sqlquote"
	"github.com/lockstep-ha/lockstep/monitor/internal/background"
	"github.com/lockstep-ha/lockstep/monitor/internal/env"
	"github.com/lockstep-ha/lockstep/monitor/internal/executor"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/topology"
)

const (
	// loginInterval is how often a server is tried that has not refused the account. A changed
	// password would show after the next promotion, when no commit is acknowledged any more.
	loginInterval = time.Minute
)

// asReplica is a login tester that presents the replicas' client certificate.
type asReplica struct {
	*executor.Fleet
	options map[string]topology.ReplicationTLS
}

func (r asReplica) logIn(ctx context.Context, server, user, password string, overTLS bool) error {
	return r.LogInAsReplica(ctx, server, user, password, overTLS, r.options)
}

// account checks that each server accepts the replication account. Otherwise that would show only after its
// promotion, when no replica can connect.
type account struct {
	queries  *background.Queries[refusal]
	tls      bool            // as replicas log in
	accepted map[string]bool // at any time since the configuration was read
	refused  map[string]refusal
	refusals map[string]int
	// unprivileged servers let the account in without REPLICATION SLAVE. That is no refusal, because
	// replicas may match an account for another host.
	unprivileged map[string]bool
	// health counts the logins that were neither accepted nor refused, as after a TLS error.
	health map[string]background.Health
	// startedAt is when the running login began, and acceptedAt when the last successful one did.
	startedAt, acceptedAt map[string]time.Duration
}

// refusal is a failed login.
type refusal struct {
	err      error
	anywhere bool // it would let it in from no other host either
	needsTLS bool // it would let it in over TLS
	// unprivileged is set, with a nil err, if the account got in and may not replicate.
	unprivileged bool
}

// inconclusive reports whether the monitor lacked the certificate that replicas present.
func (r refusal) inconclusive() bool { return errors.Is(r.err, backend.ErrNoReplicaCertificate) }

// refusing returns the errors of the servers that would refuse replicas too. A refusal alone does not prove that,
// because the account may be limited to their hosts.
func (l *account) refusing() map[string]string {
	out := map[string]string{}
	for name, r := range l.refused {
		if !r.inconclusive() && (r.anywhere || len(l.accepted) > 0) {
			out[name] = r.err.Error()
		}
	}
	return out
}

// unverified reports whether the account fails on some server, though perhaps only from this host.
func (l *account) unverified() bool {
	return len(l.refused) > len(l.refusing()) || len(l.unprivileged) > 0 || len(l.untested()) > 0
}

// untested lists the servers on which logins fail without a verdict on the account.
func (l *account) untested() (names []string) {
	for name, h := range l.health {
		if h.Problem() != nil {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// works reports whether a server accepted the account when it was asked last.
func (l *account) works(server string) bool { return l.accepted[server] && l.refusals[server] == 0 }

// hurry has a server that accepts the account tested again by an instant. It returns when the last test began.
func (l *account) hurry(server string, by time.Duration) (testedAt time.Duration, works bool) {
	if !l.works(server) {
		return 0, false
	}
	l.queries.Next[server] = min(l.queries.Next[server], by)
	return l.acceptedAt[server], true
}

// passwordChanged has a server tested at once, even if it has refused the account twice.
func (l *account) passwordChanged(server string) {
	if l.queries != nil {
		l.refusals[server] = min(l.refusals[server], 1)
		delete(l.queries.Next, server)
	}
}

// testAgain is passwordChanged for a server that may have other accounts, or has forgotten the failed logins.
func (l *account) testAgain(server string) {
	l.queries.Outdate(server)
	if l.refusals[server] > 0 {
		l.passwordChanged(server)
	}
}

// poll stops testing a server that has refused the password twice, until the configuration is reloaded: servers
// may lock an account after failed logins. A connected replica proves that the account works.
func (l *account) poll(ctx context.Context, e *env.Env, in Input) {
	user, password, tls := e.Policy.ReplicationUser, e.Policy.ReplicationPassword, in.TLS
	if user == "" {
		return
	}
	f := asReplica{in.Fleet, e.Policy.ReplicationTLSOptions}
	if l.queries == nil || l.tls != tls {
		*l = account{background.NewQueries[refusal](), tls, map[string]bool{}, map[string]refusal{}, map[string]int{},
			map[string]bool{}, map[string]background.Health{}, map[string]time.Duration{}, map[string]time.Duration{}}
	}
	now := e.Clock.Now()
	for _, a := range l.queries.Answers() {
		l.record(e, a, now)
		// A login that succeeds locks no account. Only the monitors that an operator asks hurry: there can be hundreds of others.
		if a.Err == nil && a.Value.unprivileged && (in.Leads || len(in.Local) > 0) {
			l.queries.Next[a.Server] = now + remedyRetry
		}
	}
	for name := range l.refused {
		if connected(in.Servers, in.Servers[snapshot.Index(in.Servers, name)]) {
			delete(l.refused, name)
		}
	}
	maps.DeleteFunc(l.unprivileged, func(name string, lacks bool) bool {
		return !lacks || !in.Servers[snapshot.Index(in.Servers, name)].Up()
	})
	maps.DeleteFunc(l.health, func(name string, h background.Health) bool {
		s := &in.Servers[snapshot.Index(in.Servers, name)]
		usedUp := h.Err != nil && mariadb.Classify(backend.Code(h.Err)) == topology.TooManyConnections
		return !s.Up() || (usedUp && connected(in.Servers, *s)) // its replicas may use all that the account is allowed
	})
	for s := range l.queries.Due(in.Servers, now) {
		if !l.unprivileged[s.Name] && !in.crossesHosts(s.Name) && l.queries.Rests(in.AllClear, in.Now, s.Name, loginInterval) {
			continue
		}
		if before := l.refusals[s.Name]; before < 2 {
			l.startedAt[s.Name] = now
			l.queries.Start(ctx, s.Name, now+loginInterval, func() (refusal, error) {
				r := testLogin(ctx, f, s, user, password, tls, before > 0)
				return r, r.err
			})
		}
	}
}

func (l *account) record(e *env.Env, a background.Answer[refusal], now time.Duration) {
	h := background.Health{Answered: true}
	switch {
	case a.Err == nil:
		l.accepted[a.Server], l.acceptedAt[a.Server] = true, l.startedAt[a.Server]
		l.unprivileged[a.Server] = a.Value.unprivileged
		delete(l.refused, a.Server)
		delete(l.refusals, a.Server)
	case backend.Code(a.Err) == sqlcode.ServerOfflineMode: // says nothing about the account, and has a fault of its own
		delete(l.accepted, a.Server)
	case attach.RefusesLogin(uint64(backend.Code(a.Err))):
		l.refused[a.Server] = a.Value
		if l.refusals[a.Server]++; !mayLockOut(backend.Code(a.Err)) {
			l.refusals[a.Server] = 1
		}
		e.Log.Warn().Str("event", "replication_user_refused").Str("server", a.Server).Err(a.Err).
			Msg("the replication account was refused")
	default:
		h = l.health[a.Server].After(a.Err)
		l.queries.Next[a.Server] = now + e.Jitter(h.Retry(loginInterval))
	}
	l.health[a.Server] = h
}

// mayLockOut reports whether a server may count a refusal against the account or against this host.
func mayLockOut(code uint16) bool {
	denied := mariadb.Classify(code) == topology.AccessDenied || mariadb.NeedsTLS(uint64(code))
	return denied && topology.MendAccount(uint64(code)) == ""
}

// testLogin logs in as a replica does. A password that was refused before is risked only once more: over TLS, and
// then without TLS only if that succeeded.
func testLogin(ctx context.Context, f asReplica, s topology.Server, user, password string, tls, again bool) (r refusal) {
	logIn := func(overTLS bool) {
		r.err = f.logIn(ctx, s.Name, user, password, overTLS)
		if r.unprivileged = errors.Is(r.err, backend.ErrNoReplicationPrivilege); r.unprivileged {
			r.err = nil
		}
	}
	if again && !tls {
		logIn(true)
		r.needsTLS = r.err == nil
	}
	if backend.Code(r.err) == 0 {
		logIn(tls)
	}
	code := uint64(backend.Code(r.err))
	r.needsTLS = !tls && mariadb.NeedsTLS(code) && (r.needsTLS || !topology.PasswordRefused(code))
	// The server reveals these errors only after the right password from an allowed host.
	r.anywhere = r.needsTLS || topology.MendAccount(code) != ""
	aboutHost := code == sqlcode.HostIsBlocked || code == sqlcode.HostNotPrivileged
	if !r.anywhere && !aboutHost && attach.RefusesLogin(code) {
		limited := mariadb.LimitedAccounts(user)
		if s.Flavor == topology.MySQL {
			limited = strings.Replace(limited, "mysql.global_priv", "mysql.user", 1)
		}
		tables, err := f.Look(ctx, s.Name, limited)
		r.anywhere = err == nil && len(tables) == 1 && len(tables[0].Rows) == 0
	}
	return r
}

// connected reports whether a replica receives from a server.
func connected(servers []topology.Server, source topology.Server) bool {
	return slices.ContainsFunc(servers, func(s topology.Server) bool {
		return s.Up() && slices.ContainsFunc(s.Replication, func(r topology.Replication) bool {
			return r.IO == "Yes" && r.SourceServerID == source.ServerID
		})
	})
}

// findings reports a fault for each server in refusing. Other refusals give a note.
func (l *account) findings(user string, servers []topology.Server) (faults []snapshot.Fault, notes []string) {
	refusing := l.refusing()
	for _, name := range slices.Sorted(maps.Keys(l.refused)) {
		r := l.refused[name]
		if r.inconclusive() {
			notes = []string{fmt.Sprintf("replication_user %q cannot be tested from this host (%s: %v)", user, name, r.err)}
		}
		if refusing[name] == "" {
			if notes == nil {
				notes = []string{fmt.Sprintf("no server lets replication_user %q log in from here: "+
					"unless it is limited to their hosts, nothing can replicate after a failover (%s: %v)", user, name, r.err)}
			}
			continue
		}
		which := "which other servers accept"
		remedy, onServer := "", false
		code := backend.Code(r.err)
		fix := topology.MendAccount(uint64(code))
		switch {
		case fix != "":
			which = "whose password is right"
			remedy = "on the primary: " + fix
		case r.needsTLS:
			which = "which it accepts over TLS only"
			remedy = "set replication_tls = true in every monitor, and " + topology.ReloadPassword
		case code == sqlcode.PluginIsNotLoaded:
			which = "whose authentication plugin it has not loaded"
			remedy = "load that plugin on " + name + "; or on the primary, give the account a plugin that all servers have: " +
				"ALTER USER … IDENTIFIED WITH …, with the same password"
		case !mayLockOut(code):
			which = "for a reason other than its password"
			remedy = "correct what the error names; the error log of " + name + " may say more"
		case l.accepted[name]:
			which = "which it accepted before"
			remedy = "if its password was changed for the cluster, give every monitor the new one (replication_password) and " +
				topology.ReloadPassword + "; the primary monitor then gives it to the replicas"
			onServer = slices.ContainsFunc(servers, func(s topology.Server) bool { return l.works(s.Name) })
		case len(l.accepted) == 0:
			which = "from any host"
			remedy = "check replication_password (in the configuration file $$ means one $), and the account with SHOW CREATE USER: " +
				"replicas log in with a password, not by unix_socket; REQUIRE X509 needs " +
				"replication_tls_cert and replication_tls_key; then " + topology.ReloadPassword
		default:
			remedy, onServer = "check replication_password", true
		}
		if !l.tls && !r.needsTLS && mayLockOut(code) {
			remedy += "; if the account is to log in over TLS only, set replication_tls = true"
		}
		if onServer {
			remedy += "; " + copyAccount(name, user, servers)
		}
		faults = append(faults, snapshot.Fault{Code: "replication_user", Server: name, Remedy: remedy,
			Text: fmt.Sprintf("%s refuses replication_user %q, %s: if it is promoted nothing can replicate from it (%v)",
				name, user, which, r.err)})
	}
	return faults, notes
}

// copyAccount keeps its statements out of the binary log: on a replica they would be errant transactions, and from the primary
// they would stop the replicas, which have the account.
func copyAccount(name, user string, servers []topology.Server) string {
	s := new(topology.Server)
	s.Name = name
	if i := snapshot.Index(servers, name); i >= 0 {
		s = &servers[i]
	}
	account := sqlquote.OneLine(user) + "@'HOST'"
	login := " " + account + " IDENTIFIED BY " + accounts.PasswordBlank
	return "if " + name + " lacks the account or has another password than the others, run this for each host that the account has " +
		"in their mysql.user, and reload the monitors (SIGHUP): " +
		accounts.Unlogged("CREATE USER IF NOT EXISTS"+login+"; ALTER USER"+login+"; GRANT REPLICATION SLAVE ON *.* TO "+account, s)
}

func (l *account) report(e *env.Env, s *snapshot.Snapshot, r *Report) {
	r.Pending = r.Pending || l.queries.Waiting()
	if len(l.unprivileged) > 0 {
		r.Notes = append(r.Notes, fmt.Sprintf("replication_user %q lacks REPLICATION SLAVE on %s when it logs in from this host",
			e.Policy.ReplicationUser, strings.Join(slices.Sorted(maps.Keys(l.unprivileged)), ", ")))
	}
	for _, name := range l.untested() {
		r.Notes = append(r.Notes, fmt.Sprintf("replication_user %q cannot connect to %s: %v",
			e.Policy.ReplicationUser, name, l.health[name].Err))
	}
	if len(l.refused) > 0 {
		faults, notes := l.findings(e.Policy.ReplicationUser, s.Servers)
		r.Faults, r.Notes = append(r.Faults, faults...), append(r.Notes, notes...)
	}
}
