package allowance

import (
	"crypto/tls"
	"errors"
	"net"
	"testing"

	"github.com/stretchr/testify/require"
)

type lingering struct {
	net.Conn
	seconds int
}

func (c *lingering) SetLinger(seconds int) error {
	c.seconds = seconds
	return nil
}

func TestLingerReachesAWrappedSocket(t *testing.T) {
	t.Parallel()
	socket := &lingering{seconds: -1}
	require.NoError(t, stream{tls.Client(socket, nil)}.SetLinger(0))
	require.Zero(t, socket.seconds)
	require.ErrorIs(t, stream{struct{ net.Conn }{socket}}.SetLinger(0), errors.ErrUnsupported)
}
