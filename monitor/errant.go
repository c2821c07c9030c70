package monitor

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/internal/task"
	"github.com/lockstep-ha/lockstep/monitor/internal/executor"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/dialect"
	"github.com/lockstep-ha/lockstep/topology/gtid"
	"github.com/lockstep-ha/lockstep/topology/mariadb"
)

// Of the search for errant transactions in binary logs.
const (
	// maxBinlog is the size above which a file is not looked through.
	maxBinlog = 16 << 20
	// maxFiles is how many files are, the newest first.
	maxFiles = 3
	// maxErrant is how many transactions are named.
	maxErrant = 5
	// errantPatience is for how long a tick waits for the search.
	errantPatience = 500 * time.Millisecond
)

// errant is what was found in the binary log of a server that is not joined.
type errant struct {
	state  string // its gtid_binlog_state at the time
	text   string
	search task.Task // nil while no search is under way
	found  *string   // what the search has found, once it has ended
}

// lookForErrant looks for replicas that have transactions of their own. As the tick
// before saw them they are held against the primary as this one sees it: what it logged
// in between is not missing there. What was found stays while the primary cannot be
// asked, which is when it keeps a replica from being promoted.
func (m *Monitor) lookForErrant(servers []topology.Server, g topology.Graph) {
	primary := snapshot.Index(servers, m.mem.chosen)
	if primary < 0 || !servers[primary].Up() {
		return
	}
	p := &servers[primary]
	delete(m.ops.own, p.Name)
	for k := range servers {
		s := &servers[k]
		i := snapshot.Index(m.ops.before, s.Name)
		if i < 0 || s.Name == p.Name || !s.Up() {
			continue
		}
		was := &m.ops.before[i]
		switch {
		case s.SameAs != "" || s.Rebuilding != "" || len(s.Replication) == 0 || was.Flavor != p.Flavor || slices.Contains(g.Follows(primary), k):
			delete(m.ops.own, s.Name)
		case !was.Up() || was.DoneAt > p.SentAt || (p.Flavor == topology.MariaDB && p.LogReplicaWrites != topology.Yes):
			// It cannot be told.
		default:
			m.ops.own[s.Name] = topology.OwnErrant(*was, *p)
		}
	}
}

// errantFaults are the replicas that have transactions of their own, but for those of
// which a refusal to join them says so.
func (m *Monitor) errantFaults() []FaultView {
	var out []FaultView
	for _, s := range m.d.servers {
		own := m.ops.own[s.Name]
		if _, refused := m.ops.refused[s.Name]; refused || own == "" {
			continue
		}
		out = append(out, FaultView{Code: "errant", Server: s.Name,
			Text: fmt.Sprintf("%s replicates though it has transactions of its own, which the primary never had, %s: it is not promoted", s.Name, own),
			Remedy: "compare its data with the primary's, save what is needed, then lockstepctl call rebuild " + s.Name + " --force; " +
				"where it was only ANALYZE, OPTIMIZE or FLUSH, docs/runbooks/errant.md has a quicker way"})
	}
	return out
}

// nameErrant adds to the refusal of a server with errant transactions what its
// binary log says of them. What cannot be found in time is there the next time.
func (m *Monitor) nameErrant(ctx context.Context, h *hands, c operation.Cluster, name string, err error) {
	var refused *operation.RefusedError
	f, able := h.Fleet.Side, h.Fleet.Side != nil
	i := c.Index(name)
	if !able || i < 0 || c.Primary < 0 || !errors.As(err, &refused) || refused.Refusals[0].Code != "errant" {
		return
	}
	s, had := c.Servers[i], c.Servers[c.Primary].BinlogState
	e := m.ops.errant[name]
	if e.state != s.BinlogState.String() {
		e = errant{state: s.BinlogState.String()}
	}
	if e.text == "" && e.search == nil {
		found := new(string)
		e.found, e.search = found, task.Go(ctx, func() { *found = searchBinlogs(ctx, f, s, had) })
	}
	if e.search != nil && e.search.WaitFor(min(errantPatience, m.timing.Interval/4)) {
		e.text, e.search = *e.found, nil
	}
	m.ops.errant[name] = e
	if e.text != "" {
		refused.Refusals[0].Text += "; " + e.text
	}
}

// searchBinlogs names the transactions in the newest binary logs of a server that
// are not in the history of another.
func searchBinlogs(ctx context.Context, f executor.SideReader, s topology.Server, had gtid.State) string {
	unread := func(why string) string { return "what they did is not shown: " + why }
	tables, err := f.Look(ctx, s.Name, dialect.Of(s).OldestBinlog())
	if err != nil || len(tables) == 0 {
		return unread(fmt.Sprintf("its binary logs cannot be listed: %v", err))
	}
	var found []mariadb.Logged
	files := &tables[0]
	for k := len(files.Rows) - 1; k >= max(len(files.Rows)-maxFiles, 0); k-- {
		row := files.Row(k)
		size, _, err := row.Uint("File_size")
		if err != nil || size > maxBinlog {
			if len(found) == 0 {
				return unread(fmt.Sprintf("its binary log %s has %d MiB", row.String("Log_name"), size>>20))
			}
			break
		}
		events, err := f.Look(ctx, s.Name, dialect.Of(s).BinlogEvents(row.String("Log_name")))
		if err != nil || len(events) == 0 {
			return unread(fmt.Sprintf("its binary log %s cannot be read: %v", row.String("Log_name"), err))
		}
		found = append(dialect.Of(s).Transactions(&events[0], had), found...)
	}
	if len(found) == 0 {
		return unread(fmt.Sprintf("they are not in its newest %d binary logs", min(maxFiles, len(files.Rows))))
	}
	shown := found[max(len(found)-maxErrant, 0):]
	parts := make([]string, len(shown))
	for i, t := range shown {
		parts[i] = fmt.Sprintf("%s %q", t.GTID, t.Summary)
		if t.More > 0 {
			parts[i] += fmt.Sprintf(" and %d more", t.More)
		}
	}
	text := fmt.Sprintf("its binary log has %d of them: %s", len(found), strings.Join(parts, ", "))
	if len(shown) < len(found) {
		text = fmt.Sprintf("its binary log has %d of them, the last are %s", len(found), strings.Join(parts, ", "))
	}
	return text
}
