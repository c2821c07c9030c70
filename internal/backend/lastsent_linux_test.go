package backend

import (
	"net"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/fakedb"
)

// talkative always has data, and counts how often the kernel would be asked about it.
type talkative struct {
	net.Conn
	asked int
}

func (*talkative) Read(p []byte) (int, error)  { return len(p), nil }
func (*talkative) Write(p []byte) (int, error) { return len(p), nil }

func (s *talkative) SyscallConn() (syscall.RawConn, error) {
	s.asked++
	return nil, net.ErrClosed
}

func TestRetransmissionsAreReadOnceForEachAnswer(t *testing.T) {
	t.Parallel()
	s, data := &talkative{}, make([]byte, 8)
	c := &lockConn{socket: s, recovered: new(func() {})}
	for answers := 1; answers <= 3; answers++ { // the first is the greeting
		for range 5 {
			_, err := c.Read(data)
			require.NoError(t, err)
		}
		require.Equal(t, answers, s.asked)
		_, err := c.Write(data)
		require.NoError(t, err)
	}
}

// interruptedSocket calls a function before each write.
type interruptedSocket struct {
	socket
	before func()
}

func (s interruptedSocket) Write(p []byte) (int, error) {
	s.before()
	return s.socket.Write(p)
}

// The expiry of the server's locks counts from the last byte, so a close must not date that before a write that it races with.
func TestCloseBesideAWriteClaimsNoSilence(t *testing.T) {
	t.Parallel()
	s, err := logIn(t.Context(), Server{Address: fakedb.New(t, fakedb.Options{}).Addr(), User: "m"})
	require.NoError(t, err)
	t.Cleanup(s.close)
	require.Eventually(t, func() bool { return sentAgo(s.net.socket) > 0 }, time.Minute, time.Millisecond)
	writes := 0
	s.net.socket = interruptedSocket{s.net.socket, func() {
		writes++
		require.NoError(t, s.net.Close())
	}}
	for range 2 {
		_, err = s.net.Write([]byte{0})
		require.ErrorIs(t, err, net.ErrClosed)
	}
	require.Zero(t, s.net.quietFor())
	require.Equal(t, 1, writes, "no write begins after the close")
}
