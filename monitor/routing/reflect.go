package routing

import (
	"database/sql/driver"
	"net"
	"reflect"

	"github.com/lockstep-ha/lockstep/internal/util/dialer"
)

// The fields that the router reads from a connection of go-sql-driver/mysql.
const (
	statusField = "status"
	socketField = "rawConn"
)

var errMethods = dialer.DriverLacks("methods that the router needs")

// sessionOf checks that a new connection has all that the router uses, because the program chooses the driver's version.
// The driver does not export the type, so there is nothing to check before a login.
func sessionOf(c driver.Conn) (session, error) {
	s, ok := c.(session)
	if !ok {
		return nil, errMethods
	}
	if !driverField(c, statusField).CanUint() {
		return nil, dialer.DriverLacks("the unsigned field " + statusField + ", which shows an open transaction")
	}
	if socket := driverField(c, socketField); !socket.IsValid() || socket.Type() != reflect.TypeFor[net.Conn]() {
		return nil, dialer.DriverLacks("the net.Conn field " + socketField + ", which interrupts a commit on a frozen server")
	}
	return s, nil
}

// driverField returns an unexported field of a connection of go-sql-driver/mysql, or the zero Value.
func driverField(c driver.Conn, name string) reflect.Value {
	v := reflect.ValueOf(c)
	if v.Kind() != reflect.Pointer || v.Elem().Kind() != reflect.Struct {
		return reflect.Value{}
	}
	return v.Elem().FieldByName(name)
}

// inTransaction reports whether the server's last answer showed an open transaction. database/sql does not know of
// one that a statement or autocommit=0 has begun.
func (c *realConn) inTransaction() bool {
	const serverStatusInTrans = 1
	return c.status.Uint()&serverStatusInTrans != 0
}

// socketOf returns the socket of a session. Closing the socket is the only way to interrupt a commit on a frozen server.
// Config.DialFunc cannot capture it, because a program's mysql.BeforeConnect may replace that function.
func socketOf(s session) net.Conn {
	return *(*net.Conn)(driverField(s, socketField).Addr().UnsafePointer())
}
