package main

import (
	"cmp"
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
	"github.com/lockstep-ha/lockstep/internal/base/serversql"
	"github.com/lockstep-ha/lockstep/internal/util/dialer"
	"github.com/lockstep-ha/lockstep/internal/util/sqlcode"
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
		limits, err = readLimits(ctx, db)
		limits.Full = limits.Full || errors.Is(err, &mysql.MySQLError{Number: sqlcode.ConCount})
		return limits, err
	}
}

func readLimits(ctx context.Context, db *sql.DB) (limits forward.HandshakeLimits, err error) {
	rows, err := db.QueryContext(ctx, serversql.SkipSlowLog+
		";SELECT @@max_connect_errors, @@connect_timeout, @@skip_name_resolve, @@max_connections;"+
		"SHOW GLOBAL STATUS LIKE 'Threads_connected'")
	if err != nil {
		return limits, err
	}
	defer rows.Close()
	var seconds, connected int
	var uncounted bool
	if err := scanResult(rows, &limits.MaxErrors, &seconds, &uncounted, &limits.MaxConnections); err != nil {
		return limits, err
	}
	err = scanResult(rows, new(string), &connected)
	limits.Full = connected > limits.MaxConnections // this login may have the connection that is reserved for administrators
	limits.Timeout = time.Duration(seconds) * time.Second
	if uncounted {
		limits.MaxErrors = math.MaxUint64
	}
	return limits, err
}

// scanResult reads a result of one row, and moves on to the next result.
func scanResult(rows *sql.Rows, to ...any) error {
	if !rows.Next() {
		return cmp.Or(rows.Err(), sql.ErrNoRows)
	}
	if err := rows.Scan(to...); err != nil {
		return err
	}
	rows.NextResultSet()
	return rows.Err()
}

func openAsMonitor(c config.Cluster, address string, limit *allowance.Limit) (*sql.DB, error) {
	c.Servers = []config.Server{c.ServerAt(address)}
	cfg, err := wiring.Config(c, version)
	if err != nil {
		return nil, err
	}
	s, dsn := cfg.Servers[0], mysql.NewConfig()
	dsn.Net, dsn.Addr, dsn.User, dsn.Passwd = "tcp", address, s.User, s.Password
	dsn.TLS, dsn.AllowFallbackToPlaintext = dialer.TLSOrDefault(s.TLS, s.TLSOptional, s.TLSDisabled)
	dsn.MultiStatements, dsn.Logger = true, &mysql.NopLogger{}
	dsn.DialFunc = func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := limit.Dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return conn, nil
	}
	connector, err := dialer.FallbackConnector(dsn, mysql.NewConnector)
	if err != nil {
		return nil, err
	}
	return sql.OpenDB(connector), nil
}
