package main

import (
	"context"
	"net"
	"net/http"
	"sync"

	"github.com/rs/zerolog"

	"github.com/lockstep-ha/lockstep/internal/app/config"
	"github.com/lockstep-ha/lockstep/internal/app/tracing"
	"github.com/lockstep-ha/lockstep/internal/app/wiring/outputs"
	"github.com/lockstep-ha/lockstep/internal/util/httplimit"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/api"
	"github.com/lockstep-ha/lockstep/monitor/publish"
)

// web is what the daemon tells others: over HTTP, and by its hooks.
type web struct {
	hooks   *publish.Hooks
	server  *http.Server
	auth    *api.Auth
	metrics api.Option
	// closeStores ends the connections to service discovery.
	closeStores  func() error
	tracer       *tracing.Tracer
	certificates *ownCertificates
	faults       ownFaults
}

func newWeb(f *config.File, g *group, log zerolog.Logger) (*web, error) {
	counters := publish.NewCounters()
	metrics := api.NewMetrics(g.monitors, version)
	metrics.Registerer().MustRegister(counters, g.ports)
	w := &web{hooks: publish.NewHooks(log, counters), auth: api.NewAuth(tokens(f), f.HTTP.ClientCA != ""), metrics: api.WithMetrics(metrics)}
	w.hooks.RepeatWhile(g.viewOf)
	w.faults.failures = w.hooks.Failures
	w.loaded(f)
	g.tell = w.hooks.Offer
	stores, closeStores, err := outputs.Stores(f)
	if err != nil {
		return nil, err
	}
	service, err := outputs.Service(f)
	if err != nil {
		return nil, err
	}
	w.closeStores = closeStores
	if w.tracer, err = outputs.Tracer(context.Background(), f, version, log); err != nil {
		return nil, err
	}
	drive := func(ctx context.Context, m *monitor.Monitor, proxies []publish.Proxy) {
		var wg sync.WaitGroup
		for _, p := range proxies {
			wg.Go(func() { publish.Drive(ctx, m, p, log, counters) })
		}
		wg.Wait()
	}
	g.publish = func(ctx context.Context, m *monitor.Monitor) {
		w.certificates.reportTo(m)
		w.faults.reportTo(m)
		var wg sync.WaitGroup
		for _, s := range stores {
			wg.Go(func() { publish.Register(ctx, m, s, log, counters) })
		}
		if service != nil {
			wg.Go(func() { publish.Enlist(ctx, m, service, log, counters) })
		}
		wg.Go(func() { drive(ctx, m, outputs.HAProxies(f, m.Cluster())) })
		wg.Go(func() { w.tracer.Follow(ctx, m) })
		wg.Wait()
	}
	g.drive = func(ctx context.Context, m *monitor.Monitor) { drive(ctx, m, outputs.ProxySQLs(f, m.Cluster())) }
	w.server = api.NewServer(api.Handler(g.monitors, w.metrics, api.WithAuth(w.auth), api.WithLogger(log), api.WithLookup(g.named)))
	httplimit.Apply(w.server, func() int { return g.descriptors.Shares().HTTP })
	if f.HTTP.Cert != "" {
		w.server.TLSConfig, err = api.TLSConfig(api.TLSFiles{Cert: f.HTTP.Cert, Key: f.HTTP.Key, ClientCA: f.HTTP.ClientCA}, log)
	}
	w.certificates = watchCertificates(g.ctx, f, w.server.TLSConfig)
	return w, err
}

// loaded takes over the hooks of a configuration that is in effect, which ends the daemon's own faults.
func (w *web) loaded(f *config.File) {
	hooks := outputs.Hooks(f)
	w.hooks.Set(hooks)
	w.faults.loaded(hooks)
}

func (w *web) serve(l net.Listener) error {
	if w.server.TLSConfig != nil {
		return w.server.ServeTLS(l, "", "")
	}
	return w.server.Serve(l)
}

func tokens(f *config.File) []api.Token {
	var out []api.Token
	for _, t := range f.HTTP.Tokens {
		role := api.RoleRead
		if t.Role == config.RoleOperate {
			role = api.RoleOperate
		}
		out = append(out, api.Token{Name: t.Name, Role: role, Digest: t.Digest})
	}
	return out
}
