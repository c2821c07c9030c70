// Package sqldriver registers the database/sql driver "lockstep", which follows the primary that
// Lockstep's monitors publish:
//
//	import _ "github.com/lockstep-ha/lockstep/monitor/routing/sqldriver"
//
//	db, err := sql.Open("lockstep", "app:secret@/shop?lockstepURL=https://db1:8990,https://db2:8990,https://db3:8990"+
//		"&lockstepCA=ca.pem&lockstepTokenFile=read.token")
//	db.SetMaxIdleConns(20) // your usual concurrency; with the default of 2, each burst logs in again
//
// The DSN is that of go-sql-driver/mysql, with the daemons in place of an address. A program without daemons
// lists the servers instead, as in tcp(db1:3306,db2:3306,db3:3306). docs/connect/go.md describes both forms and the
// additional parameters, such as lockstepSingle=true for a server without Lockstep, and
// docs/connect/go-driver.md the pool limits, wrappers and registered networks. Each sql.Open starts a
// [routing.Router], and closing the handle stops it.
//
// The package is meant for use, through the blank import alone.
package sqldriver

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"

	"github.com/lockstep-ha/lockstep/monitor/routing"
)

func init() { sql.Register("lockstep", lockstepDriver{}) }

type lockstepDriver struct{}

// Open implements driver.Driver, for wrappers that do not use OpenConnector.
func (lockstepDriver) Open(dsn string) (driver.Conn, error) { return shared.open(dsn) }

// OpenConnector implements driver.DriverContext.
func (lockstepDriver) OpenConnector(dsn string) (driver.Connector, error) {
	if dsn == "" {
		return emptyConnector{}, nil
	}
	c, err := newConnector(dsn)
	if err != nil {
		return nil, err
	}
	return c, nil
}

// emptyConnector lets a wrapper get the driver with sql.Open("lockstep", "").
type emptyConnector struct{}

var errEmptyDSN = errors.New("lockstep: the DSN is empty: write user:password@/database?lockstepURL=http://127.0.0.1:8990")

// Connect implements driver.Connector.
func (emptyConnector) Connect(context.Context) (driver.Conn, error) { return nil, errEmptyDSN }

// Driver implements driver.Connector.
func (emptyConnector) Driver() driver.Driver { return lockstepDriver{} }

// connector owns a router.
type connector struct {
	router  *routing.Router
	level   routing.Level
	routed  driver.Connector
	startup *startup
}

func newConnector(dsn string) (*connector, error) {
	if dsn == "" {
		return nil, errEmptyDSN
	}
	s, err := parseDSN(dsn)
	if err != nil {
		return nil, fmt.Errorf("lockstep: %w", err)
	}
	c := &connector{level: s.level, startup: newStartup()}
	source, err := s.source(c.startup)
	if err == nil {
		c.router, err = routing.Open(source, s.router)
	}
	if err != nil {
		return nil, fmt.Errorf("lockstep: %w", err)
	}
	c.routed = c.router.Connector(s.level)
	return c, nil
}

// Connect implements driver.Connector.
func (c *connector) Connect(ctx context.Context) (driver.Conn, error) {
	if err := c.startup.check(ctx); err != nil {
		return nil, err
	}
	return c.routed.Connect(ctx)
}

// Driver implements driver.Connector.
func (*connector) Driver() driver.Driver { return lockstepDriver{} }

// Close implements io.Closer for database/sql.
func (c *connector) Close() error {
	c.startup.report(nil) // nobody may wait for a source that has stopped
	return c.router.Close()
}
