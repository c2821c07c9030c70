package dialer

import (
	"context"
	"database/sql/driver"
	"net"
	"sync"
	_ "unsafe" // for go:linkname

	"github.com/go-sql-driver/mysql"
)

// go-sql-driver has no call that returns a registered dial function. The linker checks neither the names nor the types
// of these variables, so CheckDriver does.

//go:linkname dials github.com/go-sql-driver/mysql.dials
var dials map[string]mysql.DialContextFunc

//go:linkname dialsLock github.com/go-sql-driver/mysql.dialsLock
var dialsLock sync.RWMutex

// Registered returns what mysql.RegisterDialContext was given for a network, or nil. It finds nothing if CheckDriver fails.
func Registered(network string) mysql.DialContextFunc {
	if CheckDriver() != nil {
		return nil
	}
	dialsLock.RLock()
	defer dialsLock.RUnlock()
	return dials[network]
}

// UsesSystem reports whether a configuration leaves host names to System. A program's own dialer resolves them itself.
func UsesSystem(cfg *mysql.Config) bool {
	return cfg.Net == "tcp" && cfg.DialFunc == nil && Registered(cfg.Net) == nil
}

// NewConnector is mysql.NewConnector with the addresses of System. TLS still verifies the host name.
func NewConnector(cfg *mysql.Config) (driver.Connector, error) {
	if err := CheckDriver(); err != nil {
		return nil, err
	}
	if UsesSystem(cfg) {
		cfg = cfg.Clone()
		cfg.DialFunc = dialUnlessRegistered
	}
	return mysql.NewConnector(cfg)
}

// dialUnlessRegistered allows for a later registration, and for a mysql.BeforeConnect that changes the network.
func dialUnlessRegistered(ctx context.Context, network, address string) (net.Conn, error) {
	if dial := Registered(network); dial != nil {
		return dial(ctx, address)
	}
	return Dial(ctx, network, address)
}
