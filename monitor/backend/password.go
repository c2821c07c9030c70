package backend

import (
	"cmp"
	"context"
	"sync/atomic"

	"github.com/lockstep-ha/lockstep/topology"
)

// passwords are those of the monitor on one server. former is kept until the server has accepted the configured one:
// a replica that lags has not applied the ALTER USER, and without its vote there may be no majority.
type passwords struct{ configured, former string }

// SetPassword changes the monitor's password for the next logins to a server. Existing connections, and their locks,
// stay. It is for package monitor.
func (f *Fleet) SetPassword(server, password string) {
	p := f.prober(server)
	if was := p.srv.current.Load(); was.configured != password {
		p.srv.current.Store(&passwords{password, cmp.Or(was.former, was.configured)})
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
		return logInWith(ctx, srv, p.former)
	}
	return s, err
}
