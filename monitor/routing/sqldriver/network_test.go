package sqldriver

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"net"
	"testing"

	"github.com/go-sql-driver/mysql"
	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor/routing"
)

// register adds a network with the name of the test.
func register(t *testing.T, dial mysql.DialContextFunc) {
	t.Helper()
	mysql.RegisterDialContext(t.Name(), dial)
	t.Cleanup(func() { mysql.DeregisterDialContext(t.Name()) })
}

// TestRegisteredNetwork has addresses that only the dialer knows, and a dialer that needs a value from the context.
func TestRegisteredNetwork(t *testing.T) {
	t.Parallel()
	primary, replica, _ := monitored(t)
	type routes struct{}
	register(t, func(ctx context.Context, address string) (net.Conn, error) {
		known, _ := ctx.Value(routes{}).(map[string]string)
		if known[address] == "" {
			return nil, fmt.Errorf("no route to %s", address)
		}
		conn, err := new(net.Dialer).DialContext(ctx, "tcp", known[address])
		return struct{ net.Conn }{conn}, err // a tunnel is no socket
	})
	ctx := context.WithValue(t.Context(), routes{}, map[string]string{"project:region:db1": primary.Addr(), "db2": replica.Addr()})
	require.Equal(t, 1, serverID(ctx, t, openDB(t, "lockstep@"+t.Name()+"(db2, project:region:db1)/")))
	require.Equal(t, 1, serverID(ctx, t, openDB(t, "app@"+t.Name()+"(project:region:db1)/?lockstepSingle=true")))
}

func TestErrorOfTheDialer(t *testing.T) {
	t.Parallel()
	errTunnel := errors.New("the tunnel is closed")
	register(t, func(_ context.Context, address string) (net.Conn, error) {
		if address == "other" {
			return nil, errors.New("no such server")
		}
		return nil, errTunnel
	})
	require.Same(t, errTunnel, openDB(t, "app@"+t.Name()+"(a,b)/?lockstepHold=1h").PingContext(t.Context()))
	err := openDB(t, "app@"+t.Name()+"(a,other)/?lockstepHold=1h").PingContext(t.Context())
	require.ErrorIs(t, err, routing.ErrNoPrimary)
	require.ErrorContains(t, err, errTunnel.Error())
	require.ErrorContains(t, err, "no such server")
}

func TestUnusedHandleOfARegisteredNetworkCloses(t *testing.T) {
	register(t, func(context.Context, string) (net.Conn, error) { panic("dialed without a caller") })
	db, err := sql.Open("lockstep", "app@"+t.Name()+"(a,b)/")
	require.NoError(t, err)
	require.NoError(t, db.Close())
}
