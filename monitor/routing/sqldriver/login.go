package sqldriver

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/go-sql-driver/mysql"

	"github.com/lockstep-ha/lockstep/internal/util/dialer"
	"github.com/lockstep-ha/lockstep/monitor/internal/view"
	"github.com/lockstep-ha/lockstep/monitor/internal/watch"
	"github.com/lockstep-ha/lockstep/monitor/routing"
)

// logIn opens a session and closes it again. Its errors are those of go-sql-driver.
func logIn(ctx context.Context, cfg *mysql.Config) error {
	connector, err := dialer.NewConnector(cfg)
	if err != nil {
		return err
	}
	conn, err := connector.Connect(ctx)
	if err == nil {
		_ = conn.Close() // nothing is held on it
	}
	return err
}

// refusedLogin reads like the server's error. It matches ErrNoPrimary too, as every mistake at the start does.
type refusedLogin struct{ refusal *mysql.MySQLError }

func (e refusedLogin) Error() string   { return e.refusal.Error() }
func (e refusedLogin) Unwrap() []error { return []error{e.refusal, routing.ErrNoPrimary} }

// loginCheck gets the errors behind a view in which no server answers, because a view has only their text.
type loginCheck struct {
	base       *mysql.Config
	servers    []watch.ServerConfig
	registered bool

	// known is the cause of the failures in details. Servers count refused logins, so they are asked once.
	details []string
	known   error
}

// cause returns a server's refusal or the dialer's own error, and nil if there is neither.
func (c *loginCheck) cause(ctx context.Context, v view.View) error {
	var details []string
	for _, s := range v.Servers {
		details = append(details, s.Evidence+s.Detail)
	}
	if !slices.Equal(details, c.details) {
		c.details, c.known = details, c.ask(ctx, time.Duration(v.Monitor.Timing.TimeoutMS)*time.Millisecond)
	}
	return c.known
}

func (c *loginCheck) ask(ctx context.Context, timeout time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	failures := make([]error, len(c.servers))
	var asked sync.WaitGroup
	for i, server := range c.servers {
		asked.Go(func() {
			cfg := c.base.Clone()
			cfg.Addr = server.Address
			failures[i] = logIn(ctx, cfg)
			if _, refused := errors.AsType[*mysql.MySQLError](failures[i]); refused {
				cancel() // do not wait for a server that hangs
			}
		})
	}
	asked.Wait()
	if refusal, refused := errors.AsType[*mysql.MySQLError](errors.Join(failures...)); refused {
		return plainError{refusedLogin{refusal}}
	}
	// One error for every address is about the dialer, and not about a server.
	first := failures[0]
	differs := func(err error) bool { return !errors.Is(err, first) }
	if c.registered && first != nil && ctx.Err() == nil && !slices.ContainsFunc(failures, differs) {
		return plainError{first}
	}
	return nil
}
