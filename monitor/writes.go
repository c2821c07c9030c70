package monitor

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/monitor/backend"
	"github.com/lockstep-ha/lockstep/monitor/internal/executor"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/dialect"
	"github.com/lockstep-ha/lockstep/topology/gtid"
	"github.com/lockstep-ha/lockstep/topology/mariadb"
)

// writeFailures is after how many failed write probes in a row the primary counts
// as failed.
const writeFailures = 2

// writes is the write probe of the primary: a server can answer every query and
// yet write nothing, with a full disk or storage that hangs.
type writes struct {
	server   string
	pos      gtid.Position
	failures int
	detail   string
	// started is when the process was started whose writes failed.
	started time.Duration
	// problem is why the probe itself cannot work.
	problem string
	done    chan error // buffered; nil while none is under way
	// next is the earliest instant of the next probe: the end of one is the
	// beginning of a tick, which must not begin another at once.
	next time.Duration
}

// probeWrites probes the primary where nothing was written since the last tick,
// and counts failures.
func (m *Monitor) probeWrites(ctx context.Context, fleet *executor.Fleet, s scene) {
	w := &m.writes
	table := m.env.Policy.WriteProbe
	f, able := fleet.Writes, fleet.Writes != nil
	i := snapshot.Index(s.Servers, m.mem.chosen)
	if table == "" || !able || i < 0 || s.Election.Role != election.Primary {
		*w = writes{}
		return
	}
	p := s.Servers[i]
	if w.server != p.Name {
		*w = writes{server: p.Name}
	}
	if w.done != nil {
		select {
		case err := <-w.done:
			w.done = nil
			m.probed(p, err)
		default:
			return
		}
	}
	moved := !p.BinlogPos.Equal(w.pos)
	w.pos = p.BinlogPos
	if moved && s.Rows[i].Answered {
		w.failures, w.detail = 0, ""
	}
	if moved || !s.Rows[i].Answered || p.ReadOnly != topology.No || m.foreground() || m.clock.Now() < w.next {
		return
	}
	if (p.NoSpace || m.acks.missing(p.Name)) && w.failures >= writeFailures {
		return // another one would hang too, and use up a connection
	}
	w.next = m.clock.Now() + m.timing.Interval/2
	done := make(chan error, 1)
	w.done = done
	schema, name, _ := strings.Cut(table, ".")
	sql, binlog := dialect.Of(p).WriteProbe(schema, name, m.timing.Timeout), dialect.Of(p).BinlogProbe()
	f.ProbeWrite(context.WithoutCancel(ctx), p.Name, sql, binlog, func(err error) {
		done <- err
		m.clock.Wake()
	})
}

// probed takes the outcome of a write probe.
func (m *Monitor) probed(p topology.Server, err error) {
	w := &m.writes
	w.problem = ""
	switch {
	case err == nil:
		w.failures, w.detail = 0, ""
	case errors.Is(err, backend.ErrWriteStalled) || mariadb.GaveUpWaiting(backend.Code(err)) || mariadb.StorageFailed(backend.Code(err)):
		w.failures++
		w.detail, w.started = err.Error(), p.StartedAt
		m.log.Warn().Str("event", "write_probe_failed").Str("server", p.Name).Int("failures", w.failures).AnErr("error", err).Msg("the primary does not write")
	case backend.Code(err) == 0 || errors.Is(err, backend.ErrShut):
		w.failures = 0 // it was not reached, or not let in: that is not for the probe to say
	default:
		w.failures = 0
		w.problem = fmt.Sprintf("%s: the write probe to %s does not work: %v", p.Name, m.env.Policy.WriteProbe, err)
	}
}

// stalled marks the primary as failed where write probes say so. One that was started
// again is another matter: if it came back read-only no probe would ever show that it
// writes.
func (m *Monitor) stalled(servers []topology.Server) {
	w := &m.writes
	if w.failures < writeFailures {
		return
	}
	if i := snapshot.Index(servers, w.server); i >= 0 && servers[i].Up() {
		if servers[i].StartedAt > w.started+snapshot.RestartSlack {
			*w = writes{server: w.server}
			return
		}
		if servers[i].SemiSync.Waits() && m.awaitsReplica(servers, i) {
			return
		}
		servers[i].Evidence, servers[i].Detail = topology.WriteFailed, fmt.Sprintf("%d write probes in a row: %s", w.failures, w.detail)
	}
}

// awaitsReplica reports whether commits on the primary may wait only until a server replicates from
// it: there is none that could take its place, or one is about to be joined, which is done only to a
// primary that has not failed.
func (m *Monitor) awaitsReplica(servers []topology.Server, primary int) bool {
	g := topology.NewGraph(servers)
	if len(g.Replicas(primary, false)) == 0 {
		return true
	}
	if !m.env.Policy.AutoRejoin || m.store.State().Paused {
		return false
	}
	c := operation.Cluster{Servers: servers, Graph: g, Primary: primary, LoginWorks: m.logins.work(servers[primary].Name)}
	for j := range servers {
		s := &servers[j]
		_, refused := m.ops.refused[s.Name]
		if j != primary && s.Up() && s.ReadOnly == topology.Yes && !s.Maintenance && !refused && (len(g.Sources(j)) == 0 || operation.LoginOutdated(c, j)) {
			return true
		}
	}
	return false
}

// outdated marks a primary as failed that lacks transactions which a replica has,
// and that was started again, or is read-only, or is not offered while nothing
// replicates from it: it must not go on from where it is. One that replicates can
// seem to be behind for one answer.
func (m *Monitor) outdated(servers []topology.Server) {
	i := snapshot.Index(servers, m.mem.chosen)
	if i < 0 || !servers[i].Up() {
		return
	}
	graph := topology.NewGraph(servers)
	if graph.IsReplica(i) {
		return // another monitor has made it a replica
	}
	moving := m.foreground() && m.ops.current.Plan.Kind != operation.Failover
	works := servers[i].ReadOnly != topology.Yes && (m.mem.offered == servers[i].Name || m.mem.promoted == servers[i].Name || len(graph.Below(i, true)) > 0)
	if !m.mem.unproven && (moving || works) {
		return
	}
	if ahead := aheadBefore(lately(servers, i, m.clock.Now(), m.timing), m.before, i); ahead != "" {
		servers[i].Evidence, servers[i].Detail = topology.Outdated, ahead
	}
}

// writeProbeFault names what is wrong with the probe itself.
func (m *Monitor) writeProbeFault() []FaultView {
	if m.writes.problem == "" {
		return nil
	}
	return []FaultView{{Code: "write_probe", Server: m.writes.server, Text: m.writes.problem,
		Remedy: fmt.Sprintf("on %s, the primary: CREATE TABLE %s (id INT PRIMARY KEY, at DATETIME(6)), and grant the monitor INSERT and UPDATE on it", m.writes.server, m.env.Policy.WriteProbe)}}
}
