package dialer

import (
	"context"
	"database/sql/driver"

	"github.com/go-sql-driver/mysql"
)

// FallbackConnector returns a connector from newConnector that uses WithFallback if cfg allows that. go-sql-driver
// itself falls back only if the server offers no TLS.
func FallbackConnector(cfg *mysql.Config, newConnector func(*mysql.Config) (driver.Connector, error)) (driver.Connector, error) {
	encrypted, err := newConnector(cfg)
	if err != nil || !MayFallBack(cfg.TLS, cfg.AllowFallbackToPlaintext) {
		return encrypted, err
	}
	cfg = cfg.Clone()
	cfg.TLS, cfg.TLSConfig = nil, ""
	address := cfg.Addr
	if cfg.Net == "unix" {
		address = "unix:" + address
	}
	plain, err := newConnector(cfg)
	return fallbackConnector{encrypted, plain, address}, err
}

type fallbackConnector struct {
	driver.Connector
	plain   driver.Connector
	address string
}

// Connect implements driver.Connector.
func (c fallbackConnector) Connect(ctx context.Context) (driver.Conn, error) {
	return WithFallback(c.address, func(encrypt bool) (driver.Conn, error) {
		if encrypt {
			return c.Connector.Connect(ctx)
		}
		return c.plain.Connect(ctx)
	})
}
