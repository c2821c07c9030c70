package monitor

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/internal/task"
	"github.com/lockstep-ha/lockstep/locks"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/dialect"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// rowRebuild is the name of the row of a rebuild, followed by the server's name. While
// it says that a rebuild has not ended every monitor leaves the server out.
const rowRebuild = "rebuild "

// factsPatience is for how long a command waits for what servers are asked on
// connections of their own.
const factsPatience = 2 * time.Second

// rebuildRow is how far the rebuild of a server is.
type rebuildRow struct {
	Donor     string           `json:"donor"`
	Method    operation.Method `json:"method"`
	Phase     operation.Phase  `json:"phase"`
	Position  string           `json:"position,omitempty"`
	Operation string           `json:"operation"`
	Delay     uint64           `json:"delay,omitempty"`
}

func (r rebuildRow) over() bool { return r.Phase == operation.Over }

// text says why a server is left out.
func (r rebuildRow) text() string {
	switch r.Phase {
	case operation.Copying:
		return "it is about to be rebuilt from " + r.Donor
	case operation.Replacing:
		return "its data is being replaced by that of " + r.Donor
	case operation.Copied:
		return "it has the data of " + r.Donor + ", and does not replicate yet"
	case operation.Over:
	}
	return ""
}

// begun is what a rebuild that was not ended left behind.
func (r rebuildRow) begun() operation.Begun {
	b := operation.Begun{Donor: r.Donor, Phase: r.Phase, Delay: r.Delay}
	var err error
	if strings.Contains(r.Position, ":") {
		var set gtid.Set
		set, err = gtid.ParseSet(r.Position)
		b.Position = gtid.PositionOfSet(set)
	} else {
		b.Position, err = gtid.ParsePosition(r.Position)
	}
	if err != nil && b.Phase == operation.Copied {
		b.Phase = operation.Replacing // what cannot be read is copied anew
	}
	return b
}

var _ operation.Copier = (*hands)(nil)

// Begin implements operation.Copier.
func (h *hands) Begin(o operation.CopyOrder) (operation.Copy, error) {
	donor, target := indexOf(h.s.servers, o.Donor), indexOf(h.s.servers, o.Target)
	if donor < 0 || target < 0 {
		return nil, fmt.Errorf("%s or %s is not in the configuration any more", o.Donor, o.Target)
	}
	switch o.Method {
	case operation.ByFunction:
		begun, err := h.m.rebuilder(o, h.s.servers[donor], h.s.servers[target], h.m.clock.Wake)
		if begun == nil && err == nil {
			err = errors.New("the Rebuilder of this program has begun nothing and given no error")
		}
		return begun, err
	case operation.ByClone:
		return beginClone(h, o, h.s.servers[donor], h.s.servers[target])
	case operation.ByCommand:
	}
	return beginCommand(h.m, o, h.s.servers[donor], h.s.servers[target])
}

// A Rebuilder replaces the data of a server by that of another. It begins to copy and
// returns at once; wake has the monitor look at once at what it has begun. While it copies
// the primary can move, and the donor or the target can end. What an attempt of another
// monitor, or an older one, still does must not spoil it: o.Operation tells them apart.
type Rebuilder func(o operation.CopyOrder, donor, target topology.Server, wake func()) (Rebuilding, error)

// Rebuilding is a copy that a Rebuilder has begun. It deletes nothing of the target
// before it was allowed to: Progress says Asks until then. When it has Ended without Err the
// target runs with the donor's data, and Position is what that has: gtid_current_pos of the
// donor at the time, on MySQL gtid_executed.
type Rebuilding interface {
	operation.Copy
	// Allow lets it delete the data of the target. It is called at most once, right
	// after the majority was verified, and returns at once.
	Allow()
}

// WithRebuilder has f copy the data in a rebuild, in the place of rebuild_command and
// of the clone plugin.
func WithRebuilder(f Rebuilder) Option { return func(m *Monitor) { m.rebuilder = f } }

// Allow implements operation.Copier.
func (h *hands) Allow(c operation.Copy) {
	switch c := c.(type) {
	case interface{ allow(h *hands) }:
		c.allow(h)
	case Rebuilding:
		c.Allow()
	}
}

// Note implements operation.Copier.
func (h *hands) Note(ctx context.Context, o operation.CopyOrder, phase operation.Phase, position gtid.Position) string {
	m := h.m
	row := rebuildRow{Donor: o.Donor, Method: o.Method, Phase: phase, Position: position.String(), Operation: o.Operation, Delay: o.Delay}
	if m.shared.rebuilds[o.Target] != row {
		m.shared.rebuilds[o.Target] = row
		m.keep(rowRebuild+o.Target, row)
	}
	m.writeState(ctx, h)
	written := 0
	for i, s := range h.s.servers {
		if s.Name == o.Target || !s.Up() || s.SameAs != "" || s.Rebuilding != "" || (h.s.d.Tally.Mode != election.None && h.s.rows[i].ServerLock.State != locks.Self) {
			continue
		}
		if m.shared.stale[s.Name] {
			return joinWords("it is not written to "+s.Name+" yet", m.shared.problem)
		}
		written++
	}
	if written == 0 {
		return "no server could be written to"
	}
	return ""
}

func joinWords(a, b string) string {
	if b == "" {
		return a
	}
	return a + ": " + b
}

// NoteOver implements operation.Copier. It is written at the end of the tick.
func (h *hands) NoteOver(target string) { h.m.rebuildOver(target) }

func (m *Monitor) rebuildOver(target string) {
	row := m.shared.rebuilds[target]
	if row.over() {
		return
	}
	row.Phase, row.Position = operation.Over, ""
	m.shared.rebuilds[target] = row
	m.keep(rowRebuild+target, row)
}

// releaseRebuilds ends the rebuilds of monitors before that had not begun to replace
// anything: those may not do that any more, since it needs the majority. What was noted
// last may be on a server that does not answer now. So it is ended only where the process of
// the target is older than the note: its data is replaced while it is stopped.
func (m *Monitor) releaseRebuilds(servers []topology.Server) {
	m.spoilCopies(servers)
	for _, target := range slices.Sorted(maps.Keys(m.shared.rebuilds)) {
		i, row := indexOf(servers, target), m.shared.rebuilds[target]
		if r := m.ops.joins[target]; row.Phase != operation.Copying || i < 0 || !servers[i].Up() || (r != nil && r.Plan.Kind == operation.Rebuild) {
			continue
		}
		if servers[i].StartedAt+restartSlack > m.shared.rows[rowRebuild+target].at {
			m.log.Warn().Str("event", "rebuild_unfinished").Str("server", target).Str("id", row.Operation).
				Msg("the server was started since a rebuild of it was begun: its data may have been replaced")
			row.Phase = operation.Replacing
			m.shared.rebuilds[target] = row
			m.keep(rowRebuild+target, row)
			continue
		}
		m.log.Warn().Str("event", "rebuild_released").Str("server", target).Str("id", row.Operation).
			Msg("a rebuild was not ended by the monitor that began it, and had deleted nothing")
		m.rebuildOver(target)
	}
}

// spoilCopies has data copied anew that a rebuild of before has copied and not connected, where
// the primary has lost the end of it since, as in a crash with sync_binlog=0: it is about to give
// those numbers to other transactions, and nobody could tell them apart then.
func (m *Monitor) spoilCopies(servers []topology.Server) {
	p := indexOf(servers, m.mem.chosen)
	if p < 0 || m.mem.unproven || !servers[p].Up() || servers[p].Flavor == topology.MySQL {
		return
	}
	for _, target := range slices.Sorted(maps.Keys(m.shared.rebuilds)) {
		row := m.shared.rebuilds[target]
		if r := m.ops.joins[target]; row.Phase != operation.Copied || r != nil {
			continue
		}
		if v := gtid.CanReplicate(gtid.Upstream{State: servers[p].BinlogState, SlavePos: servers[p].SlavePos}, row.begun().Position); !v.OK {
			m.log.Warn().Str("event", "rebuild_spoilt").Str("server", target).Str("id", row.Operation).
				Msg("the primary lacks the end of what was copied in a rebuild that was not ended: the data is to be copied anew")
			row.Phase, row.Position = operation.Replacing, ""
			m.shared.rebuilds[target] = row
			m.keep(rowRebuild+target, row)
		}
	}
}

// rebuilding is the run that rebuilds a server, nil for none.
func (m *Monitor) rebuilding() *operation.Run {
	for _, r := range m.running() {
		if r.Plan.Kind == operation.Rebuild {
			return r
		}
	}
	return nil
}

// planRebuild plans with the server as the tick before saw it, as planRejoin does.
func (m *Monitor) planRebuild(ctx context.Context, h *hands, r operation.Request) (operation.Plan, error) {
	c := m.lookedBefore(h, r.To)
	return operation.PlanRebuild(c, m.d.cfg.Policy, r, m.rebuildFacts(ctx, h, c, r.To))
}

// rebuildFacts are what a probe does not tell.
func (m *Monitor) rebuildFacts(ctx context.Context, h *hands, c operation.Cluster, target string) operation.RebuildFacts {
	f := operation.RebuildFacts{Lag: map[string]time.Duration{}, LagLimit: m.d.cfg.LagLimit, DataBytes: map[string]uint64{}, NoClone: map[string]string{}, Unasked: map[string]bool{},
		Begun: m.shared.rebuilds[target].begun(), Function: m.rebuilder != nil}
	for _, s := range m.view.Load().Servers {
		if s.LagMS != nil {
			f.Lag[s.Name] = time.Duration(*s.LagMS) * time.Millisecond
		}
	}
	switch {
	case m.stateTable() == "":
		f.Unkept = "state_schema is empty"
	case m.shared.problem != "":
		f.Unkept = m.shared.problem
	}
	i := indexOf(h.s.servers, target)
	if i < 0 {
		return f
	}
	if t := h.s.d.Tally; t.Mode != election.None && h.s.rows[i].ServerLock.State == locks.Self {
		needed := t.Needed
		if t.Mode == election.MajorityOfRunning {
			needed = (t.Running-h.s.servers[i].Votes)/2 + 1
		}
		if left := t.Held - h.s.servers[i].Votes; left < needed {
			f.NeedsVote = fmt.Sprintf("without the vote of %s, which does not answer for a time, there is no majority: %d of %d needed votes would be left", target, left, needed)
		}
	}
	f.History = m.history(ctx, h, c)
	m.askServers(ctx, h, target, &f)
	return f
}

// askServers asks all servers at once, on connections of their own.
func (m *Monitor) askServers(ctx context.Context, h *hands, target string, f *operation.RebuildFacts) {
	fl, able := h.fleet.(looker)
	if !able {
		return
	}
	type said struct {
		server topology.Server
		tables []sqlrows.Table
		err    error
	}
	ctx, cancel := task.WithTimeout(ctx, min(factsPatience, m.timing.Timeout))
	defer cancel()
	answers := make(chan said, len(h.s.servers))
	var asked []task.Task
	for _, s := range h.s.servers {
		if !s.Up() || s.SameAs != "" {
			continue
		}
		d := dialect.Of(s)
		statements := d.DataSize() + ";" + d.ClientSessions(m.d.cfg.Policy.KeepConnections)
		if s.Flavor == topology.MySQL {
			statements += ";" + clonePlugin
			f.NoClone[s.Name] = "it could not be asked"
		}
		if s.Name == target {
			f.Clients = -1
		}
		asked = append(asked, task.Go(ctx, func() {
			tables, err := fl.Look(ctx, s.Name, statements)
			answers <- said{s, tables, err}
		}))
	}
	for _, t := range asked {
		t.Wait()
		a := <-answers
		if _, clones := f.NoClone[a.server.Name]; clones && a.err != nil {
			f.NoClone[a.server.Name] = "it could not be asked: " + a.err.Error()
		}
		f.Unasked[a.server.Name] = a.err != nil
		if a.err != nil || len(a.tables) < 2 {
			continue
		}
		if len(a.tables[0].Rows) > 0 {
			if n, ok, err := a.tables[0].Row(0).Uint("bytes"); ok && err == nil {
				f.DataBytes[a.server.Name] = n
			}
		}
		if a.server.Name == target {
			f.Clients = len(a.tables[1].Rows)
		}
		if len(a.tables) > 2 {
			delete(f.NoClone, a.server.Name)
			if why := cloneMissing(&a.tables[2]); why != "" {
				f.NoClone[a.server.Name] = why
			}
		}
	}
}

// rebuildViews are the rebuilds that have not ended.
func (m *Monitor) rebuildViews() []RebuildView {
	out := []RebuildView{}
	if len(m.shared.rebuilds) == 0 {
		return out
	}
	for _, target := range slices.Sorted(maps.Keys(m.shared.rebuilds)) {
		row := m.shared.rebuilds[target]
		run := m.ops.joins[target]
		if run != nil && run.Plan.Kind != operation.Rebuild {
			run = nil
		}
		if row.over() && run == nil {
			continue
		}
		v := RebuildView{Server: target, Donor: row.Donor, Method: row.Method, Phase: string(row.Phase), Operation: row.Operation, Running: run != nil}
		if run != nil {
			v.ElapsedMS = m.clock.Wall().Sub(run.Record.StartedAt).Milliseconds()
			if n := len(run.Record.Steps); n > 0 {
				v.Step = run.Record.Steps[n-1].Name
			}
			if p := run.Record.Progress; p != nil {
				v.Doing, v.Text = p.Phase, p.Text
				if p.Percent >= 0 {
					percent := p.Percent
					v.Percent = &percent
				}
			}
		}
		out = append(out, v)
	}
	return out
}

// rebuildFaults are the rebuilds that nobody goes on with.
func (m *Monitor) rebuildFaults() []FaultView {
	var out []FaultView
	for _, v := range m.rebuildViews() {
		if !v.Running && v.Phase != string(operation.Copying) && m.ops.acting {
			out = append(out, FaultView{Code: "rebuild_unfinished", Server: v.Server,
				Text:   fmt.Sprintf("the rebuild of %s from %s was begun and not ended: it is not used", v.Server, v.Donor),
				Remedy: "lockstepctl call rebuild " + v.Server})
		}
	}
	return out
}
