package publish

import (
	"cmp"
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"net/url"
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/internal/util/dialer"
)

// refreshNames is how often an idle webhook's name is looked up, so that the resolver keeps its answer.
const refreshNames = 30 * time.Second

// endpoints are the host:port pairs that are reached at their last known addresses while name servers fail. Another host may have taken
// such an address, and requests carry secrets, so only a peer that must show a certificate for its name is listed.
type endpoints []string

// verifiedEndpoint is empty for a URL that does not qualify. A proxy shows no certificate, and looks the name up itself.
func verifiedEndpoint(address string, cfg *tls.Config, proxy func(*http.Request) (*url.URL, error)) endpoints {
	u, err := url.Parse(address)
	if err != nil || u.Scheme != "https" || cfg != nil && cfg.InsecureSkipVerify {
		return nil
	}
	if proxy != nil {
		if via, err := proxy(&http.Request{URL: u}); via != nil || err != nil {
			return nil
		}
	}
	return endpoints{net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), "443"))}
}

// refresh must also be called while nothing is sent: the first request may be that of a failover.
func (e endpoints) refresh() {
	for _, address := range e {
		dialer.System.Refresh(address)
	}
}

// through gives dial the known addresses of the endpoints, and any other name as it is.
func (e endpoints) through(dial dialer.Func) dialer.Func {
	if dial == nil {
		dial = new(net.Dialer).DialContext
	}
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		if !slices.Contains(e, address) {
			return dial(ctx, network, address)
		}
		targets, err := dialer.System.Targets(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return dialer.DialFirst(ctx, dial, network, targets)
	}
}
