package monitor

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/monitor/backend"
	"github.com/lockstep-ha/lockstep/monitor/internal/executor"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/mariadb"
)

const (
	// loginInterval is how often a server is tried that has not refused the account. A changed
	// password would show after the next promotion, when no commit is acknowledged any more.
	loginInterval = time.Minute
)

// asReplica is a executor.LoginTester that presents the replicas' client certificate.
type asReplica struct {
	executor.ReplicaLoginTester
	options map[string]topology.ReplicationTLS
}

// LogIn implements executor.LoginTester.
func (r asReplica) LogIn(ctx context.Context, server, user, password string, overTLS bool) error {
	return r.LogInAsReplica(ctx, server, user, password, overTLS, r.options)
}

// logins are what the servers say of the account with which replicas log in: that one of
// them does not know it would show when that one has been promoted, and nobody can follow.
type logins struct {
	*inquiries[refusal]
	tls      bool            // as replicas log in
	accepted map[string]bool // at any time since the configuration was read
	refused  map[string]refusal
	refusals map[string]int
}

// refusal is what a server said that did not let the account in.
type refusal struct {
	err      error
	anywhere bool // it would let it in from no other host either
	needsTLS bool // it would let it in over TLS
}

// inconclusive reports whether the monitor lacked the certificate that replicas present.
func (r refusal) inconclusive() bool { return errors.Is(r.err, backend.ErrNoReplicaCertificate) }

// refusing returns what the servers said that would refuse replicas too: the account may be limited
// to their hosts.
func (l *logins) refusing() map[string]string {
	out := map[string]string{}
	for name, r := range l.refused {
		if !r.inconclusive() && (r.anywhere || len(l.accepted) > 0) {
			out[name] = r.err.Error()
		}
	}
	return out
}

// unverified reports whether the account was refused everywhere, though perhaps only from this host.
func (l *logins) unverified() bool { return len(l.refused) > 0 && len(l.refusing()) == 0 }

// work reports whether a server accepted the account when it was asked last.
func (l *logins) work(server string) bool { return l.accepted[server] && l.refusals[server] == 0 }

// tryLogins takes in what servers have answered, and asks others. One that has refused the
// password twice is not asked again before the configuration has been read anew: servers may lock
// an account after some wrong ones. Where a replica is connected the account is good.
func (m *Monitor) tryLogins(ctx context.Context, fleet *executor.Fleet, servers []topology.Server) {
	f, able := fleet.Login, fleet.Login != nil
	user, password := m.env.Policy.ReplicationUser, m.env.Policy.ReplicationPassword
	if !able || user == "" {
		return
	}
	if b := fleet.ReplicaLogin; b != nil {
		f = asReplica{b, m.env.Policy.ReplicationTLSOptions}
	}
	l, tls := &m.logins, m.store.ReplicationTLS()
	if l.inquiries == nil || l.tls != tls {
		*l = logins{newInquiries[refusal](), tls, map[string]bool{}, map[string]refusal{}, map[string]int{}}
	}
	now := m.clock.Now()
	for _, a := range l.answers() {
		switch {
		case a.err == nil:
			l.accepted[a.server] = true
			delete(l.refused, a.server)
			delete(l.refusals, a.server)
		case mariadb.NeedsTLS(uint64(backend.Code(a.err))), mariadb.Classify(backend.Code(a.err)) == topology.AccessDenied:
			l.refused[a.server] = a.value
			if l.refusals[a.server]++; topology.MendAccount(uint64(backend.Code(a.err))) != "" {
				l.refusals[a.server] = 1 // the password is right
			}
			m.log.Warn().Str("event", "replication_user_refused").Str("server", a.server).Err(a.err).Msg("the account with which replicas log in was refused")
		}
	}
	for _, s := range servers {
		if connected(servers, s) {
			delete(l.refused, s.Name)
		}
		if before := l.refusals[s.Name]; l.due(s, now) && before < 2 {
			l.ask(ctx, s.Name, now+loginInterval, func() (refusal, error) {
				r := knock(ctx, f, s, user, password, tls, before > 0)
				return r, r.err
			})
		}
	}
}

// knock logs in to a server as replicas do. A password that has been refused before is given only once
// more: over TLS, and without only where that was let in.
func knock(ctx context.Context, f executor.LoginTester, s topology.Server, user, password string, tls, again bool) (r refusal) {
	if again && !tls {
		r.err = f.LogIn(ctx, s.Name, user, password, true)
		r.needsTLS = r.err == nil
	}
	if backend.Code(r.err) == 0 {
		r.err = f.LogIn(ctx, s.Name, user, password, tls)
	}
	code := uint64(backend.Code(r.err))
	r.needsTLS = !tls && mariadb.NeedsTLS(code) && (r.needsTLS || !topology.PasswordRefused(code))
	// Only who gives the password, from a host that is right, is told what can be mended so.
	r.anywhere = r.needsTLS || topology.MendAccount(code) != ""
	if !r.anywhere && s.Flavor == topology.MariaDB && topology.PasswordRefused(code) {
		tables, err := f.Look(ctx, s.Name, mariadb.LimitedAccounts(user))
		r.anywhere = err == nil && len(tables) == 1 && len(tables[0].Rows) == 0
	}
	return r
}

// connected reports whether a replica receives from a server.
func connected(servers []topology.Server, source topology.Server) bool {
	return slices.ContainsFunc(servers, func(s topology.Server) bool {
		return s.Up() && slices.ContainsFunc(s.Replication, func(r topology.Replication) bool { return r.IO == "Yes" && r.SourceServerID == source.ServerID })
	})
}

// loginFaults names the servers that refuse the account from every host, or though they have accepted
// it, or others have. Else it may be limited to the hosts of the servers: that is a note.
func (m *Monitor) loginFaults() (faults []FaultView, notes []string) {
	l, user := &m.logins, m.env.Policy.ReplicationUser
	refusing := l.refusing()
	for _, name := range slices.Sorted(maps.Keys(l.refused)) {
		r := l.refused[name]
		if r.inconclusive() {
			notes = []string{fmt.Sprintf("replication_user %q cannot be tested from this host (%s: %v)", user, name, r.err)}
		}
		if refusing[name] == "" {
			if notes == nil {
				notes = []string{fmt.Sprintf("no server lets replication_user %q log in from here: unless it is limited to their hosts, nothing can replicate after a failover (%s: %v)", user, name, r.err)}
			}
			continue
		}
		which, remedy := "which other servers accept", "create the account on "+name+" as it is on the others, then reload this monitor (SIGHUP)"
		mend := topology.MendAccount(uint64(backend.Code(r.err)))
		switch {
		case mend != "":
			which, remedy = "whose password is right", "on the primary: "+mend
		case r.needsTLS:
			which, remedy = "which it lets in over TLS only", "set replication_tls = true in every monitor, and "+topology.ReloadPassword
		case l.accepted[name]:
			which, remedy = "which it accepted before", "if its password was changed, give every monitor the new one (replication_password) and "+topology.ReloadPassword+"; replicas need it with their next connection: auto_rejoin gives it to them then, or lockstepctl call rejoin SERVER"
		case len(l.accepted) == 0:
			which, remedy = "whatever host it comes from", "check replication_password (in the configuration file $$ means one $), and the account with SHOW CREATE USER: replicas log in with a password, not by unix_socket; REQUIRE X509 needs replication_tls_cert and replication_tls_key; then "+topology.ReloadPassword
		}
		if !l.tls && !r.needsTLS && mend == "" {
			remedy += "; if the account is to log in over TLS only, set replication_tls = true"
		}
		faults = append(faults, FaultView{Code: "replication_user", Server: name, Remedy: remedy,
			Text: fmt.Sprintf("%s refuses replication_user %q, %s: if it is promoted nothing can replicate from it (%v)", name, user, which, r.err)})
	}
	return faults, notes
}
