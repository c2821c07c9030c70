package sqldriver

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"time"

	"github.com/go-sql-driver/mysql"

	"github.com/lockstep-ha/lockstep/monitor/routing"
)

const (
	// singleRefresh is the time between views, at each of which the router closes the sessions that have been idle for too long.
	singleRefresh = 10 * time.Second
	// singleValidity outlasts a laptop's sleep.
	singleValidity = 10 * 365 * 24 * time.Hour
)

// singleSource always names one server as the primary.
type singleSource struct{ server routing.Server }

func newSingleSource(cfg *mysql.Config, start *startup) (routing.Source, error) {
	timeout := cmp.Or(cfg.Timeout, routing.DefaultDialTimeout)
	start.logIn = func(caller context.Context) error {
		ctx, cancel := context.WithTimeout(caller, timeout)
		defer cancel()
		err := logIn(ctx, cfg)
		if err != nil && ctx.Err() != nil && caller.Err() == nil {
			return fmt.Errorf("lockstep: no answer from the server within %v: %w", timeout, err)
		}
		return err
	}
	server := routing.Server{Name: cmp.Or(cfg.Addr, "single"), Address: cfg.Addr}
	if cfg.Net == "unix" {
		path, err := filepath.Abs(cfg.Addr)
		if err != nil {
			return nil, fmt.Errorf("find the socket: %w", err)
		}
		server.Address = "unix:" + path
	}
	return singleSource{server}, nil
}

// Watch implements routing.Source.
func (s singleSource) Watch(ctx context.Context, publish func(routing.View)) {
	for ctx.Err() == nil {
		publish(routing.View{Primary: s.server.Name, Until: routing.Now() + singleValidity, Servers: []routing.Server{s.server}})
		select {
		case <-ctx.Done():
		case <-time.After(singleRefresh):
		}
	}
}
