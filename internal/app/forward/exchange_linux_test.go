package forward

import (
	"context"
	"io"
	"net"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// onEveryPoller returns a function that fails or hangs unless all pollers still pass data.
func (w *wired) onEveryPoller() (exercise func()) {
	var ends [][2]net.Conn
	for range runtime.GOMAXPROCS(0) {
		client, server := w.session()
		ends = append(ends, [2]net.Conn{client, server})
	}
	return func() {
		for _, e := range ends {
			w.passes(e[0], e[1], "request")
			w.passes(e[1], e[0], "reply")
		}
	}
}

func TestLoginPacketsMayArriveInPieces(t *testing.T) {
	w := newWired(t)
	exercise := w.onEveryPoller()
	client, server := w.dialedSession()
	for _, step := range []struct {
		from, to net.Conn
		payload  string
	}{{server, client, "s1"}, {client, server, "\x00\x02"}, {server, client, "\x00"}} {
		for _, b := range frame(1, step.payload) {
			_, err := step.from.Write([]byte{b})
			require.NoError(t, err)
			exercise()
		}
		require.Equal(t, step.payload, w.read(step.to))
	}
	w.passes(client, server, "request")
}

func TestLargestResponseAndWhatFollowsItKeepTheirOrder(t *testing.T) {
	w := newWired(t)
	client, server := w.dialedSession()
	want := append(packet{0, 0, maxLoginPacket >> 16, 1}, strings.Repeat("\x00\x02", maxLoginPacket/2)...)
	want = append(want, frame(2, "sequel")...)
	go func() { _, _ = client.Write(want) }() // before the greeting
	w.passes(server, client, "s1")
	got := make(packet, len(want))
	_, err := io.ReadFull(server, got)
	require.NoError(t, err)
	require.Equal(t, want, got)
}

func TestAbortEndsAlthoughTheServerStaysSilent(t *testing.T) {
	w := newWired(t)
	client, server := w.greetedSession()
	require.NoError(t, client.Close())
	_, err := readPacket(server)
	require.ErrorIs(t, err, io.EOF)
	w.awaitEnd()
	require.EqualValues(t, 1, w.stats[Write].aborted.Load())
}

func TestPollersDoNotWaitForTheMonitorsLogin(t *testing.T) {
	w := newWired(t)
	exercise := w.onEveryPoller()
	client, server := w.greetedSession()
	began, settings := make(chan struct{}), *w.settings.Load()
	released, release := context.WithCancel(t.Context())
	defer release()
	settings.LogIn = func(context.Context, string) (HandshakeLimits, error) {
		close(began)
		<-released.Done()
		return defaultLimits, nil
	}
	w.Configure(settings)
	w.upstreams["s1"].left.Store(0)
	w.send(client, "\x00\x02")
	<-began
	exercise()
	require.False(t, unread(server), "the response waits for the login")
	release()
	require.Equal(t, "\x00\x02", w.read(server))
}

func TestPollersDoNotWaitForTheForwardersLock(t *testing.T) {
	w := newWired(t)
	exercise := w.onEveryPoller()
	open := w.stats[Write].open.Load()
	client, server := w.session()
	w.mu.Lock()
	defer w.mu.Unlock()
	require.NoError(t, client.Close())
	require.NoError(t, server.Close())
	require.Eventually(t, func() bool { return w.stats[Write].open.Load() == open }, time.Minute, time.Millisecond)
	exercise()
}
