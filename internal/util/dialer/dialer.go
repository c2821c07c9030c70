// Package dialer opens connections, so that a slow or silent name server does not keep anyone from a running server.
//
// [System] runs at most one lookup for each name, and that lookup outlives its caller. A connection goes to the first of these:
//
//   - the address that a monitor of this process has pinned ([Pin]), with no lookup;
//   - the answer of a lookup that ends promptly;
//   - the previous answer.
//
// A monitor looks the name up again for each new lock connection, so it follows a server that moves. Monitors and routers also
// refresh the names in the background. That keeps the previous answer recent, and finds failing lookups before one is needed.
//
// The files tls_*.go verify the peer of a connection, and decide when a [Certificate] is reported as expiring.
//
// A [Slot] carries a program's own dialer to the code that connects, without an exported name in the packages between them.
// Such a dialer gets the name.
package dialer

import (
	"context"
	"net"
)

// Func opens a connection, as net.Dialer.DialContext does.
type Func = func(ctx context.Context, network, address string) (net.Conn, error)

// Slot holds a Func. A struct that embeds it under an unexported alias is a Holder, and stays comparable.
type Slot struct{ dial *Func }

func (s *Slot) slot() *Slot { return s }

// Holder is a pointer to a struct that embeds a Slot, such as *backend.Server.
type Holder interface{ slot() *Slot }

// Set makes all connections of h use dial; nil stands for the system's dialer.
func Set(h Holder, dial Func) {
	if h.slot().dial = nil; dial != nil {
		h.slot().dial = new(checked(dial))
	}
}

// Of returns the Func of h; nil for the system's dialer.
func Of(h Holder) Func {
	if dial := h.slot().dial; dial != nil {
		return *dial
	}
	return nil
}
