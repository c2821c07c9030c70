package sqldriver

import (
	"cmp"
	"context"
	"errors"
	"net"
	"sync"
	_ "unsafe" // for go:linkname

	"github.com/go-sql-driver/mysql"
)

// The monitor needs a dial function, and go-sql-driver has no call that returns a registered one. If a new version
// renames its table, this one stays empty: registered networks are then refused, and TestRegisteredNetwork fails.

//go:linkname dials github.com/go-sql-driver/mysql.dials
var dials map[string]mysql.DialContextFunc

//go:linkname dialsLock github.com/go-sql-driver/mysql.dialsLock
var dialsLock sync.RWMutex

// registeredDialer returns what mysql.RegisterDialContext was given for a network, or nil.
func registeredDialer(name string) mysql.DialContextFunc {
	dialsLock.RLock()
	defer dialsLock.RUnlock()
	return dials[name]
}

// errNetwork leaves out the name, which is a part of the password if an @ is missing.
var errNetwork = errors.New("the network in the DSN is not tcp, unix or a registered one: " +
	"check the @ before it, or call mysql.RegisterDialContext before sql.Open")

// network is a registered network with a list of servers.
type network struct {
	name string
	// written has the DSN's text for each host:port that the monitor and the router use. The dialer may expect any form.
	written map[string]string
}

func (n *network) dial(ctx context.Context, _, address string) (net.Conn, error) {
	dial := registeredDialer(n.name)
	if dial == nil {
		return nil, errNetwork
	}
	return dial(ctx, cmp.Or(n.written[address], address))
}

// withValues is a context that also has the values of another.
type withValues struct {
	context.Context
	values context.Context
}

// Value implements context.Context.
func (c withValues) Value(key any) any {
	if v := c.Context.Value(key); v != nil {
		return v
	}
	return c.values.Value(key)
}
