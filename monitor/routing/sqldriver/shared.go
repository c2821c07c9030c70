package sqldriver

import (
	"context"
	"database/sql/driver"
	"errors"
	"sync"
	"time"
)

// linger is how long a router outlasts its last connection. database/sql closes an expired connection before it
// opens the next one, which would otherwise wait for a new monitor.
const linger = 5 * time.Second

var shared = sharedRouters{byDSN: map[string]*sharedRouter{}}

// sharedRouters gives the connections from Driver.Open one router for each DSN. Driver.Open learns nothing of a
// handle, so only the connections tell how long a router is needed.
type sharedRouters struct {
	mu    sync.Mutex
	byDSN map[string]*sharedRouter
}

type sharedRouter struct {
	*connector
	users int
	// stop ends the router; it is nil while there are users.
	stop *time.Timer
}

func (s *sharedRouters) open(dsn string) (driver.Conn, error) {
	r, err := s.acquire(dsn)
	if err != nil {
		return nil, err
	}
	release := sync.OnceFunc(func() { s.release(dsn, r) })
	conn, err := r.connectAlone(context.Background())
	if err != nil {
		release()
		return nil, err
	}
	return &sharedConn{conn, release}, nil
}

func (s *sharedRouters) acquire(dsn string) (*sharedRouter, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	r := s.byDSN[dsn]
	if r == nil {
		c, err := newConnector(dsn)
		if err != nil {
			return nil, err
		}
		r = &sharedRouter{connector: c}
		s.byDSN[dsn] = r
	}
	if r.users++; r.stop != nil {
		r.stop.Stop()
		r.stop = nil
	}
	return r, nil
}

func (s *sharedRouters) release(dsn string, r *sharedRouter) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if r.users--; r.users > 0 {
		return
	}
	var stop *time.Timer
	stop = time.AfterFunc(linger, func() {
		s.mu.Lock()
		unused := r.stop == stop // the timer may have fired just as a user came
		if unused {
			delete(s.byDSN, dsn)
		}
		s.mu.Unlock()
		if unused {
			_ = r.Close() // it has no connections, and no caller to tell
		}
	})
	r.stop = stop
}

// connectAlone returns a connection that shares its sessions with no other, since the others may belong to another handle.
func (c *connector) connectAlone(ctx context.Context) (routedConn, error) {
	if err := c.startup.check(ctx); err != nil {
		return nil, err
	}
	conn, err := c.router.Connector(c.level).Connect(ctx)
	if err != nil {
		return nil, err
	}
	routed, ok := conn.(routedConn)
	if !ok {
		return nil, errors.Join(errors.New("lockstep: the router's connection lacks a method"), conn.Close())
	}
	return routed, nil
}

// routedConn is what the router's connections can do.
type routedConn interface {
	driver.Conn
	driver.ConnBeginTx
	driver.ConnPrepareContext
	driver.ExecerContext
	driver.QueryerContext
	driver.Pinger
	driver.SessionResetter
	driver.Validator
	driver.NamedValueChecker
	Exec(query string, args []driver.Value) (driver.Result, error)
	Query(query string, args []driver.Value) (driver.Rows, error)
}

// sharedConn is a connection from Driver.Open.
type sharedConn struct {
	routedConn
	release func()
}

// Close implements driver.Conn.
func (c *sharedConn) Close() error {
	defer c.release()
	return c.routedConn.Close()
}
