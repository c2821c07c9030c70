package forward

import (
	"fmt"
	"net"
	"testing"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/fakedb"
	"github.com/lockstep-ha/lockstep/internal/util/dialer"
)

func TestPortConnectsWhereTheServerWasReached(t *testing.T) {
	server := fakedb.New(t, fakedb.Options{Addr: "127.0.0.2:0"})
	address := fmt.Sprint("localhost:", server.Port()) // a lookup would lead to 127.0.0.1
	pin := dialer.System.NewPin(address)
	pin.Set(&net.TCPAddr{IP: net.IPv4(127, 0, 0, 2)})
	defer pin.Release()

	f := New("main", nil, zerolog.Nop())
	defer f.cancel()
	f.Configure(Settings{Timeout: time.Minute})
	result := make(chan greeted, 1)
	newUpstream(f, address).greet(t.Context(), nil, func(g greeted) { result <- g })
	g := <-result
	require.NoError(t, g.err)
	require.NoError(t, g.conn.Close())
}
