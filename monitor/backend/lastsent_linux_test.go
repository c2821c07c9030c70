package backend

import (
	"net"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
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
