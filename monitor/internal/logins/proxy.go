package logins

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/internal/backend"
	"github.com/lockstep-ha/lockstep/monitor/internal/background"
	"github.com/lockstep-ha/lockstep/monitor/internal/env"
	"github.com/lockstep-ha/lockstep/topology"
)

// proxyRetry is how soon a login with the PROXY header is repeated after a failure.
const proxyRetry = 10 * time.Second

// proxyLogins checks that each server accepts the PROXY header which the ports send. Otherwise that would show
// only after its promotion, when no client can log in.
type proxyLogins struct {
	queries  *background.Queries[struct{}]
	refusing map[string]bool
}

func (p *proxyLogins) poll(ctx context.Context, e *env.Env, in Input) {
	if !e.ProxyProtocol {
		*p = proxyLogins{}
		return
	}
	if p.queries == nil {
		*p = proxyLogins{background.NewQueries[struct{}](), map[string]bool{}}
	}
	for _, a := range p.queries.Answers() {
		if refused := errors.Is(a.Err, backend.ErrProxyHeaderRefused); refused || a.Err == nil {
			p.refusing[a.Server] = refused
		}
		if a.Err != nil {
			p.queries.Next[a.Server] = in.Now + proxyRetry
		}
	}
	for s := range p.queries.Due(in.Servers, in.Now) {
		if p.queries.Rests(in.AllClear, in.Now, s.Name, loginInterval) {
			continue
		}
		p.queries.Start(ctx, s.Name, in.Now+loginInterval, func() (struct{}, error) {
			return struct{}{}, in.Fleet.LogInThroughProxy(ctx, s.Name)
		})
	}
}

// annotate puts the fault on the server, where readiness finds it.
func (p *proxyLogins) annotate(sv *topology.Server) {
	if !p.refusing[sv.Name] || !sv.Up() {
		return
	}
	remedy := "add the address of every lockstepd to proxy_protocol_networks on " + sv.Name + ", with SET GLOBAL and in its my.cnf"
	if sv.Flavor == topology.MySQL {
		remedy = "remove proxy_protocol from the configuration: MySQL does not support it"
	}
	sv.Faults = append(slices.Clip(sv.Faults), topology.Fault{Code: "proxy_protocol", Remedy: remedy,
		Text: sv.Name + " refuses the PROXY header from this host (proxy_protocol_networks), so no client of the ports can log in there"})
}
