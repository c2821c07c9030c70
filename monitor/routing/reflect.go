package routing

import (
	"database/sql/driver"
	"net"
	"reflect"
)

// driverField returns an unexported field of a connection of go-sql-driver/mysql, or the zero Value.
func driverField(c driver.Conn, name string) reflect.Value {
	v := reflect.ValueOf(c)
	if v.Kind() != reflect.Pointer || v.Elem().Kind() != reflect.Struct {
		return reflect.Value{}
	}
	return v.Elem().FieldByName(name)
}

// inTransaction reports whether the server's last answer showed an open transaction. database/sql does not know of
// one that a statement or autocommit=0 has begun. TestRoutingMarks fails if the driver renames the field.
func inTransaction(c driver.Conn) bool {
	const serverStatusInTrans = 1
	status := driverField(c, "status")
	return status.CanUint() && status.Uint()&serverStatusInTrans != 0
}

// socketOf returns the socket of a driver connection, or nil if it has none. Closing the socket is
// the only way to interrupt a commit on a frozen server.
//
// The driver exports neither the socket nor its registered dialers, and capturing the socket with
// Config.DialFunc would bypass those. The field is therefore read by reflection, with its type
// checked. TestRoutingCustomDialer fails if a new version of the driver renames it.
func socketOf(c driver.Conn) net.Conn {
	field := driverField(c, "rawConn")
	if !field.IsValid() || field.Type() != reflect.TypeFor[net.Conn]() {
		return nil
	}
	return *(*net.Conn)(field.Addr().UnsafePointer())
}
