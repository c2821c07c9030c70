package sqldriver

import (
	"fmt"
	"net"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/fakedb"
	"github.com/lockstep-ha/lockstep/internal/util/dialer"
)

func TestDriverConnectsWhereTheServerWasReached(t *testing.T) {
	server := fakedb.New(t, fakedb.Options{ServerID: 7, Addr: "127.0.0.2:0"})
	address := fmt.Sprint("localhost:", server.Port()) // a lookup would lead to 127.0.0.1
	pin := dialer.System.NewPin(address)
	pin.Set(&net.TCPAddr{IP: net.IPv4(127, 0, 0, 2)})
	defer pin.Release()
	require.Equal(t, 7, serverID(t.Context(), t, openDB(t, "app@tcp("+address+")/?lockstepSingle=true")))
}
