package dialer

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"time"
)

// Pin is the IP address at which a monitor has last reached a server. Until its release, all connections of the process to that
// host:port go there, so that clients reach the server that the monitor has judged.
// Only Locate, Set, Doubt and Restore need a Pin that is not nil.
type Pin struct {
	resolver            *Resolver
	address, host, port string

	// ip is guarded by resolver.mu.
	ip netip.Addr

	// The rest belongs to the goroutine that probes the server.
	locatedAt time.Time
	// verified is the address at which the expected server has last answered, until something suggests that it has left.
	verified netip.Addr
	// newcomer is the unexpected instance that has been answering since newcomerAt.
	newcomer   string
	newcomerAt time.Time
}

// NewPin returns a pin that is not set yet; nil if the address has no host name.
func (r *Resolver) NewPin(address string) *Pin {
	host, port, named := splitName(address)
	if !named {
		return nil
	}
	return &Pin{resolver: r, address: address, host: host, port: port}
}

// Targets returns the pinned ip:port for an address; nil if the pin is not set, or is for another address.
func (p *Pin) Targets(address string) []string {
	if p == nil || address != p.address {
		return nil
	}
	if ip := p.pinnedIP(); ip.IsValid() {
		return joinPort([]netip.Addr{ip}, p.port)
	}
	return nil
}

// Locate returns the ip:port pairs at which to look for a server that may have moved. The pinned one, if still among them, is first.
func (p *Pin) Locate(ctx context.Context) ([]string, error) {
	p.locatedAt = time.Now()
	pinned := p.pinnedIP()
	if !pinned.IsValid() {
		ips, err := p.resolver.Resolve(ctx, p.host)
		return joinPort(ips, p.port), err
	}
	n, fallback := p.resolver.startLookup(p.host), []netip.Addr{pinned}
	if n.answered != nil {
		fallback = n.answered.ips
	}
	ips, err := n.awaitBriefly(ctx, p.host, fallback)
	if err == nil && !slices.Contains(ips, p.verified) {
		p.Doubt()
	}
	if i := slices.Index(ips, pinned); i > 0 {
		ips = slices.Concat(ips[i:], ips[:i])
	}
	return joinPort(ips, p.port), err
}

// Outlasts reports whether an error of Locate is a denial of the name, after which the pinned address is still worth a try.
// Go's resolver also reports a denial if the zone of a search domain fails. But container platforms withdraw the name of a stopped
// server and reuse its address, so the caller must identify the server before it changes anything there.
func (p *Pin) Outlasts(err error) bool {
	return p != nil && isNotFound(err) && p.verified.IsValid() && p.verified == p.pinnedIP()
}

// Doubt ends the effect of Outlasts until the server has answered again.
func (p *Pin) Doubt() { p.verified = netip.Addr{} }

// Set pins the address to which a connection has led.
func (p *Pin) Set(remote net.Addr) {
	if at, err := netip.ParseAddrPort(remote.String()); err == nil {
		p.setIP(at.Addr().Unmap())
	}
}

// Restore undoes Release.
func (p *Pin) Restore() { p.setIP(p.pinnedIP()) }

func (p *Pin) setIP(ip netip.Addr) {
	r := p.resolver
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.pins == nil {
		r.pins = map[string][]*Pin{}
	}
	p.ip, r.pins[p.address] = ip, append(p.otherPins(), p)
}

// NoteAnswer records that the expected server has answered at the pinned address, and keeps its name up to date.
func (p *Pin) NoteAnswer() {
	if p == nil {
		return
	}
	p.resolver.Refresh(p.address)
	p.newcomerAt, p.verified = time.Time{}, p.pinnedIP()
}

// AdmitNewcomer reports whether an unexpected instance at the pinned address is the server's replacement. Addresses are reused, so
// only a current lookup can tell. Without one, the process forgets the address, and connections wait for a name server.
func (p *Pin) AdmitNewcomer(instance string) bool {
	if p == nil {
		return true
	}
	if p.newcomerAt.IsZero() || p.newcomer != instance {
		p.newcomer, p.newcomerAt = instance, time.Now()
	}
	r := p.resolver
	r.mu.Lock()
	defer r.mu.Unlock()
	if n := r.names[p.host]; n != nil {
		if p.isConfirmedBy(n.latest) {
			return true
		}
		n.answered = nil
	}
	p.ip = netip.Addr{}
	return false
}

func (p *Pin) isConfirmedBy(l *lookup) bool {
	if l == nil || !slices.Contains(l.ips, p.ip) {
		return false
	}
	ledHere := !l.wasSlow() && !l.ended.Before(p.locatedAt)
	return ledHere || l.began.After(p.newcomerAt)
}

// Release lets the other connections of the process follow the name again.
func (p *Pin) Release() {
	if p == nil {
		return
	}
	r := p.resolver
	r.mu.Lock()
	defer r.mu.Unlock()
	if others := p.otherPins(); len(others) > 0 {
		r.pins[p.address] = others
	} else {
		delete(r.pins, p.address)
	}
}

func (p *Pin) pinnedIP() netip.Addr {
	p.resolver.mu.Lock()
	defer p.resolver.mu.Unlock()
	return p.ip
}

func (p *Pin) otherPins() []*Pin {
	return slices.DeleteFunc(slices.Clone(p.resolver.pins[p.address]), func(other *Pin) bool { return other == p })
}

func (r *Resolver) pinOf(address string) *Pin {
	r.mu.Lock()
	defer r.mu.Unlock()
	if pins := r.pins[address]; len(pins) > 0 {
		return pins[len(pins)-1]
	}
	return nil
}
