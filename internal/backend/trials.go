package backend

import (
	"slices"
	"sync"
	"time"

	"github.com/lockstep-ha/lockstep/internal/dialect"
	"github.com/lockstep-ha/lockstep/topology"
)

// The lock connection keeps the password and the global privileges with which it logged in, perhaps weeks ago. Every other login
// is therefore a trial of the account. Its findings are only faults: a failover is tried in spite of them.

// sighting is a finding that counts once logins privilegeCheck apart have shown it. A tool may revoke and grant again.
type sighting struct {
	seen, confirmed bool
	since           time.Duration
}

func (s sighting) after(seen bool, at time.Duration) sighting {
	if !seen || !s.seen {
		return sighting{seen: seen, since: at}
	}
	s.confirmed = at-s.since >= privilegeCheck
	return s
}

// trial is what one login has shown.
type trial struct {
	began time.Duration
	// locks is true for the login of the lock connection.
	locks bool
	lacks []dialect.Grant
	// denied is true if it needed the former password, and lag does not explain that.
	denied bool
}

// findings is what the trials of one server have shown.
type findings struct {
	last trial
	// known are the privileges that the lock connection lacks too, and reports itself. lost are the others.
	known, lost     []dialect.Grant
	revoked, denied sighting
	// regrantedAt is topology.Probe.RegrantedAt.
	regrantedAt time.Duration
}

func (f findings) after(t trial) findings {
	if t.began < f.last.began && !t.locks { // a later login has overtaken it
		return f
	}
	if t.locks {
		f.known = t.lacks
	}
	if len(without(f.last.lacks, t.lacks)) > 0 {
		f.regrantedAt = t.began
	}
	f.last, f.lost = t, without(t.lacks, f.known)
	f.revoked, f.denied = f.revoked.after(len(f.lost) > 0, t.began), f.denied.after(t.denied, t.began)
	return f
}

// inDoubt reports whether the next trial should come soon, to confirm a finding or to see it end.
func (f findings) inDoubt() bool { return f.revoked.seen || f.denied.seen }

func without(grants, others []dialect.Grant) []dialect.Grant {
	return slices.DeleteFunc(slices.Clone(grants), func(g dialect.Grant) bool { return slices.Contains(others, g) })
}

// trials guards the findings, because the logins come from many goroutines.
type trials struct {
	mu    sync.Mutex
	found findings
}

func (t *trials) get() findings {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.found
}

func (t *trials) change(next func(findings) findings) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.found = next(t.found)
}

// noteLogin takes in a new session.
func (p *prober) noteLogin(s *session, began time.Duration, locks bool) {
	last, _ := p.snapshot()
	t := trial{began: began, locks: locks, lacks: s.lacksToWatch, denied: s.fellBack && !mayLag(&last, p.f.passwordSetBy.Load())}
	if p.f.cfg.Operates {
		t.lacks = slices.Concat(t.lacks, s.lacks)
	}
	p.trials.change(func(f findings) findings { return f.after(t) })
	if p.trials.get().revoked.seen {
		p.f.revokeSeenAt.Store(int64(began))
	}
}

// addAccountFaults adds to a probe what the account lacks, on the lock connection or at a new login.
func (p *prober) addAccountFaults(server *topology.Server) {
	found := p.trials.get()
	var toWatch, toOperate []dialect.Grant
	if found.revoked.confirmed {
		toOperate = without(found.lost, p.sess.dialect.Grants())
		toWatch = without(found.lost, toOperate)
	}
	if !p.sess.seesProcesses {
		toWatch = append(toWatch, p.sess.dialect.Grants()[1])
	}
	if server.Powerless = p.f.cfg.Operates && len(p.sess.lacks) > 0; server.Powerless {
		toOperate = slices.Concat(p.sess.lacks, toOperate)
	}
	for _, g := range toWatch {
		server.Faults = append(server.Faults, p.missingPrivilege(g))
	}
	if len(toOperate) > 0 {
		server.Faults = append(server.Faults, p.cannotOperate(toOperate))
	}
	shut := p.shut.Load()
	server.AccountUnknown, server.RegrantedAt = shut != nil && accountUnknown(*shut), found.regrantedAt
	p.addPasswordFault(server, found.denied.confirmed)
}
