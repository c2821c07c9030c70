package publish

import (
	"context"
	"math/rand/v2"
	"net"
	"sync"

	"github.com/lockstep-ha/lockstep/internal/util/dialer"
)

// zkHosts hands out the configured names in turn, unresolved. The library's own provider resolves them once, and
// fails for good if one name fails or the addresses change.
type zkHosts struct {
	mu    sync.Mutex
	names []string
	next  int
	// tried counts attempts since the last connection or pause.
	tried int
}

// Init implements zk.HostProvider. The library has shuffled the servers.
func (h *zkHosts) Init(servers []string) error {
	h.names = servers
	return nil
}

// Len implements zk.HostProvider.
func (h *zkHosts) Len() int { return len(h.names) }

// Next implements zk.HostProvider; retryStart makes the client pause after all servers have failed.
func (h *zkHosts) Next() (server string, retryStart bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	server, retryStart = h.names[h.next], h.tried == len(h.names)
	h.next, h.tried = (h.next+1)%len(h.names), h.tried%len(h.names)+1
	return server, retryStart
}

// Connected implements zk.HostProvider.
func (h *zkHosts) Connected() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.tried = 1 // this server comes last, after a pause
}

// dialAny tries the addresses of a name in random order. One name can stand for a whole ensemble, and a member
// without quorum still accepts connections.
func dialAny(ctx context.Context, network, address string) (conn net.Conn, err error) {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	ips, err := dialer.System.Resolve(ctx, host)
	var d net.Dialer
	for _, i := range rand.Perm(len(ips)) {
		if conn, err = d.DialContext(ctx, network, net.JoinHostPort(ips[i].String(), port)); err == nil {
			break
		}
	}
	return conn, err
}
