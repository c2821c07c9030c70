package backend

import (
	"cmp"
	"context"
	"fmt"
	"sync/atomic"

	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// passwords are those of the monitor on one server. former is kept until the server has accepted the configured one:
// a replica that lags has not applied the ALTER USER, and without its vote there may be no majority.
type passwords struct{ configured, former string }

// SetPassword changes the monitor's password for the next logins to a server. Existing connections, and their locks,
// stay. It is for package monitor.
func (f *Fleet) SetPassword(server, password string) {
	p := f.prober(server)
	if was := p.srv.current.Load(); was.configured != password {
		p.srv.current.Store(&passwords{configured: password, former: cmp.Or(was.former, was.configured)})
		f.passwordSetBy.Store(nil)
		p.trials.change(func(found findings) findings { found.denied = sighting{}; return found })
		p.shut.Store(nil)
		p.backoff.reset()
		p.side.expire(f.cfg.Now())
	}
}

// changeable returns the server with a password that SetPassword can change in all its copies.
func (s Server) changeable() Server {
	s.current = &atomic.Pointer[passwords]{}
	s.current.Store(&passwords{configured: s.Password})
	return s
}

func logIn(ctx context.Context, srv Server) (*session, error) {
	if srv.current == nil {
		return logInWith(ctx, srv, srv.Password)
	}
	p := srv.current.Load()
	s, err := logInWith(ctx, srv, p.configured)
	switch {
	case p.former == "":
	case err == nil:
		srv.current.CompareAndSwap(p, &passwords{configured: p.configured})
	case topology.PasswordRefused(uint64(Code(err))):
		if s, err = logInWith(ctx, srv, p.former); err == nil {
			s.fellBack = true
		}
	}
	return s, err
}

// mayLag reports whether a server may still get the configured password by replication. setBy is Fleet.passwordSetBy.
func mayLag(s *topology.Server, setBy *gtid.Position) bool {
	if s.Writable() || len(s.Replication) == 0 {
		return false
	}
	if setBy == nil {
		return true
	}
	relation := gtid.ComparePositions(s.CurrentPos, *setBy)
	return relation != gtid.Equal && relation != gtid.Ahead
}

// addPasswordFault reports a wrong password that would show only at the monitor's next start.
func (p *prober) addPasswordFault(s *topology.Server, denied bool) {
	if p.srv.current == nil || p.srv.current.Load().former == "" {
		if p.f.passwordSetBy.Load() == nil && s.ReadOnly == topology.No && !evidence.WithoutGTIDs(s) {
			p.f.passwordSetBy.Store(new(s.CurrentPos))
		}
		return
	}
	if !denied || p.shutOut() {
		return
	}
	s.AccountUnknown = s.ReadOnly != topology.No // the other servers then tell whether its own password is the wrong one
	s.Faults = append(s.Faults, topology.Fault{Code: "access_denied",
		Text:   p.srv.Name + " denies the password with which this monitor was reloaded; the monitor uses the former one until it restarts",
		Remedy: fmt.Sprintf("give every monitor the current password of %q, and %s", p.srv.User, topology.ReloadPassword)})
}
