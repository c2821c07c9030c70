package routing

import (
	"database/sql/driver"
	"net"
	"reflect"
	"strings"

	"github.com/go-sql-driver/mysql"
)

// endpoint returns the network and address with which the driver reaches a server. A network
// that the application registered is kept, and its dialer decides what a valid address is.
func endpoint(base *mysql.Config, address string) (network, addr string, err error) {
	if path, ok := strings.CutPrefix(address, unixPrefix); ok {
		return "unix", path, checkAddress(address)
	}
	if base == nil || base.Net == "" || base.Net == "tcp" || base.Net == "unix" {
		return "tcp", address, checkAddress(address)
	}
	return base.Net, address, nil
}

// socketOf returns the socket of a driver connection, or nil if it has none. Closing the socket is
// the only way to interrupt a commit on a frozen server.
//
// The driver exports neither the socket nor its registered dialers, and capturing the socket with
// Config.DialFunc would bypass those. The field is therefore read by reflection, with its type
// checked. TestRoutingCustomDialer fails if a new version of the driver renames it.
func socketOf(c driver.Conn) net.Conn {
	v := reflect.ValueOf(c)
	if v.Kind() != reflect.Pointer || v.Elem().Kind() != reflect.Struct {
		return nil
	}
	field := v.Elem().FieldByName("rawConn")
	if !field.IsValid() || field.Type() != reflect.TypeFor[net.Conn]() {
		return nil
	}
	return *(*net.Conn)(field.Addr().UnsafePointer())
}
