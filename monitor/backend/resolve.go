package backend

import (
	"context"
	"net"

	"github.com/lockstep-ha/lockstep/internal/base/allowance"
	"github.com/lockstep-ha/lockstep/internal/util/dialer"
)

// errAnother is the error of a server that was sought at its last known address, where another server answers.
var errAnother = &net.DNSError{Err: "no name server answers, and the cached address now belongs to another server", IsTemporary: true}

// newPin returns nil for a server whose name a program's own dialer resolves.
func newPin(srv Server) *dialer.Pin {
	if dialer.Of(&srv) != nil {
		return nil
	}
	return dialer.System.NewPin(srv.Address)
}

// dialPinned follows the server's name for a new lock connection. Every other connection goes where the last of those went.
func dialPinned(ctx context.Context, srv Server, network, address string) (*allowance.Conn, error) {
	if srv.anew && srv.pin != nil {
		targets, err := srv.pin.Locate(ctx)
		if err != nil {
			return nil, err
		}
		c, err := srv.limit.DialAt(ctx, network, address, targets)
		if err == nil {
			srv.pin.Set(c.RemoteAddr())
		}
		return c, err
	}
	if targets := srv.pin.Targets(address); targets != nil {
		return srv.limit.DialAt(ctx, network, address, targets)
	}
	return srv.limit.DialWith(ctx, dialer.Of(&srv), network, address)
}

// isAnother reports whether a different server has answered at an address that no name server has confirmed.
func (p *prober) isAnother(instanceBefore, instanceNow string) bool {
	return instanceBefore != "" && instanceBefore != instanceNow && !p.srv.pin.AdmitNewcomer(instanceNow)
}
