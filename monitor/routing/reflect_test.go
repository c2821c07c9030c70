package routing

import (
	"context"
	"database/sql/driver"
	"net"
	"testing"
	"time"

	"github.com/go-sql-driver/mysql"
	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/util/dialer"
)

// otherDriver gives a stub's connections another type.
type otherDriver struct {
	driver.Connector
	convert func(session) driver.Conn
}

func (d otherDriver) Connect(ctx context.Context) (driver.Conn, error) {
	c, err := d.Connector.Connect(ctx)
	if s, ok := c.(session); ok {
		c = d.convert(s)
	}
	return c, err
}

type connWith[Status, Socket any] struct {
	session
	status  Status
	rawConn Socket
}

func TestUnreadableDriverIsRefused(t *testing.T) {
	t.Parallel()
	type withoutSocket struct {
		session
		status uint16
	}
	for name, tc := range map[string]struct {
		lacks   string
		convert func(session) driver.Conn
	}{
		"no methods":     {"methods", func(s session) driver.Conn { return &struct{ driver.Conn }{s} }},
		"no status":      {"status", func(s session) driver.Conn { return &struct{ session }{s} }},
		"retyped status": {"status", func(s session) driver.Conn { return &connWith[bool, net.Conn]{s, false, nil} }},
		"no socket":      {"rawConn", func(s session) driver.Conn { return &withoutSocket{s, 0} }},
		"retyped socket": {"rawConn", func(s session) driver.Conn { return &connWith[uint16, *net.TCPConn]{s, 0, nil} }},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := newBed(t, 2, func(o *Options) { o.HoldWrites = time.Hour })
			connect := b.connect
			b.connect = func(server string, cfg *mysql.Config) (driver.Connector, error) {
				c, err := connect(server, cfg)
				return otherDriver{c, tc.convert}, err
			}
			err := b.Primary().PingContext(t.Context())
			require.ErrorIs(t, err, dialer.ErrDriver)
			require.ErrorContains(t, err, tc.lacks)
			require.ErrorIs(t, b.DB(Eventual(time.Hour)).QueryRowContext(t.Context(), "SELECT 1").Scan(new(string)), dialer.ErrDriver)
		})
	}
}
