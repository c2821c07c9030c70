package config

import (
	"net"
	"net/netip"
	"regexp"
	"strconv"
	"strings"

	"github.com/lockstep-ha/lockstep/internal/util/syntax"
	"github.com/lockstep-ha/lockstep/internal/validate"
)

var dnsPattern = regexp.MustCompile(`^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$`)

// The checks of single keys in the schema. Those that the stored server list gets too are in package syntax,
// and those that the library applies too are in package validate.
var (
	checkName       = checking(syntax.Name)
	checkLabel      = checking(syntax.Label)
	checkHost       = checking(syntax.Host)
	checkAddress    = checking(syntax.Address)
	checkTCPAddress = checking(syntax.TCPAddress)
	checkSchema     = checking(validate.Schema)
	checkTable      = checking(validate.Table)
	checkTLSOption  = checking(validate.TLSOption)
)

func checking(check func(string) (string, *syntax.Error)) func(string) (string, *fault) {
	return func(s string) (string, *fault) {
		s, err := check(s)
		if err != nil {
			return "", &fault{err.Text, err.Remedy}
		}
		return s, nil
	}
}

func checkNotEmpty(s string) (string, *fault) {
	if s == "" {
		return "", &fault{text: "this cannot be empty"}
	}
	return s, nil
}

func checkVariable(s string) (string, *fault) {
	if !isVariable(s) {
		return "", &fault{text: "this is not the name of an environment variable"}
	}
	return s, nil
}

// checkLock allows only what every server compares alike and what can stand in a
// statement as it is.
func checkLock(s string) (string, *fault) {
	bad := func(c rune) bool { return c < ' ' || c > '~' || strings.ContainsRune("'\"`\\", c) }
	switch {
	case s == "" || len(s) > 64:
		return "", &fault{text: "a lock name must have 1 to 64 characters"}
	case strings.ContainsFunc(s, bad):
		return "", &fault{text: "a lock name must be printable ASCII without quotes or backslashes"}
	case strings.TrimSpace(s) != s:
		return "", &fault{text: "a lock name must not begin or end with a space"}
	}
	return s, nil
}

func checkListen(s string) (string, *fault) {
	if s == "" {
		return "", nil
	}
	host, port, err := net.SplitHostPort(s)
	if err != nil {
		return "", &fault{text: "this is not an address to listen on", remedy: `for example "127.0.0.1:8990" or "[::1]:8990", or "" for none`}
	}
	if n, err := strconv.ParseUint(port, 10, 16); err != nil || port != strconv.FormatUint(n, 10) {
		return "", &fault{text: "the port must be a number from 0 to 65535"}
	}
	if host != "" {
		var f *fault
		if host, f = checkHost(host); f != nil {
			return "", f
		}
	}
	return net.JoinHostPort(host, port), nil
}

// isLoopback reports whether an address to listen on can be reached from this
// host only.
func isLoopback(listen string) bool {
	host, _, err := net.SplitHostPort(listen)
	if err != nil {
		return false
	}
	a, err := netip.ParseAddr(host)
	return host == "localhost" || err == nil && a.IsLoopback()
}
