package dialer

import (
	"context"
	"net"
	"net/netip"
	"strings"
	"time"
)

const (
	// shareFor is how long connections to an address without a pin share one answer.
	shareFor = time.Second
	// attemptDelay is the head start of an address over the next one, as in RFC 8305.
	attemptDelay = 300 * time.Millisecond
)

// Dial is net.Dialer.DialContext with the addresses of System.
func Dial(ctx context.Context, network, address string) (net.Conn, error) {
	targets, err := System.Targets(ctx, network, address)
	if err != nil {
		return nil, err
	}
	return DialFirst(ctx, new(net.Dialer).DialContext, network, targets)
}

// Targets returns what to dial for an address: the address itself if it has no host name, and otherwise ip:port pairs.
func (r *Resolver) Targets(ctx context.Context, network, address string) ([]string, error) {
	host, port, named := splitName(address)
	if !named || network != "tcp" {
		return []string{address}, nil
	}
	if pinned := r.pinOf(address).Targets(address); pinned != nil {
		return pinned, nil
	}
	if l := r.historyOf(host).answered; l != nil && time.Since(l.ended) < shareFor {
		return joinPort(l.ips, port), nil
	}
	ips, err := r.Resolve(ctx, host)
	if err != nil {
		return nil, &net.OpError{Op: "dial", Net: network, Err: err}
	}
	return joinPort(ips, port), nil
}

// DialFirst returns a connection to the first target that accepts one, or the error of targets[0].
func DialFirst(ctx context.Context, dial Func, network string, targets []string) (net.Conn, error) {
	if len(targets) == 1 {
		return dial(ctx, network, targets[0])
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	headStart, endHeadStart := context.WithTimeout(ctx, attemptDelay)
	defer endHeadStart()
	fallback := make(chan net.Conn, 1)
	go func() {
		defer close(fallback)
		if <-headStart.Done(); ctx.Err() != nil {
			return
		}
		if conn, err := DialFirst(ctx, dial, network, targets[1:]); err == nil {
			fallback <- conn
			cancel()
		}
	}()
	conn, err := dial(ctx, network, targets[0])
	if err != nil {
		endHeadStart()
		if conn = <-fallback; conn == nil {
			return nil, err
		}
		return conn, nil
	}
	cancel()
	if spare := <-fallback; spare != nil {
		_ = spare.Close()
	}
	return conn, nil
}

// splitName splits host:port. named is false for an IP address, and for unix:/path.
func splitName(address string) (host, port string, named bool) {
	host, port, err := net.SplitHostPort(address)
	if err != nil || host == "" || strings.HasPrefix(address, "unix:") {
		return "", "", false
	}
	_, err = netip.ParseAddr(host)
	return host, port, err != nil
}

func joinPort(ips []netip.Addr, port string) (targets []string) {
	for _, ip := range ips {
		targets = append(targets, net.JoinHostPort(ip.String(), port))
	}
	return targets
}
