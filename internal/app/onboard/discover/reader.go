package discover

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/internal/app/config"
	"github.com/lockstep-ha/lockstep/internal/app/onboard/draft"
	"github.com/lockstep-ha/lockstep/internal/app/onboard/inspect"
	"github.com/lockstep-ha/lockstep/internal/app/wiring"
	"github.com/lockstep-ha/lockstep/topology"
)

// Login returns how a monitor with these options would connect to an address. It goes through the
// configuration loader, so whatever it accepts also loads from the printed file.
func (o Options) Login(address string) (inspect.Login, error) {
	cluster, err := o.clusterAt(address)
	if err != nil {
		return inspect.Login{}, err
	}
	return loginOf(cluster)
}

// clusterAt loads a configuration with one server.
func (o Options) clusterAt(address string) (config.Cluster, error) {
	if strings.HasPrefix(address, "unix:") {
		o.TLS = config.TLS{Mode: config.TLSDisabled} // a socket has no host name to verify
	}
	text := draft.File{Tables: []draft.Table{o.access(), serverTable(o.Name, "s", address)}}.String()
	f, err := config.Parse("init", []byte(text), o.Monitor.env)
	if problems, ok := errors.AsType[config.Problems](err); ok {
		p := problems[0]
		what := "cluster " + o.Name
		if p.Value != "" {
			what = p.Key[strings.LastIndexByte(p.Key, '.')+1:] + " " + p.Value
		}
		err = errors.New(strings.TrimSuffix(fmt.Sprintf("%s: %s; %s", what, p.Text, p.Remedy), "; "))
	}
	if err != nil {
		return config.Cluster{}, err
	}
	return f.Clusters[0], nil
}

func loginOf(cluster config.Cluster) (inspect.Login, error) {
	cfg, err := wiring.Config(cluster, "")
	if err != nil {
		return inspect.Login{}, err
	}
	return inspect.LoginOf(cfg.Servers[0]), nil
}

// Reader reads real servers with the monitor's account, and waits at most timeout for each.
func (o Options) Reader(timeout time.Duration) Reader {
	return func(ctx context.Context, address string) (inspect.Server, error) {
		cluster, err := o.clusterAt(address)
		if err != nil {
			return inspect.Server{}, err
		}
		login, loginErr := loginOf(cluster)
		list, listErr := cluster.ListTable()
		if err := errors.Join(loginErr, listErr); err != nil {
			return inspect.Server{}, err
		}
		ctx, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		conn, err := inspect.Open(ctx, login)
		if err != nil {
			return inspect.Server{}, err
		}
		defer conn.Close()
		s, err := conn.Read(ctx, topology.Settings{Address: login.Address})
		if err == nil {
			s.Records, err = conn.Records(ctx, list)
		}
		if err == nil && strings.HasPrefix(s.Address, "unix:") {
			s.Address, err = tcpAddress(s.Variables)
		}
		return s, err
	}
}

// tcpAddress is where a server on this host listens. Replicas cannot use its socket.
func tcpAddress(variables map[string]string) (string, error) {
	if variables["skip_networking"] == "ON" {
		return "", errors.New("it has skip_networking, so no replica can connect")
	}
	host, _, _ := strings.Cut(variables["bind_address"], ",")
	if host == "" || host == "*" || net.ParseIP(host).IsUnspecified() {
		host = "127.0.0.1"
	}
	return net.JoinHostPort(host, variables["port"]), nil
}
