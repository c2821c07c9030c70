package forward

import (
	"bytes"
	"io"
	"net"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestFastSocketCompletesPartialWrites(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer l.Close()
	near, err := net.Dial("tcp", l.Addr().String())
	require.NoError(t, err)
	far, err := l.Accept()
	require.NoError(t, err)
	defer far.Close()

	want := bytes.Repeat([]byte("0123456"), 2<<20) // more than the kernel buffers
	go func() {
		_, _ = fastSocket(near).Write(want)
		_ = near.Close()
	}()
	got, err := io.ReadAll(fastSocket(far))
	require.NoError(t, err)
	require.True(t, bytes.Equal(want, got))
	_, err = fastSocket(near).Write(want)
	require.ErrorIs(t, err, net.ErrClosed)
}
