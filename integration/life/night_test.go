// The event that begins while nobody writes.

package life

import (
	"context"
	"net"
	"net/http"
	"sync"

	"github.com/stretchr/testify/require"
)

// silenceReplica freezes a replica at a quiet time. A pair's ports then hold every request, so no waiting commit shows the outage.
func (l *life) silenceReplica() {
	replica := l.pick(l.replicas())
	// The scheduled event bypasses the ports, so its commit would wait.
	l.primary.MustExec(l.t, "ALTER DEFINER = app EVENT app.bookkeeping DISABLE")
	resume := l.suspendWrites()
	defer resume()
	l.awaitSamples(1, "the last write", func(s sample) bool { return !s.wrote })
	require.NoError(l.t, replica.Freeze())
	what, expected := "writes continue", func(s sample) bool { return s.wrote && s.promisesWrites() && s.primary == http.StatusOK }
	if l.layout == pair {
		l.awaitSamples(1, "the ports hold their clients", func(s sample) bool { return !s.answered })
		what = "the hold is an outage"
		expected = func(s sample) bool { return s.critical() && s.primary == http.StatusServiceUnavailable }
	} else {
		l.awaitAgreement(down(replica))
	}
	resume()

	l.awaitSamples(l.lasting(), "the claims have lasted", func(sample) bool { return true })
	l.requireTrueClaims()
	l.awaitSamples(1, what, expected)
	l.awaitAgreement(down(replica))
	require.NoError(l.t, replica.Thaw())
	l.awaitWrites()
	l.primary.MustExec(l.t, "ALTER DEFINER = app EVENT app.bookkeeping ENABLE")
}

// suspendWrites stops all clients that write. resume may be called again.
func (l *life) suspendWrites() (resume func()) {
	l.observer.withheld.Store(true)
	gates := []*sync.RWMutex{&l.clients.directWrites, &l.clients.portWrites, &l.writersGate}
	for _, gate := range gates {
		gate.Lock()
	}
	return sync.OnceFunc(func() {
		for _, gate := range gates {
			gate.Unlock()
		}
		l.observer.withheld.Store(false)
	})
}

// gatedConn sends nothing while its gate is locked. The driver needs the methods of TCPConn to see that a connection is closed.
type gatedConn struct {
	*net.TCPConn
	gate *sync.RWMutex
}

func (c gatedConn) Write(p []byte) (int, error) {
	c.gate.RLock()
	defer c.gate.RUnlock()
	return c.TCPConn.Write(p)
}

func (l *life) dialGated(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := new(net.Dialer).DialContext(ctx, network, address)
	if err != nil {
		return nil, err
	}
	return gatedConn{conn.(*net.TCPConn), &l.writersGate}, nil //nolint:errcheck // the writers use only TCP
}
