package backend

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/fakedb"
)

// cancellingSocket ends a context as soon as the first bytes of an answer have arrived.
type cancellingSocket struct {
	socket
	cancel context.CancelFunc
}

func (c cancellingSocket) Read(p []byte) (int, error) {
	defer c.cancel()
	return c.socket.Read(p)
}

// A probe that is cut short must not pass for a server without replication, or wait for ever.
func TestQueryFailsWhenItsContextEndsDuringTheAnswer(t *testing.T) {
	t.Parallel()
	db := fakedb.New(t, fakedb.Options{})
	for i := range 200 {
		s, err := logIn(t.Context(), Server{Address: db.Addr(), User: "lockstep"})
		require.NoError(t, err)
		if i%2 == 1 {
			db.Hang("SHOW ALL SLAVES STATUS")
		}
		ctx, cancel := context.WithCancel(t.Context())
		s.net.socket = cancellingSocket{s.net.socket, cancel}
		_, err = s.Query(ctx, "SELECT CONNECTION_ID();SHOW ALL SLAVES STATUS")
		require.ErrorIs(t, err, context.Canceled)
		s.close()
	}
}
