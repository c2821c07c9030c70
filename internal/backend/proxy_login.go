package backend

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"

	"github.com/lockstep-ha/lockstep/internal/dialect/mariadb"
	"github.com/lockstep-ha/lockstep/internal/util/dialer"
	"github.com/lockstep-ha/lockstep/internal/util/proxyproto"
	"github.com/lockstep-ha/lockstep/topology"
)

// ErrProxyHeaderRefused means that a login fails with a PROXY header and succeeds without.
var ErrProxyHeaderRefused = errors.New("the PROXY header is not accepted")

// LogInThroughProxy logs in with the monitor's account, after a PROXY header that names this host.
//
// With TLS a refusal looks like any broken handshake, so a login without the header tells them apart.
// That login also resets the server's count of failed handshakes.
func (f *Fleet) LogInThroughProxy(ctx context.Context, server string) error {
	p := f.prober(server)
	proxied := p.srv
	proxied.proxied, proxied.TLSFallback = true, false // a refused header must not turn TLS off
	if p.srv.TLSFallback && dialer.Fallbacks()[p.srv.Address] != "" {
		proxied.TLS = nil
	}
	err := p.testLogin(ctx, proxied)
	if err == nil || errors.Is(err, context.DeadlineExceeded) || errors.Is(err, os.ErrDeadlineExceeded) ||
		mariadb.Classify(Code(err)) == topology.TooManyConnections {
		return err
	}
	if failure := p.testLogin(ctx, p.srv); failure != nil {
		return failure
	}
	return fmt.Errorf("%w: %w", ErrProxyHeaderRefused, err)
}

func sendProxyHeader(c net.Conn) error {
	_, err := c.Write(proxyproto.Header(c.LocalAddr(), c.RemoteAddr()))
	if err != nil {
		_ = c.Close()
	}
	return err
}
