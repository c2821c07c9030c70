package backend

import (
	"context"
	"errors"
	"net"
	"sync"
	"time"
)

// lastAddress remembers where a host name led to when a server was reached last: while no name server
// answers, the server is looked for there. The zero value remembers nothing.
type lastAddress struct {
	mu sync.Mutex
	ip string
	// guessed is true where the server was looked for there last.
	guessed bool
	// lookup is that of the system when nil.
	lookup func(ctx context.Context, host string) ([]string, error)
}

// target is the address to connect to: where the server was reached last, or, with anew, that of the
// name, unless no name server answers within half of the time that is left. That a name does not exist
// is an answer.
func (l *lastAddress) target(ctx context.Context, network, address string, anew bool) string {
	host, port, err := net.SplitHostPort(address)
	if l == nil || network != "tcp" || err != nil || net.ParseIP(host) != nil {
		return address
	}
	l.mu.Lock()
	ip, lookup := l.ip, l.lookup
	if anew {
		l.guessed = false
	}
	l.mu.Unlock()
	switch {
	case ip == "":
		return address
	case !anew:
		return net.JoinHostPort(ip, port)
	}
	if lookup == nil {
		lookup = net.DefaultResolver.LookupHost
	}
	if end, ok := ctx.Deadline(); ok {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, time.Until(end)/2)
		defer cancel()
	}
	var dns *net.DNSError
	if _, err = lookup(ctx, host); errors.As(err, &dns) && !dns.IsNotFound {
		l.mu.Lock()
		l.guessed = true
		l.mu.Unlock()
		return net.JoinHostPort(ip, port)
	}
	return address
}

// errAnother is that of a server which was looked for where its name led to last, and is another one.
var errAnother = &net.DNSError{Err: "no name server answers, and the cached address now belongs to another server", IsTemporary: true}

// mistaken reports whether a server that was looked for there is another one: addresses are used again.
func (l *lastAddress) mistaken(before, now string) bool {
	if l == nil {
		return false
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.guessed && before != "" && before != now
}

// reached notes where a connection has led to.
func (l *lastAddress) reached(c net.Conn) {
	if l == nil {
		return
	}
	if host, _, err := net.SplitHostPort(c.RemoteAddr().String()); err == nil {
		l.mu.Lock()
		l.ip = host
		l.mu.Unlock()
	}
}
