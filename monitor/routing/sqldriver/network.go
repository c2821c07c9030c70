package sqldriver

import (
	"cmp"
	"context"
	"errors"
	"net"

	"github.com/lockstep-ha/lockstep/internal/util/dialer"
)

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
	dial := dialer.Registered(n.name)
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
