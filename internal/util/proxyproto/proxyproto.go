// Package proxyproto writes the header by which a proxy tells a server the address of its client.
package proxyproto

import (
	"fmt"
	"net"
	"net/netip"
)

// Header is version 1 of the PROXY protocol.
func Header(from, to net.Addr) []byte {
	client, listener, family := AddrPort(from), AddrPort(to), "TCP6"
	if client.Addr().Is4() {
		family = "TCP4"
	}
	return fmt.Appendf(nil, "PROXY %s %s %s %d %d\r\n", family, client.Addr(), listener.Addr(), client.Port(), listener.Port())
}

// AddrPort is an address as the header names it. It returns the zero value for anything but a TCP address.
func AddrPort(a net.Addr) netip.AddrPort {
	tcp, _ := a.(*net.TCPAddr)
	p := tcp.AddrPort()
	return netip.AddrPortFrom(p.Addr().Unmap().WithZone(""), p.Port())
}
