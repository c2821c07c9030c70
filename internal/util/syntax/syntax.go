// Package syntax says which names and addresses are valid. The same checks apply to a configuration file and to the
// server list that is stored on the servers. Each check returns the canonical form of the value.
package syntax

import (
	"fmt"
	"net"
	"net/netip"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"unicode"
)

// defaultPort is the port of an address that has none.
const defaultPort = "3306"

var (
	namePattern = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9_.-]{0,62}$`)
	hostPattern = regexp.MustCompile(`^[A-Za-z0-9_]([A-Za-z0-9_.-]{0,251}[A-Za-z0-9_.])?$`)
)

// Error says what is wrong with a value, and how to correct it.
type Error struct{ Text, Remedy string }

func (e *Error) Error() string { return e.Text }

// Name checks the name of a server, cluster or hook.
func Name(s string) (string, *Error) {
	if !namePattern.MatchString(s) {
		return "", &Error{Text: "invalid name", Remedy: "use 1 to 63 letters, digits, _ . and -, with a letter or digit first"}
	}
	return s, nil
}

// Label checks free text, such as a site.
func Label(s string) (string, *Error) {
	if len(s) > 128 || strings.ContainsFunc(s, func(c rune) bool { return !unicode.IsPrint(c) }) {
		return "", &Error{Text: "use at most 128 bytes of printable text"}
	}
	return s, nil
}

// Host checks a host name or an IP address.
func Host(s string) (string, *Error) {
	if a, err := netip.ParseAddr(s); err == nil {
		return a.Unmap().String(), nil
	}
	// The last label of a name is never a number, that of a mistyped address is.
	last := s[strings.LastIndexByte(s, '.')+1:]
	if _, err := strconv.Atoi(last); err == nil || !hostPattern.MatchString(s) {
		return "", &Error{Text: "this is neither a host name nor an IP address"}
	}
	return strings.ToLower(s), nil
}

// Address checks a TCP address or unix:/path.
func Address(s string) (string, *Error) {
	if path, ok := strings.CutPrefix(s, "unix:"); ok {
		if !filepath.IsAbs(path) || strings.ContainsFunc(path, unicode.IsControl) {
			return "", &Error{Text: "the path of a socket must be absolute", Remedy: `for example "unix:/run/mysqld/mysqld.sock"`}
		}
		return "unix:" + filepath.Clean(path), nil
	}
	return TCPAddress(s)
}

// TCPAddress checks host or host:port, and returns host:port.
func TCPAddress(s string) (string, *Error) {
	if strings.HasPrefix(s, "unix:") {
		return "", &Error{Text: "replicas cannot use a socket of another server", Remedy: "give host:port"}
	}
	host, port := s, defaultPort
	switch {
	case strings.HasPrefix(s, "["):
		inside, rest, ok := strings.Cut(s[1:], "]")
		a, err := netip.ParseAddr(inside)
		if !ok || err != nil || !a.Is6() || rest != "" && rest[0] != ':' {
			return "", &Error{Text: "this is not an IPv6 address in brackets", Remedy: `for example "[2001:db8::1]:3306"`}
		}
		host = inside
		if rest != "" {
			port = rest[1:]
		}
	case strings.Count(s, ":") > 1:
		remedy := `for example "db1.example.com:3306"`
		if a, err := netip.ParseAddr(s); err == nil {
			remedy = fmt.Sprintf(`write "[%s]:%s"`, a, defaultPort)
		}
		return "", &Error{Text: "an IPv6 address needs brackets", Remedy: remedy}
	case strings.Contains(s, ":"):
		host, port, _ = strings.Cut(s, ":")
	}
	host, f := Host(host)
	if f != nil {
		f.Remedy = `write an address like "db1.example.com:3306", "192.0.2.1:3306", "[2001:db8::1]:3306" or "unix:/path"`
		return "", f
	}
	n, err := strconv.ParseUint(port, 10, 16)
	if err != nil || n == 0 || port != strconv.FormatUint(n, 10) {
		return "", &Error{Text: "the port must be a number from 1 to 65535"}
	}
	return net.JoinHostPort(host, port), nil
}

// Comparable returns the form of a checked address by which two of them are compared.
func Comparable(address string) string {
	host, port, err := net.SplitHostPort(address)
	if err != nil || strings.HasPrefix(address, "unix:") {
		return address
	}
	host = strings.TrimSuffix(host, ".")
	if host == "localhost" || host == "::1" {
		host = "127.0.0.1"
	}
	return net.JoinHostPort(host, port)
}
