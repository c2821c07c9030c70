package monitor

import (
	"cmp"
	"context"
	"log/slog"
	"net"

	"github.com/rs/zerolog"

	"github.com/lockstep-ha/lockstep/internal/base/members"
	"github.com/lockstep-ha/lockstep/internal/seam"
	"github.com/lockstep-ha/lockstep/internal/util/logsink"
)

// Option changes how a Monitor is made.
type Option func(*Monitor)

// WithLogger sets the logger; without it or WithSlog nothing is logged. The logger's hooks and writer run on a
// goroutine of their own, and cannot stop the monitor by blocking or panicking. While they block, 4096 lines are
// kept; the event log_lost counts the rest.
func WithLogger(l zerolog.Logger) Option {
	return func(m *Monitor) { m.options.Log = new(logsink.Guard(l)) }
}

// WithSlog is WithLogger for a logger of log/slog. In a program that calls zerolog.SetGlobalLevel, that level
// applies too.
func WithSlog(l *slog.Logger) Option {
	return func(m *Monitor) { m.options.Log = new(logsink.Slog(l)) }
}

// WithDialer makes the monitor open all its connections to the servers with dial. dial gets "tcp" and the unresolved
// address of a server, or "unix" and a path. It is called concurrently, and must return when ctx ends. Its connections
// must support deadlines and outlive ctx, and one address must lead to one server. If a connection is no
// *net.TCPConn, the monitor notices its end only at the next probe.
//
// Prefer a direct path: the timing of the locks assumes that nothing delivers data after the monitor has closed a
// connection, and a tunnel may. So may a wrapper of a *net.TCPConn, unless it has the method SetLinger or NetConn.
//
// Only a refusal by the configured IP address proves that a server is dead. Behind a tunnel or a host name, a crashed
// primary is therefore replaced only as fast as a silent primary.
//
// Other programs cannot use dial: neither the commands of the Policy, nor the servers, which replicate and clone from
// each other at PrivateAddress or Address. ReadHistory takes no options, and connects directly.
func WithDialer(dial func(ctx context.Context, network, address string) (net.Conn, error)) Option {
	return func(m *Monitor) { m.options.Dial = dial }
}

// RoutingOnly limits a passive monitor to what a router needs, on one connection to each server. Its view lacks the
// history and the findings of the background checks, and never says that a failover is ready. The option has no effect
// with Policy.MaxCatchUp, which needs those findings.
func RoutingOnly() Option { return func(m *Monitor) { m.options.RoutingOnly = true } }

// InPlaceOf starts a monitor from the stored server list that a running one has learned. Its own
// configuration may name no server that is still a member.
func InPlaceOf(running *Monitor) Option {
	return func(m *Monitor) { m.options.InPlaceOf = running.watcher }
}

func init() {
	seam.Replace = func(monitor any, with seam.StandIns) {
		if m, ok := monitor.(*Monitor); ok {
			had := &m.options.StandIns
			had.Fleet, had.Clock, had.Rand = cmp.Or(with.Fleet, had.Fleet), cmp.Or(with.Clock, had.Clock), cmp.Or(with.Rand, had.Rand)
		}
	}
	seam.Foresee = func(monitor any, take func(members.Forecast)) {
		if m, ok := monitor.(*Monitor); ok {
			m.takeForecast = take
		}
	}
}
