package publish

import (
	"context"
	"maps"
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"

	"github.com/lockstep-ha/lockstep/internal/util/redact"
	"github.com/lockstep-ha/lockstep/monitor/internal/view"
	"github.com/lockstep-ha/lockstep/monitor/internal/viewloop"
)

// Proxy is a program between clients and servers that is kept leading to the primary
// of a cluster.
type Proxy interface {
	// Name is that of the program, in lower case.
	Name() string
	// Place is where it is driven, and what is driven there.
	Place() (address, what string)
	// Lead makes it lead to an address, "" for nowhere, and says whether it led
	// elsewhere before.
	Lead(ctx context.Context, address string) (changed bool, err error)
}

// readProxy is a Proxy that can route reads too.
type readProxy interface {
	// readers is where reads should go; nil if it is not configured to route them.
	readers(v view.View) hostgroup
	// route is Lead with the result of readers.
	route(ctx context.Context, primary string, readers hostgroup) (changed bool, err error)
}

const (
	proxyTime = time.Second
	// proxyRecheck is how often the state of a proxy is read though nothing has
	// changed: a reload or a restart loses what was set.
	proxyRecheck = 2 * time.Second
)

// Drive makes a proxy lead to the primary of a cluster until ctx ends: while no
// primary is offered, and at the end, it leads nowhere. Every monitor drives the
// proxies of its own site. HAProxy and ProxySQL are drained before a switchover. The defaults with which ProxySQL repeats
// or kills writes are corrected.
//
// ProxySQL is also drained at the end, for up to 3 s, but only while the monitor still offers the primary. So end ctx,
// and let Drive return, before you stop the monitor.
func Drive(ctx context.Context, src Source, p Proxy, log zerolog.Logger, counters *Counters) {
	address, what := p.Place()
	d := driver{p: p, log: log.With().Str("store", p.Name()).Str("socket", address).Str("server", what).Logger(), counters: counters}
	if m, ok := src.(attacher); ok {
		defer m.Attach(d.traffic)()
	}
	unended := context.WithoutCancel(ctx)
	d.release(unended, src) // a daemon that was killed has left its servers online
	viewloop.Run(ctx, src, func(v view.View) {
		if ctx.Err() == nil {
			d.look(unended, v)
		}
	})
	d.release(unended, src)
	// Nobody will say when the primary changes, and a session that a drain has left would stay with a deposed one.
	last := src.View()
	last.Primary, last.Servers = nil, nil
	d.look(unended, last)
}

func primaryAddress(v view.View) string {
	if v.Primary == nil {
		return ""
	}
	return v.Primary.Address
}

type driver struct {
	p        Proxy
	log      zerolog.Logger
	counters *Counters

	at      time.Time
	wanted  string
	readers hostgroup
	failing string
	// drainBegan is zero unless a switchover holds the primary. drained is that server once it need not wait for the proxy.
	drainBegan time.Time
	drained    atomic.Pointer[string]
	departures departures
	audit      audit
}

func (d *driver) traffic() view.Traffic {
	_, drains := d.p.(drainer)
	t := view.Traffic{Unused: !drains}
	if server := d.drained.Load(); server != nil {
		t.Drained = *server
	}
	if fault := d.audit.fault.Load(); fault != nil {
		t.Faults = []view.FaultView{*fault}
	}
	return t
}

func (d *driver) look(ctx context.Context, v view.View) {
	if d.drain(ctx, v) {
		return
	}
	want := primaryAddress(v)
	var readers hostgroup
	r, routesReads := d.p.(readProxy)
	if routesReads {
		readers = d.departures.soften(r.readers(v), d.readers, v, time.Now())
	}
	unchanged := d.wanted == want && maps.Equal(d.readers, readers)
	if d.failing == "" && unchanged && !d.at.IsZero() && time.Since(d.at) < proxyRecheck {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, proxyTime)
	defer cancel()
	d.at, d.wanted, d.readers = time.Now(), want, readers
	var changed bool
	var err error
	if readers != nil {
		changed, err = r.route(ctx, want, readers)
	} else {
		changed, err = d.p.Lead(ctx, want)
	}
	if err = redact.Error(err); err != nil {
		d.counters.stores.WithLabelValues(d.p.Name(), v.Cluster, "failed").Inc()
		if d.failing != lasting(err) {
			d.log.Error().Str("event", d.p.Name()+"_failed").Str("cluster", v.Cluster).AnErr("error", err).Msg("cannot update the proxy; retrying")
		}
		d.failing = lasting(err)
		return
	}
	d.failing = ""
	if changed {
		d.counters.stores.WithLabelValues(d.p.Name(), v.Cluster, "written").Inc()
		d.log.Info().Str("event", d.p.Name()+"_set").Str("cluster", v.Cluster).Str("primary", want).
			Msg("the routing of the proxy was updated")
		d.audit.at = time.Time{} // the proxy may have restarted, and lost its settings too
	}
	d.checkSettings(ctx, v)
}
