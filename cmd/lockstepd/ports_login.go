package main

import (
	"context"
	"database/sql"
	"errors"
	"math"
	"net"
	"time"

	"github.com/go-sql-driver/mysql"

	"github.com/lockstep-ha/lockstep/internal/app/config"
	"github.com/lockstep-ha/lockstep/internal/app/forward"
	"github.com/lockstep-ha/lockstep/internal/app/wiring"
	"github.com/lockstep-ha/lockstep/internal/base/allowance"
)

// portLogin returns forward.Settings.LogIn for a cluster. It uses the monitor's account and needs no privilege.
func portLogin(c config.Cluster) func(context.Context, string) (forward.HandshakeLimits, error) {
	limit := allowance.NewLimit(allowance.Briefly, nil)
	return func(ctx context.Context, address string) (limits forward.HandshakeLimits, err error) {
		db, err := openAsMonitor(c, address, limit)
		if err != nil {
			return limits, err
		}
		defer db.Close()
		var seconds int
		var uncounted bool
		err = db.QueryRowContext(ctx, "SELECT @@max_connect_errors, @@connect_timeout, @@skip_name_resolve, @@max_connections").
			Scan(&limits.MaxErrors, &seconds, &uncounted, &limits.MaxConnections)
		if err != nil {
			const tooManyConnections = 1040
			limits.Full = errors.Is(err, &mysql.MySQLError{Number: tooManyConnections})
			return limits, err
		}
		var name string
		var connected int
		err = db.QueryRowContext(ctx, "SHOW GLOBAL STATUS LIKE 'Threads_connected'").Scan(&name, &connected)
		limits.Full = connected > limits.MaxConnections // this login may have the connection that is reserved for administrators
		limits.Timeout = time.Duration(seconds) * time.Second
		if uncounted {
			limits.MaxErrors = math.MaxUint64
		}
		return limits, err
	}
}

func openAsMonitor(c config.Cluster, address string, limit *allowance.Limit) (*sql.DB, error) {
	c.Servers = []config.Server{c.ServerAt(address)}
	cfg, err := wiring.Config(c, version)
	if err != nil {
		return nil, err
	}
	s, dsn := cfg.Servers[0], mysql.NewConfig()
	dsn.Net, dsn.Addr, dsn.User, dsn.Passwd = "tcp", address, s.User, s.Password
	dsn.TLS, dsn.AllowFallbackToPlaintext, dsn.Logger = s.TLS, s.TLSOptional, &mysql.NopLogger{}
	dsn.DialFunc = func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := limit.Dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return conn, nil
	}
	connector, err := mysql.NewConnector(dsn)
	if err != nil {
		return nil, err
	}
	return sql.OpenDB(connector), nil
}
