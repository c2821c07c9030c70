package backend

import (
	"cmp"
	"context"
	"fmt"
	"sync/atomic"

	"github.com/lockstep-ha/lockstep/topology"
)

// passwords are those of the monitor on one server. former is kept until the server has accepted the configured one:
// a replica that lags has not applied the ALTER USER, and without its vote there may be no majority.
type passwords struct {
	configured, former string
	// fellBack is set once only former has let the monitor in.
	fellBack bool
}

// SetPassword changes the monitor's password for the next logins to a server. Existing connections, and their locks,
// stay. It is for package monitor.
func (f *Fleet) SetPassword(server, password string) {
	p := f.prober(server)
	if was := p.srv.current.Load(); was.configured != password {
		p.srv.current.Store(&passwords{configured: password, former: cmp.Or(was.former, was.configured)})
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
		if s, err = logInWith(ctx, srv, p.former); err == nil && !p.fellBack {
			srv.current.CompareAndSwap(p, &passwords{configured: p.configured, former: p.former, fellBack: true})
		}
	}
	return s, err
}

// formerPasswordFaults reports a wrong password that would show only at the monitor's next start. A read-only server may merely lag.
func (p *prober) formerPasswordFaults(s topology.Server) []topology.Fault {
	if p.srv.current == nil {
		return nil
	}
	known := p.srv.current.Load()
	if known.fellBack && s.ReadOnly == topology.Yes { // it will have caught up by its promotion
		p.srv.current.CompareAndSwap(known, &passwords{configured: known.configured, former: known.former})
	}
	if !known.fellBack || s.ReadOnly != topology.No || p.shutOut() {
		return nil
	}
	return []topology.Fault{{Code: "access_denied",
		Text:   p.srv.Name + " denies the password with which this monitor was reloaded; the monitor uses the former one until it restarts",
		Remedy: fmt.Sprintf("give every monitor the current password of %q, and %s", p.srv.User, topology.ReloadPassword)}}
}
