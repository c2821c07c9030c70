package dialer

import (
	"context"
	"errors"
	"maps"
	"net"
	"net/netip"
	"sync"
	"time"
)

const (
	// lookupLimit allows for a dead name server, which costs 5 s for each search domain.
	lookupLimit = time.Minute
	// slowLookup is the longest wait for a lookup if there is an earlier answer.
	slowLookup = time.Second
	// forgetAfter drops an answer that nobody has tried to renew, because addresses are reused.
	forgetAfter = 2 * time.Minute
)

// System is the resolver of this process.
var System = new(Resolver)

// Resolver looks up host names, and remembers the answers for times when the name servers are slow or silent.
type Resolver struct {
	// LookupHost replaces net.DefaultResolver in tests.
	LookupHost func(ctx context.Context, host string) ([]string, error)

	mu    sync.Mutex
	names map[string]*name
	// pins holds the pins of each host:port, the most recently set last.
	pins map[string][]*Pin
}

// name is the history of a host name.
type name struct {
	// pending is the running lookup, latest the last that has ended, and answered the last that has succeeded. Each can be nil.
	pending, latest, answered *lookup
	health                    health
}

// lookup has its result when done is closed, and then never changes.
type lookup struct {
	began, ended time.Time
	done         chan struct{}
	ips          []netip.Addr
	err          error
}

func (l *lookup) wasSlow() bool { return l != nil && l.ended.Sub(l.began) > slowLookup }

// Lookup starts or joins a lookup of the system's resolver, and never returns an earlier answer. The lookup outlives ctx.
func Lookup(ctx context.Context, host string) ([]netip.Addr, error) {
	if ip, err := netip.ParseAddr(host); err == nil {
		return []netip.Addr{ip}, nil
	}
	return System.startLookup(host).pending.awaitResult(ctx, host)
}

// Resolve looks up a host. It returns the previous answer if the name servers are slow or fail, but not if they promptly
// say that the name does not exist. The caller must not change the result.
func (r *Resolver) Resolve(ctx context.Context, host string) ([]netip.Addr, error) {
	if ip, err := netip.ParseAddr(host); err == nil {
		return []netip.Addr{ip}, nil
	}
	n := r.startLookup(host)
	if n.answered == nil {
		return n.pending.awaitResult(ctx, host)
	}
	return n.awaitBriefly(ctx, host, n.answered.ips)
}

// AwaitMajority waits until the first lookups for most of the host:port addresses have ended, or ctx has.
func (r *Resolver) AwaitMajority(ctx context.Context, addresses []string) {
	ended := make(chan struct{}, len(addresses))
	for _, address := range addresses {
		host, _, named := splitName(address)
		if !named || r.historyOf(host).latest != nil {
			ended <- struct{}{}
			continue
		}
		go func() {
			_, _ = r.Resolve(ctx, host) // the connection reports a failure
			ended <- struct{}{}
		}()
	}
	for range min(len(addresses)/2+1, len(addresses)) {
		<-ended
	}
}

// awaitBriefly returns the result of the pending lookup if that comes soon, and otherwise the fallback.
func (n name) awaitBriefly(ctx context.Context, host string, fallback []netip.Addr) ([]netip.Addr, error) {
	if n.latest.wasSlow() && n.pending.began.Sub(n.latest.ended) < refreshEvery {
		return fallback, nil
	}
	wait := slowLookup - time.Since(n.pending.began)
	if end, ok := ctx.Deadline(); ok {
		wait = min(wait, time.Until(end)/2) // the other half is for the connection
	}
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	ips, err := n.pending.awaitResult(ctx, host)
	if err == nil || isNotFound(err) {
		return ips, err
	}
	return fallback, nil
}

func (l *lookup) awaitResult(ctx context.Context, host string) ([]netip.Addr, error) {
	select {
	case <-l.done:
		return l.ips, l.err
	case <-ctx.Done():
		return nil, &net.DNSError{Name: host, Err: "no name server has answered yet",
			UnwrapErr: ctx.Err(), IsTimeout: true, IsTemporary: true}
	}
}

// startLookup returns the history of a host, with a pending lookup.
func (r *Resolver) startLookup(host string) name {
	r.mu.Lock()
	defer r.mu.Unlock()
	n := r.names[host]
	if n == nil || n.isUnused() {
		maps.DeleteFunc(r.names, func(_ string, other *name) bool { return other.isUnused() })
		if r.names == nil {
			r.names = map[string]*name{}
		}
		n = &name{}
		r.names[host] = n
	}
	if n.pending == nil {
		n.pending = &lookup{began: time.Now(), done: make(chan struct{})}
		go r.runLookup(host, n)
	}
	return *n
}

func (n name) isUnused() bool { return n.pending == nil && time.Since(n.latest.ended) > forgetAfter }

func (r *Resolver) runLookup(host string, n *name) {
	ips, err := r.askNameServers(host)
	r.mu.Lock()
	defer r.mu.Unlock()
	l := n.pending
	l.ips, l.err, l.ended = ips, err, time.Now()
	n.pending, n.latest, n.health = nil, l, n.health.after(l)
	switch {
	case err == nil:
		n.answered = l
	case isNotFound(err) && !l.wasSlow(): // a slow denial may come from a second name server that lacks the private zone
		n.answered = nil
	}
	close(l.done)
}

func (r *Resolver) askNameServers(host string) ([]netip.Addr, error) {
	ctx, cancel := context.WithTimeout(context.Background(), lookupLimit)
	defer cancel()
	lookupHost := r.LookupHost
	if lookupHost == nil {
		lookupHost = net.DefaultResolver.LookupHost
	}
	texts, err := lookupHost(ctx, host)
	if err != nil {
		return nil, err
	}
	var ips []netip.Addr
	for _, text := range texts {
		if ip, err := netip.ParseAddr(text); err == nil {
			ips = append(ips, ip.Unmap())
		}
	}
	if len(ips) == 0 {
		return nil, &net.DNSError{Name: host, Err: "the name has no address", IsNotFound: true}
	}
	return ips, nil
}

// historyOf is empty for a host that has not been looked up.
func (r *Resolver) historyOf(host string) name {
	r.mu.Lock()
	defer r.mu.Unlock()
	if n := r.names[host]; n != nil {
		return *n
	}
	return name{}
}

func isNotFound(err error) bool {
	dns, ok := errors.AsType[*net.DNSError](err)
	return ok && dns.IsNotFound
}
