package monitor

import (
	"context"
	"time"

	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/internal/task"
	"github.com/lockstep-ha/lockstep/monitor/internal/executor"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/dialect"
	"github.com/lockstep-ha/lockstep/topology/gtid"
	"github.com/lockstep-ha/lockstep/topology/mariadb"
)

// historyInterval is how often a server is asked for the start of its binary logs.
const historyInterval = time.Minute

// histories is how far back the binary logs of MariaDB servers go: once one of them is made the
// primary there is no time to ask.
type histories struct {
	*inquiries[operation.History]
	known map[string]operation.History // by server
}

// askForHistories takes in what servers have answered, and asks again now and then.
func (m *Monitor) askForHistories(ctx context.Context, fleet *executor.Fleet, servers []topology.Server) {
	f, able := fleet.Side, fleet.Side != nil
	q := &m.histories
	if !able || m.env.Policy.ReplicationUser == "" {
		*q = histories{}
		return
	}
	if q.inquiries == nil {
		*q = histories{newInquiries[operation.History](), map[string]operation.History{}}
	}
	for _, a := range q.answers() {
		q.known[a.server] = a.value
	}
	now := m.clock.Now()
	for _, s := range servers {
		if s.Flavor == topology.MariaDB && !s.NoSpace && !m.acks.missing(s.Name) && q.due(s, now) {
			q.ask(ctx, s.Name, now+historyInterval, func() (operation.History, error) {
				return historyOf(s, func(sql string) ([]sqlrows.Table, error) { return f.Look(ctx, s.Name, sql) }), nil
			})
		}
	}
}

// farBehind is how many transactions a replica may have yet to apply without a new look at what others have
// purged.
const farBehind = 1000

// lookForPurges asks the servers that could be promoted how far back their binary logs go, where a replica has
// yet to apply what one of them may have purged since it was asked last.
func (m *Monitor) lookForPurges(ctx context.Context, h *hands) {
	s, primary := h.s, snapshot.Index(h.s.Servers, m.mem.chosen)
	var replicas []int
	behind := false
	for _, i := range s.Graph.Replicas(primary, false) {
		if sv, link := &s.Servers[i], topology.LinkTo(s.Servers, s.Graph, primary, i); sv.Up() && sv.Flavor == topology.MariaDB && link != nil {
			behind = behind || link.Delay > 0 || sv.Unapplied(link) > farBehind
			replicas = append(replicas, i)
		}
	}
	f, able := h.Fleet.Side, h.Fleet.Side != nil
	if !behind || !able || m.histories.inquiries == nil {
		return
	}
	found := make([]operation.History, len(replicas))
	task.Each(ctx, len(replicas), func(k int) {
		i := replicas[k]
		found[k] = historyOf(s.Servers[i], func(sql string) ([]sqlrows.Table, error) {
			// It waits for a large commit: not on the connection that holds the lock.
			ctx, cancel := task.WithTimeout(ctx, m.timing.Interval/4)
			defer cancel()
			return f.Look(ctx, s.Servers[i].Name, sql)
		})
	})
	for k, i := range replicas {
		if found[k].Known {
			m.histories.known[s.Servers[i].Name] = found[k]
		}
	}
}

// historyOf asks a MariaDB server for the start of its oldest binary log.
func historyOf(s topology.Server, ask func(sql string) ([]sqlrows.Table, error)) operation.History {
	first := func(sql string) (*sqlrows.Table, bool) {
		tables, err := ask(sql)
		if err != nil || len(tables) == 0 || len(tables[0].Rows) == 0 {
			return nil, false
		}
		return &tables[0], true
	}
	d := dialect.Of(s)
	logs, ok := first(d.OldestBinlog())
	if !ok {
		return operation.History{}
	}
	file := logs.Row(0).String("Log_name")
	start, ok := first(d.BinlogStart(file))
	if !ok {
		return operation.History{}
	}
	pos, err := gtid.ParsePosition(start.Row(0).String("pos"))
	if err != nil {
		return operation.History{}
	}
	// The first binary log of a server that was seeded by hand begins with nothing, and its first
	// transaction is not the first of all.
	if events, ok := first(mariadb.FirstBinlogEvents(file)); ok {
		pos = mariadb.Before(pos, events)
	}
	return operation.History{Oldest: pos, Known: true}
}
