package apiclient

import (
	"cmp"
	"fmt"
	"net"
	"net/url"
	"os"
	"slices"
	"strings"

	"github.com/lockstep-ha/lockstep/internal/app/config"
	"github.com/lockstep-ha/lockstep/internal/app/config/clientfile"
)

const (
	// ServerEnv names the daemons if --server does not.
	ServerEnv = "LOCKSTEP_SERVER"
	// DefaultServer is asked if nothing names a daemon.
	DefaultServer = "http://127.0.0.1:8990"

	serverFlag = "--server"
)

// Connect returns a client of the daemons that --server, the environment, --config or lockstepctl.toml names.
// With --config, the client sees only the clusters of that file. Nothing is sent yet.
func Connect(servers, configPath string, with Access, f clientfile.File) (*Client, error) {
	listedIn := placeOfList(servers, f)
	servers = cmp.Or(servers, os.Getenv(ServerEnv))
	var only *config.File
	if configPath != "" {
		var err error
		if only, err = config.LoadOutline(configPath, os.LookupEnv); err != nil {
			return nil, err
		}
		if local := localURL(only.HTTP); servers == "" && !listsPeersOf(f, local) {
			servers = local
		}
	}
	c, err := clientOf(cmp.Or(servers, strings.Join(f.Servers, ","), DefaultServer), with, f)
	if err != nil {
		return nil, err
	}
	for _, d := range c.daemons() {
		d.only, d.listedIn, d.fromFile = only, listedIn, servers == "" && len(f.Servers) > 0
	}
	return c, nil
}

// placeOfList names what lists the daemons. If nothing does, it names the file that should.
func placeOfList(flag string, f clientfile.File) string {
	switch {
	case flag != "":
		return serverFlag
	case os.Getenv(ServerEnv) != "":
		return ServerEnv
	}
	return cmp.Or(f.Path, clientfile.System)
}

// clientOf sends the credentials of lockstepctl.toml only to the daemons that it lists.
func clientOf(servers string, with Access, f clientfile.File) (*Client, error) {
	for server := range strings.SplitSeq(servers, ",") {
		if !slices.ContainsFunc(f.Servers, func(listed string) bool { return baseURL(listed) == baseURL(server) }) {
			return New(servers, with)
		}
	}
	c, err := New(servers, with.withDefaults(f))
	if err != nil {
		return nil, fmt.Errorf("%w (the defaults of these flags are in %s)", err, f.Path)
	}
	return c, nil
}

// withDefaults fills in what neither the flags nor the environment give.
func (a Access) withDefaults(f clientfile.File) Access {
	if os.Getenv(TokenEnv) == "" {
		a.TokenFile = cmp.Or(a.TokenFile, f.TokenFile)
	}
	if a.Cert == "" && a.Key == "" {
		a.Cert, a.Key = f.Cert, f.Key
	}
	a.CA = cmp.Or(a.CA, f.CA)
	return a
}

// listsPeersOf reports whether the file has a daemon with the scheme and port of a local URL. A second daemon on
// this host has another port, and the file is not about that daemon.
func listsPeersOf(f clientfile.File, local string) bool {
	own, err := url.Parse(local)
	return err == nil && slices.ContainsFunc(f.Servers, func(server string) bool {
		u, err := url.Parse(baseURL(server))
		return err == nil && u.Scheme == own.Scheme && u.Port() == own.Port()
	})
}

// localURL is where a daemon with these settings answers on its own host, "" if it does not listen.
func localURL(h config.HTTP) string {
	host, port, err := net.SplitHostPort(h.Listen)
	if err != nil {
		return ""
	}
	if host == "" || net.ParseIP(host).IsUnspecified() {
		host = "127.0.0.1"
	}
	if h.Cert != "" {
		return "https://" + net.JoinHostPort(host, port)
	}
	return "http://" + net.JoinHostPort(host, port)
}
