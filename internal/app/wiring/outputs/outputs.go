// Package outputs builds the hooks, discovery stores, proxies and tracer of a configuration. It is
// separate from package wiring so that programs that only monitor do not link their clients.
package outputs

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"strings"

	"github.com/rs/zerolog"

	"github.com/lockstep-ha/lockstep/internal/app/config"
	"github.com/lockstep-ha/lockstep/internal/app/tracing"
	"github.com/lockstep-ha/lockstep/internal/app/wiring"
	"github.com/lockstep-ha/lockstep/internal/util/redact"
	"github.com/lockstep-ha/lockstep/monitor/publish"
)

// Stores opens the stores of service discovery; closeAll ends their connections.
func Stores(f *config.File) (stores []publish.Store, closeAll func() error, err error) {
	var closers []func() error
	closeAll = func() error {
		var problems []error
		for _, c := range closers {
			problems = append(problems, c())
		}
		return errors.Join(problems...)
	}
	if f.Consul.Address != "" {
		s, err := publish.NewConsul(consul(f.Consul))
		if err != nil {
			return nil, closeAll, err
		}
		stores = append(stores, s)
	}
	if len(f.Etcd.Endpoints) > 0 {
		s, closeStore, err := etcd(f.Etcd)
		if err != nil {
			return nil, closeAll, err
		}
		stores, closers = append(stores, s), append(closers, closeStore)
	}
	if len(f.ZooKeeper.Servers) > 0 {
		z := f.ZooKeeper
		s, closeStore := publish.NewZooKeeper(publish.ZooKeeperConfig{Servers: z.Servers, User: z.User, Password: z.Password.Reveal(),
			Prefix: z.Prefix, TTL: z.TTL, OrchestratorPrefix: z.OrchestratorPrefix})
		stores, closers = append(stores, s), append(closers, closeStore)
	}
	return stores, closeAll, nil
}

func consul(c config.Consul) publish.ConsulConfig {
	return publish.ConsulConfig{Address: c.Address, Token: c.Token.Reveal(), CA: c.CA, Prefix: c.Prefix, TTL: c.TTL,
		OrchestratorPrefix: c.OrchestratorPrefix}
}

// Service is where clusters are registered in Consul, nil for nowhere.
func Service(f *config.File) (*publish.ConsulService, error) {
	if f.Consul.Address == "" || f.Consul.Service == "" {
		return nil, nil //nolint:nilnil // no service is what the configuration asks for
	}
	return publish.NewConsulService(consul(f.Consul), f.Consul.ServiceOf)
}

func etcd(c config.Etcd) (publish.Store, func() error, error) {
	var t *tls.Config
	if c.CA != "" || c.Cert != "" || strings.HasPrefix(c.Endpoints[0], "https:") {
		var err error
		t, err = wiring.TLS(config.TLS{Mode: config.TLSVerifyIdentity, CA: c.CA, Cert: c.Cert, Key: c.Key})
		if err != nil {
			return nil, nil, fmt.Errorf("etcd: %w", err)
		}
	}
	s, closeStore := publish.NewEtcd(publish.EtcdConfig{Endpoints: c.Endpoints, User: c.User, Password: c.Password.Reveal(), TLS: t, Prefix: c.Prefix, TTL: c.TTL})
	return s, closeStore, nil
}

// HAProxies are the servers of HAProxy that follow a cluster.
func HAProxies(f *config.File, cluster string) []publish.Proxy {
	var out []publish.Proxy
	for _, h := range f.HAProxy {
		if h.Cluster == cluster {
			out = append(out, &publish.HAProxy{Socket: h.Socket, Server: h.Server, MasterSocket: h.MasterSocket})
		}
	}
	return out
}

// ProxySQLs are the hostgroups of ProxySQL that follow a cluster.
func ProxySQLs(f *config.File, cluster string) []publish.Proxy {
	var out []publish.Proxy
	for _, p := range f.ProxySQL {
		if p.Cluster == cluster {
			out = append(out, publish.ProxySQL{Address: p.Address, User: p.User, Password: p.Password.Reveal(), Writer: p.Writer, Reader: p.Reader})
		}
	}
	return out
}

// Tracer sends traces of operations; nil for none.
func Tracer(ctx context.Context, f *config.File, version string, log zerolog.Logger) (*tracing.Tracer, error) {
	t := f.Tracing
	if t.Endpoint == "" {
		return nil, nil //nolint:nilnil // no traces is what the configuration asks for
	}
	redact.Register(t.Authorization.Reveal())
	c := tracing.Config{Endpoint: t.Endpoint, Authorization: t.Authorization.Reveal(), Version: version}
	if t.CA != "" {
		var err error
		if c.TLS, err = wiring.TLS(config.TLS{Mode: config.TLSVerifyIdentity, CA: t.CA}); err != nil {
			return nil, fmt.Errorf("tracing: %w", err)
		}
	}
	return tracing.New(ctx, c, log)
}

// Hooks makes the hooks of a daemon.
func Hooks(f *config.File) []publish.Hook {
	var out []publish.Hook
	for _, h := range f.Hooks {
		p := publish.Hook{Name: h.Name, URL: h.URL.Reveal(), Secret: h.Secret.Reveal(), Events: h.Events, Clusters: h.Clusters,
			OnlyPrimaryMonitor: h.OnlyPrimaryMonitor, Timeout: h.Timeout, Retries: h.Retries}
		for _, word := range h.Command {
			p.Command = append(p.Command, word.Reveal())
		}
		out = append(out, p)
	}
	return out
}
