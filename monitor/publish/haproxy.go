package publish

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/lockstep-ha/lockstep/internal/util/dialer"
	"github.com/lockstep-ha/lockstep/internal/util/syntax"
)

// HAProxy is one server of a running HAProxy that is to be the primary of a cluster.
type HAProxy struct {
	// Socket is the runtime API, of level admin: unix:/path or host:port.
	Socket string
	// Server is BACKEND/SERVER.
	Server string
	// MasterSocket is the master CLI (haproxy -S), "" for none. Without it, sessions that began before a reload
	// of HAProxy stay with a former primary.
	MasterSocket string

	// host is that of the primary, ip where its name led when it was looked up; "" for
	// none.
	host, ip string
	names    *dialer.Resolver
}

const maxHAProxy = 1 << 20

var errNoServer = errors.New("HAProxy has no server")

// Bits of srv_admin_state that are set over the runtime API.
const (
	adminMaint = 0x01
	adminDrain = 0x08
)

// Name implements Proxy.
func (*HAProxy) Name() string { return "haproxy" }

// Place implements Proxy.
func (h *HAProxy) Place() (address, what string) { return h.Socket, h.Server }

// Lead implements Proxy.
func (h *HAProxy) Lead(ctx context.Context, address string) (changed bool, err error) {
	var ip, port string
	if address == "" {
		h.host, h.ip = "", ""
	} else {
		if ip, port, err = h.resolve(ctx, address); err != nil {
			// It must not go on leading elsewhere.
			_, shut := h.Lead(ctx, "")
			return false, errors.Join(err, shut)
		}
	}
	want := serverState{ip: ip, port: port, maint: address == ""}
	changed, err = h.set(ctx, want)
	return changed, errors.Join(err, h.closeStaleSessions(ctx, want))
}

// set gives the server of the current worker a state.
func (h *HAProxy) set(ctx context.Context, want serverState) (changed bool, err error) {
	cli := haproxyCLI{socket: h.Socket}
	now, err := h.state(ctx, cli)
	if err != nil {
		return false, err
	}
	if want.maint {
		want.ip, want.port = now.ip, now.port
	}
	if now == want {
		return false, nil
	}
	s := h.Server
	// First nobody is led anywhere, so that no session stays with the former primary.
	lines := []string{"set server " + s + " state maint", "shutdown sessions server " + s}
	if now.draining && !want.maint && now.ip == want.ip && now.port == want.port {
		lines = []string{"set server " + s + " state ready"} // the switchover was undone: its sessions stay
	} else if !want.maint {
		lines = append(lines, "set server "+s+" addr "+want.ip+" port "+want.port, "set server "+s+" state ready")
	}
	var said []string
	for _, line := range lines {
		text, err := cli.ask(ctx, line)
		if err != nil {
			return false, err
		}
		if text = strings.TrimSpace(text); text != "" {
			said = append(said, text)
		}
	}
	if now, err = h.state(ctx, cli); err != nil {
		return false, err
	}
	if now != want && (!want.maint || !now.maint) {
		return false, fmt.Errorf("HAProxy did not apply the change: %s", strings.Join(said, "; "))
	}
	return true, nil
}

// resolve returns where a primary is. As long as that is the same server, its address stays
// though its name leads to others too, or cannot be looked up: a change ends all sessions.
func (h *HAProxy) resolve(ctx context.Context, address string) (ip, port string, err error) {
	host, number, err := syntax.HostPort(address)
	if err != nil {
		return "", "", fmt.Errorf("the primary has no address that HAProxy could use: %s", address)
	}
	if host != h.host {
		h.host, h.ip = host, ""
	}
	addrs, err := lookUpHost(ctx, h.names, host)
	switch {
	case err != nil && h.ip == "":
		return "", "", err
	case err == nil && !slices.Contains(addrs, h.ip):
		h.ip = addrs[0]
	}
	return h.ip, fmt.Sprint(number), nil
}

// serverState is what HAProxy says of a server.
type serverState struct {
	ip, port        string
	maint, draining bool
}

func (h *HAProxy) state(ctx context.Context, cli haproxyCLI) (serverState, error) {
	backend, server, _ := strings.Cut(h.Server, "/")
	text, err := cli.ask(ctx, "show servers state "+backend)
	if err != nil {
		return serverState{}, err
	}
	column := map[string]int{}
	for _, line := range strings.Split(text, "\n") {
		fields := strings.Fields(line)
		if names, ok := strings.CutPrefix(line, "# "); ok {
			for i, n := range strings.Fields(names) {
				column[n] = i
			}
			continue
		}
		at := func(name string) string {
			if i, ok := column[name]; ok && i < len(fields) {
				return fields[i]
			}
			return ""
		}
		if at("srv_name") != server {
			continue
		}
		admin, err := strconv.Atoi(at("srv_admin_state"))
		if err != nil {
			return serverState{}, fmt.Errorf("cannot parse HAProxy's response for %s", h.Server)
		}
		return serverState{at("srv_addr"), at("srv_port"), admin&adminMaint != 0, admin&(adminMaint|adminDrain) == adminDrain}, nil
	}
	return serverState{}, fmt.Errorf("%w %s: %s", errNoServer, h.Server, strings.TrimSpace(text))
}

// haproxyCLI is a socket of HAProxy. On that of the master, prefix names the worker.
type haproxyCLI struct{ socket, prefix string }

// ask gives one command.
func (c haproxyCLI) ask(ctx context.Context, line string) (string, error) {
	network, address := "tcp", c.socket
	if path, ok := strings.CutPrefix(c.socket, "unix:"); ok {
		network, address = "unix", path
	}
	conn, err := dialer.Dial(ctx, network, address)
	if err != nil {
		return "", err
	}
	defer func() { _ = conn.Close() }()
	if deadline, ok := ctx.Deadline(); ok {
		if err := conn.SetDeadline(deadline); err != nil {
			return "", err
		}
	}
	if _, err := io.WriteString(conn, c.prefix+line+"\n"); err != nil {
		return "", err
	}
	// The master waits for more commands until the input ends.
	if half, ok := conn.(interface{ CloseWrite() error }); ok {
		_ = half.CloseWrite() // a worker may have answered and closed already
	}
	raw, err := io.ReadAll(io.LimitReader(conn, maxHAProxy))
	return string(raw), err
}
