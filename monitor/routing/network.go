package routing

import (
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
