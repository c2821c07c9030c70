package routing

import (
	"context"
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/commits"
	"github.com/lockstep-ha/lockstep/internal/base/replica"
	"github.com/lockstep-ha/lockstep/monitor/internal/view"
	"github.com/lockstep-ha/lockstep/monitor/internal/viewloop"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// View is what a router knows of a cluster at an instant. Instants are durations
// on the clock that Now reads.
type View struct {
	// Primary is the name of the server to write to, "" for none.
	Primary string
	// Reason says why this is the primary, or why there is none.
	Reason string
	// Until is the instant until which the primary may be believed.
	Until time.Duration
	// Drain is nil unless a switchover is announced. During its Hold, new writes wait and transactions continue.
	Drain *view.DrainView
	// Backlog says whether to slow writes, and by how much. The zero value slows nothing.
	Backlog view.BacklogView
	// Servers are all servers of the cluster, in any order.
	Servers []Server

	// readLeaseEnd is from when on statements for the primary wait, because it may have been replaced; zero for Until.
	readLeaseEnd time.Duration
	// replication is about the primary. Commits are checked only if it is lossless, and so never with a program's own Source.
	replication commits.Replication
}

// readLeaseHolds reports whether no successor can have confirmed a write. An end of zero is that of the view.
func readLeaseHolds(end, now time.Duration) bool { return end == 0 || now < end }

// Server is one server of a View.
type Server struct {
	Name string
	// Address is host:port, or "unix:" and a path.
	Address string
	Site    string
	// Readable is true for a replica that answers, replicates, and is known to be
	// neither in maintenance nor drained.
	Readable bool
	// Fresh is the instant before which everything that the primary committed is
	// known to be on this replica; FreshKnown is false where nothing is known.
	Fresh      time.Duration
	FreshKnown bool
	// Position is what a MariaDB server has applied, and ServerID its server_id.
	Position gtid.Position
	ServerID uint32
	Flavor   topology.Flavor

	// silent is set if the server is known not to answer.
	silent bool
	// offline is set if the server lets no application in.
	offline bool
	// marks are those that keep readers away. unseen is the advice for a replica that is not Readable only because they cannot be seen.
	marks  replica.Problems
	unseen string
}

// Source tells a router what is true of its cluster.
type Source interface {
	// Watch calls publish with the view, and again whenever it has changed or may be
	// believed for longer, until ctx ends. Calls are made one at a time. A source
	// that learns nothing more just stops calling: views expire.
	Watch(ctx context.Context, publish func(View))
}

// Hurrier is a Source that can look again at once, which a router asks for when a
// server says that it is not the primary.
type Hurrier interface {
	// Hurry never blocks.
	Hurry()
}

// lookGap is the least time from one look to the next that somebody asks for.
const lookGap = 50 * time.Millisecond

// each looks whenever that is due, and soon after somebody has asked for it, until ctx ends.
// look says when it is due again. Many who ask at once, as when writes fail, cost one look.
func each(ctx context.Context, asked *broadcast, look func() time.Duration) {
	timer := time.NewTimer(0)
	defer timer.Stop()
	hurry := asked.wait()
	last, due := Now()-lookGap, Now()
	for {
		select {
		case <-ctx.Done():
			return
		case <-timer.C:
		case <-hurry:
			if soon := last + lookGap; soon > Now() {
				hurry, due = asked.wait(), min(due, soon)
				timer.Reset(due - Now())
				continue
			}
		}
		hurry, last = asked.wait(), Now()
		wait := look()
		due = Now() + wait
		timer.Reset(wait)
	}
}

// monitorSource is a monitor in this process.
type monitorSource struct{ m viewloop.Source }

// FromMonitor takes the view from a *monitor.Monitor in this process, which the caller runs.
func FromMonitor(m interface {
	View() view.View
	Watch(ctx context.Context, fn func(view.View))
}) Source {
	return monitorSource{m}
}

// Watch implements Source.
func (s monitorSource) Watch(ctx context.Context, publish func(View)) {
	var memory freshness
	s.m.Watch(ctx, func(view.View) {
		// The monitor's view was made a moment ago; the one taken here says for how
		// long from now it holds.
		at := Now()
		if v := s.m.View(); !memory.blank(v) {
			publish(memory.convert(v, at))
		}
	})
}

// freshness remembers when the primary was asked last, while there is none.
type freshness struct {
	primarySeen time.Duration
	seen        bool
	servers     []Server
	// replication is what was last known about the primary with that name.
	replication map[string]*commits.Replication
}

// blank reports whether a view says nothing and neither did any before.
func (f *freshness) blank(v view.View) bool { return v.Tick == 0 && len(f.servers) == 0 }

// convert makes a View of a monitor's. at is an instant before it was taken.
func (f *freshness) convert(v view.View, at time.Duration) View {
	out := View{Reason: v.Reason, Drain: v.Drain, Backlog: v.Backlog, Servers: make([]Server, 0, len(v.Servers))}
	if v.Tick == 0 && len(f.servers) > 0 {
		// It has not looked yet, or is stopping: that says nothing about replicas.
		out.Servers = slices.Clone(f.servers)
		return out
	}
	if v.Primary != nil {
		out.Primary, out.Until = v.Primary.Name, at+time.Duration(v.ValidForMS)*time.Millisecond
		if v.ReadLeaseMS != nil {
			out.readLeaseEnd = max(at+v.Service().PassFor, 1)
		}
		for _, s := range v.Servers {
			if s.Name == v.Primary.Name && s.ProbeAgeMS >= 0 {
				f.primarySeen, f.seen = at-millis(s.ProbeAgeMS), true
			}
			if s.Name == v.Primary.Name {
				r := v.ReplicationOf(s, instant(at), f.replication[s.Name])
				out.replication, f.replication = *r, map[string]*commits.Replication{s.Name: r}
			}
		}
	}
	interval := millis(v.Monitor.Timing.IntervalMS)
	for _, s := range v.Servers {
		r := Server{Name: s.Name, Address: s.Address, Site: s.Site, ServerID: uint32(s.ServerID), Flavor: flavorOf(s.Flavor)}
		problems := replica.FromLabels(s.State).ForReaders(s.LastResort)
		r.Readable, r.offline = s.Evidence == topology.Answered.String() && readable(problems), problems.Has(replica.Offline)
		r.heed(problems, view.FactsOfServer(&s).Marks)
		r.silent = s.Evidence != topology.Answered.String() || millis(s.ProbeAgeMS) > 2*interval
		// A position that cannot be read says nothing; the monitor has parsed it before.
		r.Position, _ = gtid.ParsePosition(s.CurrentPos)
		if s.LagMS != nil && !s.LagAtLeast && s.ProbeAgeMS >= 0 && f.seen {
			r.Fresh, r.FreshKnown = freshAt(f.primarySeen, at-millis(s.ProbeAgeMS), millis(*s.LagMS), interval), true
		}
		out.Servers = append(out.Servers, r)
	}
	f.servers = slices.Clone(out.Servers)
	return out
}

// readable reports whether a server with these problems may serve reads. Each read's level decides about lag and age.
func readable(p replica.Problems) bool { return p.HealthyExcept(replica.Lagging) }

// freshAt is the instant before which a replica is known to have everything. A
// replica without lag had all that the primary had when both were asked; one with
// lag lacks a position that was first seen that long ago, and was written at most
// an interval before.
func freshAt(primarySeen, replicaSeen, lag, interval time.Duration) time.Duration {
	at := min(primarySeen, replicaSeen) - lag
	if lag > 0 {
		at -= interval
	}
	return at
}

func flavorOf(s string) topology.Flavor {
	for _, f := range []topology.Flavor{topology.MariaDB, topology.MySQL} {
		if s == f.String() {
			return f
		}
	}
	return topology.FlavorUnknown
}

// instant converts a reading of Now.
func instant(at time.Duration) time.Time { return time.Now().Add(at - Now()) }

func millis(n int64) time.Duration { return time.Duration(n) * time.Millisecond }
