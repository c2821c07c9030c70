package forward

import (
	"bytes"
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"runtime"
	"syscall"
	"testing"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/app/fdbudget"
)

// wired is a forwarder on real sockets, whose clock moves only by skew. The test plays both ends.
type wired struct {
	*rig
	listener net.Listener
	dialed   chan net.Conn
	unpolled bool
}

func newWired(t *testing.T) *wired {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	w := &wired{&rig{Forwarder: New("main", fdbudget.New(1024), zerolog.Nop()), t: t}, l, make(chan net.Conn, 1), false}
	w.now = func() time.Duration { return time.Duration(w.skew.Load()) }
	w.dial = func(context.Context, string, string) (net.Conn, error) { return <-w.dialed, nil }
	limits := HandshakeLimits{MaxErrors: 100, Timeout: time.Hour, MaxConnections: 151}
	w.Configure(Settings{Hold: time.Hour, Timeout: time.Hour, MaxConnections: 100,
		LogIn: func(context.Context, string) (HandshakeLimits, error) { return limits, nil }})
	w.see()
	t.Cleanup(func() {
		w.Close()
		_ = l.Close()
		require.True(t, w.budget.Acquire(w.budget.Shares().Forwarded), "every descriptor was returned")
	})
	return w
}

func (w *wired) pair() (near, far *net.TCPConn) {
	a, err := net.Dial("tcp", w.listener.Addr().String())
	require.NoError(w.t, err)
	b, err := w.listener.Accept()
	require.NoError(w.t, err)
	require.NoError(w.t, a.SetDeadline(time.Now().Add(time.Minute)))
	w.t.Cleanup(func() { _ = a.Close() })
	near, _ = a.(*net.TCPConn)
	far, _ = b.(*net.TCPConn)
	return near, far
}

// dialedSession returns the outer ends of a connection on which nothing has been sent.
func (w *wired) dialedSession() (client, server *net.TCPConn) {
	client, accepted := w.pair()
	server, dialed := w.pair()
	w.dialed <- dialed
	if w.unpolled {
		w.Handle(unpolled{accepted}, Write)
	} else {
		w.Handle(accepted, Write)
	}
	return client, server
}

// greetedSession is dialedSession after the greeting.
func (w *wired) greetedSession() (client, server *net.TCPConn) {
	client, server = w.dialedSession()
	w.passes(server, client, "s1")
	return client, server
}

// session is dialedSession after the login.
func (w *wired) session() (client, server *net.TCPConn) {
	client, server = w.greetedSession()
	w.passes(client, server, "\x00\x02")
	w.passes(server, client, "\x00")
	return client, server
}

func (w *wired) passes(from, to net.Conn, payload string) {
	w.send(from, payload)
	require.Equal(w.t, payload, w.read(to))
}

func (w *wired) awaitEnd() {
	require.Eventually(w.t, func() bool { return w.stats[Write].open.Load() == 0 }, time.Minute, time.Millisecond)
}

func TestSlowReadersDelayOnlyThemselves(t *testing.T) {
	w := newWired(t)
	client, server := w.session()
	want := make([]byte, 16<<20) // more than the kernel buffers
	_, _ = rand.NewChaCha8([32]byte{}).Read(want)
	written := make(chan error, 2)
	for _, c := range []net.Conn{client, server} {
		go func() {
			_, err := c.Write(want)
			written <- err
		}()
	}
	for range 2 * runtime.GOMAXPROCS(0) { // on every poller
		a, b := w.session()
		for range 50 {
			w.passes(a, b, "request")
			w.passes(b, a, "reply")
		}
	}
	for _, c := range []net.Conn{client, server} {
		got := make([]byte, len(want))
		_, err := io.ReadFull(c, got)
		require.NoError(t, err)
		require.True(t, bytes.Equal(want, got))
	}
	require.NoError(t, errors.Join(<-written, <-written))
}

func TestHeldDataKeepsItsOrder(t *testing.T) {
	w := newWired(t)
	client, server := w.session()
	other, otherServer := w.session()
	sent := w.stats[Write].toServer.Load()
	w.see(restarting)
	w.send(client, "one")
	w.send(other, "another") // it overwrites the poller's buffer
	require.Eventually(t, func() bool { return w.asking() == 2 }, time.Minute, time.Millisecond)
	w.send(client, "two")
	require.Equal(t, sent, w.stats[Write].toServer.Load())
	w.see()
	require.Equal(t, []string{"one", "two", "another"}, []string{w.read(server), w.read(server), w.read(otherServer)})
}

// asking counts the connections whose request has been read.
func (w *wired) asking() (n int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, s := range w.links[target{Write, "s1"}].drainer.list() {
		s.flow.mu.Lock()
		if s.flow.asking {
			n++
		}
		s.flow.mu.Unlock()
	}
	return n
}

func TestCutResetsTheServersConnection(t *testing.T) {
	w := newWired(t)
	_, idle := w.session()
	client, held := w.session()
	w.skew.Store(int64(lease))
	w.send(client, "INSERT")
	w.see(promoted)
	for _, server := range []net.Conn{idle, held} {
		_, err := readPacket(server)
		require.ErrorIs(t, err, syscall.ECONNRESET)
	}
	w.awaitEnd()
}

func TestLastWordsArriveBeforeTheEnd(t *testing.T) {
	w := newWired(t)
	for _, fromClient := range []bool{true, false} {
		from, to := w.session()
		if !fromClient {
			from, to = to, from
		}
		w.send(from, "goodbye")
		require.NoError(t, from.Close())
		require.Equal(t, "goodbye", w.read(to))
		_, err := readPacket(to)
		require.ErrorIs(t, err, io.EOF)
		require.NoError(t, to.Close())
		w.awaitEnd()
	}
}

// unpolled is a connection that no poller adopts, as on other systems.
type unpolled struct{ *net.TCPConn }

func TestHalfCloseIsPassedOn(t *testing.T) {
	for _, polled := range []bool{true, false} {
		w := newWired(t)
		w.unpolled = !polled
		client, server := w.session()
		w.send(client, "request")
		require.NoError(t, client.CloseWrite())
		got, err := io.ReadAll(server)
		require.NoError(t, err)
		require.Equal(t, []byte(frame(1, "request")), got)
		for range 50 {
			w.passes(server, client, "reply")
		}
		require.NoError(t, server.Close())
		_, err = readPacket(client)
		require.ErrorIs(t, err, io.EOF)
		w.awaitEnd()

		client, server = w.session()
		require.NoError(t, client.CloseWrite())
		_, err = readPacket(server)
		require.ErrorIs(t, err, io.EOF)
		w.see(promoted)
		w.awaitEnd() // a server that never closes does not keep it
	}
}

func TestResetEndsTheSession(t *testing.T) {
	w := newWired(t)
	client, server := w.session()
	w.send(server, "half a result")
	require.NoError(t, server.SetLinger(0))
	require.NoError(t, server.Close())
	_, err := io.Copy(io.Discard, client)
	require.NoError(t, err)
	w.awaitEnd()
}

func TestIdleConnectionsNeedNoGoroutine(t *testing.T) {
	const sessions = 50
	w := newWired(t)
	before := runtime.NumGoroutine() + runtime.GOMAXPROCS(0) // for the pollers
	for range sessions {
		w.session()
	}
	require.Eventually(t, func() bool { return runtime.NumGoroutine() < before+sessions/2 }, time.Minute, time.Millisecond)
}
