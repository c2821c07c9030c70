package syntax

import (
	"errors"
	"net"
	"strconv"
)

// HostPort splits an address for a statement, which cannot quote the port. net.SplitHostPort accepts any text there.
func HostPort(address string) (host string, port uint16, err error) {
	host, text, err := net.SplitHostPort(address)
	if err != nil {
		return "", 0, err
	}
	n, err := strconv.ParseUint(text, 10, 16)
	if err != nil || n == 0 {
		return "", 0, errors.New("the port must be a number from 1 to 65535")
	}
	return host, uint16(n), nil
}
