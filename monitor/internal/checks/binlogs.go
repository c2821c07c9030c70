package checks

import (
	"context"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/internal/util/task"
	"github.com/lockstep-ha/lockstep/monitor/internal/env"
	"github.com/lockstep-ha/lockstep/monitor/internal/executor"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

const (
	binlogsInterval = time.Minute
	// farBehind is the backlog in transactions from which a replica may need what has been purged lately.
	farBehind = 1000
)

// Binlogs checks from where on the binary logs of MariaDB servers are complete. During a failover there is no time to ask.
type Binlogs struct {
	acks    *Acks
	queries *queries[reading]
	known   map[string]operation.History
	// files belong to one run of a server: it may have been restored since, or have applied what it did not log.
	files map[string]*binlogFiles
	// primary is the answer of OfPrimary in the tick that began at primaryAt.
	primary   operation.History
	primaryAt time.Duration
}

func newBinlogs(acks *Acks) Binlogs {
	return Binlogs{acks: acks, known: map[string]operation.History{}, files: map[string]*binlogFiles{}}
}

// reading is a history, and the run of the server that it describes.
type reading struct {
	files   *binlogFiles
	history operation.History
}

func (b *Binlogs) poll(ctx context.Context, e *env.Env, in Input) {
	if e.Policy.ReplicationUser == "" {
		return
	}
	if b.queries == nil {
		b.queries = newQueries[reading]()
	}
	for _, a := range b.queries.answers() {
		if a.value.files == b.files[a.server] {
			b.learn(a.server, a.value.history)
		} else {
			delete(b.queries.next, a.server)
		}
	}
	now := in.Now
	for s := range b.queries.due(in.Servers, now) {
		if s.Flavor == topology.MariaDB && !mayBlockBinlog(s, in.Primary) && !b.acks.blocked(s.Name) {
			files := b.filesOf(&s)
			b.queries.start(ctx, s.Name, now+binlogsInterval, func() (reading, error) {
				scan := func(sql string) ([]sqlrows.Table, error) { return in.Fleet.Scans().Look(ctx, s.Name, sql) }
				return reading{files, files.history(s, scan)}, nil
			})
		}
	}
}

// learn keeps a gap that is known when the files could not all be read this time.
func (b *Binlogs) learn(server string, h operation.History) {
	if old := b.known[server]; h.Known && (!h.Unread || !old.Known || old.Unread) {
		h.Start = old.Start
		b.known[server] = h
	}
}

// report adds nothing: the planners judge what has been purged.
func (*Binlogs) report(*env.Env, *snapshot.Snapshot, *Report) {}

// Annotate notes restarts, and sets Inherited and, on MariaDB, ForeignErrant in the caller's copy of the servers.
func (b *Binlogs) Annotate(servers []topology.Server) {
	g := topology.NewGraph(servers)
	for i := range servers {
		if s := &servers[i]; s.Up() && s.Flavor == topology.MariaDB {
			b.filesOf(s)
		}
		servers[i].Inherited = topology.Inherited(servers, g, i, b.known[servers[i].Name].Oldest)
		if servers[i].Flavor != topology.MySQL {
			servers[i].ForeignErrant = evidence.Facts{Servers: servers, Graph: g}.UnderFormerIDs(i, b.completeAfter)
		}
	}
}

func (b *Binlogs) completeAfter(server string) (oldest gtid.Position, known bool) {
	h := b.known[server]
	return h.Oldest, h.Known && !h.Unread
}

// RefreshCandidates asks the primary's replicas again if one of them is far behind, or has not been read since it
// started. It waits for the answers.
func (b *Binlogs) RefreshCandidates(ctx context.Context, x *executor.Executor) {
	s := x.Snapshot
	_, primary := s.Current()
	var replicas []*topology.Server
	due := false
	for _, i := range s.Graph.Replicas(primary, false) {
		sv, link := &s.Servers[i], topology.LinkTo(s.Servers, s.Graph, primary, i)
		if sv.Up() && sv.Flavor == topology.MariaDB && link != nil {
			due = due || link.Delay > 0 || sv.Unapplied(link) > farBehind || b.files[sv.Name].outdated(sv) || !b.known[sv.Name].Searched()
			replicas = append(replicas, sv)
		}
	}
	if !due || b.queries == nil {
		return
	}
	found := make([]operation.History, len(replicas))
	ctx, cancel := task.WithTimeout(ctx, max(s.Timing.Interval, s.Timing.Timeout)/2) // a query can wait for a large commit
	defer cancel()
	files := make([]*binlogFiles, len(replicas))
	for k, sv := range replicas {
		files[k] = b.filesOf(sv)
	}
	task.Each(ctx, len(replicas), func(k int) { found[k] = files[k].look(ctx, x, *replicas[k]) })
	for k, sv := range replicas {
		b.learn(sv.Name, found[k])
	}
}

// OfPrimary asks the primary and waits for the answer, at most once in a tick.
func (b *Binlogs) OfPrimary(ctx context.Context, x *executor.Executor, c operation.Cluster) operation.History {
	if c.Primary < 0 || !c.Servers[c.Primary].Up() || c.Servers[c.Primary].Flavor == topology.MySQL {
		return operation.History{}
	}
	if b.primaryAt == c.Now {
		return b.primary
	}
	p, limit := c.Servers[c.Primary], x.Snapshot.Timing.Timeout
	files := b.filesOf(&p)
	blocked := p.SemiSync.Waits() && len(c.Graph.Replicas(c.Primary, true)) == 0
	if blocked {
		// The query may wait for commits, which wait for the replica to be rejoined. Nothing is purged meanwhile.
		if known := b.known[p.Name]; known.Searched() || c.Now < files.retryAt {
			return known
		}
		limit = x.Snapshot.Timing.Interval / 4
	}
	ctx, cancel := task.WithTimeout(ctx, limit)
	defer cancel()
	found := files.history(p, func(sql string) ([]sqlrows.Table, error) { return x.Query(ctx, p.Name, sql, limit) })
	if found.Known {
		files.backoff = 0
	} else if blocked { // each query that hangs uses up a connection
		files.backoff = max(2*files.backoff, time.Second)
		files.retryAt = c.Now + files.backoff
	}
	b.learn(p.Name, found)
	b.primary, b.primaryAt = b.known[p.Name], c.Now
	return b.primary
}

// History asks one server and waits for the answer. A MySQL server shows what it has purged in every probe.
func (b *Binlogs) History(ctx context.Context, x *executor.Executor, s topology.Server) operation.History {
	b.learn(s.Name, b.filesOf(&s).look(ctx, x, s))
	return b.known[s.Name]
}

// filesOf returns the files of the current run of a server. What was read in an earlier run no longer counts as known.
func (b *Binlogs) filesOf(s *topology.Server) *binlogFiles {
	if f := b.files[s.Name]; f == nil || f.outdated(s) {
		b.files[s.Name] = &binlogFiles{boot: evidence.BootOf(s)}
		b.known[s.Name] = operation.History{Oldest: b.known[s.Name].Oldest, Start: s.SlavePos}
		if b.queries != nil {
			delete(b.queries.next, s.Name)
		}
	}
	return b.files[s.Name]
}
