package seam

import (
	"context"
	"time"

	"github.com/lockstep-ha/lockstep/internal/backend"
	"github.com/lockstep-ha/lockstep/internal/base/report"
	"github.com/lockstep-ha/lockstep/internal/presence"
	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/locks"
	"github.com/lockstep-ha/lockstep/topology"
)

// Fleet is all that a monitor asks of the servers. backend.Fleet and the simulation implement it. Concurrency is behind it;
// the monitor's loop is sequential and blocking.
type Fleet interface {
	// Observe probes all servers and returns what is known of each, in canonical order. It never fails as a whole, and never
	// waits for a server that hangs.
	Observe(ctx context.Context) ([]topology.Server, []locks.Row)
	// Rows returns the newest state of the locks without looking again.
	Rows() []locks.Row
	// Do carries out actions, in parallel over servers.
	Do(ctx context.Context, actions []backend.Action) []backend.Outcome
	// Close releases all locks and ends all connections.
	Close(ctx context.Context) error

	// Look queries on a side connection, so that a query that hangs costs no lock.
	Look(ctx context.Context, server, sql string) ([]sqlrows.Table, error)
	// Lengthy runs statements that can take hours. They start only if session still holds the server lock.
	Lengthy(ctx context.Context, server, sql string, session uint64) error
	// ProbeWrite writes on a side connection. It returns at once and calls done with the outcome.
	ProbeWrite(ctx context.Context, server, sql, binlog string, done func(error))
	// LogInAsReplica logs in with the replicas' account and client certificate.
	LogInAsReplica(ctx context.Context, server, user, password string, overTLS bool, options map[string]topology.ReplicationTLS) error
	// LogInThroughProxy logs in as a client of the ports does with proxy_protocol.
	LogInThroughProxy(ctx context.Context, server string) error
	// LoginAges tells when a server's IO thread started, and when the passwords of some users were changed there.
	LoginAges(ctx context.Context, server string, flavor topology.Flavor, users []string) (backend.LoginAges, error)
	// InspectLocks finds out who uses the locks of a server, and ends the sessions that are certainly no monitors.
	InspectLocks(ctx context.Context, server string, e backend.Eviction) ([]backend.Evicted, error)

	// Announce and Rosters let monitors find one another.
	Announce(presence.Announcement)
	Rosters() []presence.Roster
	// Report tells other monitors about this monitor's clients on each server.
	Report([]presence.Status)
	// SetAllClear tells other monitors on which servers their costly checks may rest.
	SetAllClear(servers []string)
	// Pledge has the probes that are sent before an instant hold the pledge, and all later ones release it.
	Pledge(until time.Duration)
	// SetReport and ReportSignals pass the primary monitor's report to the other monitors.
	SetReport(report.Exchange)
	ReportSignals() map[string]report.Signal

	// Pulse pings one server between ticks, and starts a tick when an answer is late.
	Pulse(server string, period time.Duration)
	// Fence sets servers read-only in the first round trip of their next connection.
	Fence(names []string, until time.Duration)
	// Resize changes the servers. Those that stay keep their connections and locks.
	Resize(servers []backend.Server, names locks.Names)
	// Trust changes the accounts whose locks count.
	Trust(users []string)
	// SetPassword changes the monitor's password for the next logins.
	SetPassword(server, password string)
}

var _ Fleet = (*backend.Fleet)(nil)
