package sim

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// closedLog is a binary log that a server has turned off after an error. Only a client's writes are modelled: a replica
// with a closed log goes on logging.
type closedLog struct {
	// boots is the run of the server in which the log is closed, counted from 1; zero for none.
	boots int
	// rows counts the writes that were confirmed without being logged. They survive a restart.
	rows int
	// unrecorded is true until the state table tells of those writes. A monitor cannot protect them before that.
	unrecorded bool
}

var binlogFaults = []fault{
	{kind: "primary closes its binary log", weight: 3, binlog: true, do: func(c *cluster, f Fault) { c.closeUntilRestart(c.primary(), f) }},
	{kind: "server closes its binary log", weight: 6, binlog: true, do: func(c *cluster, f Fault) { c.closeUntilRestart(c.replica(f.A), f) }},
}

// closeUntilRestart has the operator restart the server after the length of the fault.
func (c *cluster) closeUntilRestart(s *server, f Fault) {
	s.closeBinlog()
	c.w.after(f.For, s.reopenBinlog)
}

// closeBinlog turns logging off until the server restarts.
func (s *server) closeBinlog() {
	if s.up {
		s.logf("turns its binary log off")
		s.closedLog.boots = s.boots + 1
	}
}

func (s *server) reopenBinlog() {
	if s.binlogClosed() {
		s.c.crash(s, false, time.Second)
	}
}

func (s *server) binlogClosed() bool { return s.closedLog.boots == s.boots+1 }

// writeUnlogged commits a client's write without logging it.
func (s *server) writeUnlogged() {
	s.closedLog.rows++
	s.closedLog.unrecorded = true
}

// protectUnlogged adds the unlogged writes of a server to its tables, where the checker sees them, once a majority
// of the state tables tells of them.
func (k *checker) protectUnlogged() {
	for _, s := range k.c.servers {
		if !s.closedLog.unrecorded {
			continue
		}
		silent := slices.DeleteFunc(slices.Clone(k.c.servers), func(o *server) bool { return strings.Contains(o.state["unlogged"].value, `"`+s.name+`"`) })
		if 2*len(silent) < len(k.c.servers) && s.binlogClosed() {
			w := &write{c: k.c, on: s, checksum: uint64(len(k.unlogged) + 1)}
			s.data.retain([]*write{w})
			s.closedLog.unrecorded, k.unlogged = false, append(k.unlogged, w)
		}
	}
}

// keepsUnlogged checks D3 for a server that a monitor makes the primary.
func (k *checker) keepsUnlogged(p publication) {
	if slices.ContainsFunc(k.c.servers, func(s *server) bool { return s.opened || s.strayed }) {
		k.unlogged = nil // an operator has chosen a primary
	}
	for _, w := range k.unlogged {
		if p.before != nil && p.before.keeps(w) && !p.server.keeps(w) {
			k.c.w.fail("D3", "%s makes %s the primary, which lacks the rows that %s did not log", p.by.name, p.server.name, w.on.name)
		}
	}
}

func faultCodes(m *instance) (codes []string) {
	for _, f := range m.View().Faults {
		codes = append(codes, f.Code)
	}
	return codes
}

// leftToOperator reports whether a primary has closed its log, and the monitor asks for the operator's decision.
func (k *checker) leftToOperator(leader *instance) bool {
	// While the only replica is being rebuilt, the question is part of the fault of the read-only primary.
	asks := func(f monitor.FaultView) bool {
		return f.Code == "unlogged_rows" || f.Code == evidence.CodeReadOnlyPrimary && strings.Contains(f.Remedy, "closed-binary-log.md")
	}
	return slices.ContainsFunc(k.c.servers, func(s *server) bool { return s.closedLog.boots != 0 }) &&
		slices.ContainsFunc(leader.View().Faults, asks)
}

// binlogName is the file that a server writes after a number of restarts. Each restart begins a file.
func binlogName(boots int) string { return fmt.Sprintf("bin.%06d", boots+1) }

// restartPlace is the last transaction in the binary log when a run of the server began.
type restartPlace struct {
	boots int
	last  *write
}

// following is the transaction after a GTID in the binary log; zero for none. Its timestamp has whole seconds.
func (s *server) following(id gtid.GTID) evidence.Logged {
	at, logged := s.place[id]
	after, err := gtid.ParsePosition(id.String())
	if !logged || err != nil || at+1 < s.base || at+1 >= len(s.log) {
		return evidence.Logged{}
	}
	return evidence.Logged{After: after, ID: s.log[at+1], Began: 1 + uint32(s.data.rows[at+1].at/time.Second)}
}

// dumps reports whether a server would send its binary log to the monitor now. The time that takes is not modeled.
func (m *instance) dumps(s *server) bool {
	net := m.c.net
	return s.running() && s.full <= m.c.w.now && net.open(&m.node, &s.node) && net.open(&s.node, &m.node) &&
		net.refuse[[2]string{m.name, s.name}] <= m.c.w.now && !net.rejected(&m.node, &s.node)
}

// awaitLogs waits while a test holds up the work on a server's binary log files.
func (m *instance) awaitLogs(ctx context.Context, s *server) error {
	for m.c.w.now < s.slowLogs && ctx.Err() == nil {
		if m.remaining(ctx, time.Second) <= 0 {
			return context.DeadlineExceeded
		}
		m.pause(time.Second)
	}
	return ctx.Err()
}

// AfterRestarts implements executor.BinlogReader.
func (m *instance) AfterRestarts(ctx context.Context, sv *topology.Server) (found []evidence.Logged, _ error) {
	s := m.c.byName(sv.Name)
	if err := m.awaitLogs(ctx, s); err != nil {
		return nil, err
	}
	if !m.dumps(s) {
		return nil, context.DeadlineExceeded
	}
	for _, r := range slices.Backward(s.restarts) {
		l := s.following(r.last.gtid)
		if l.Began != 0 && s.data.rows[s.place[r.last.gtid]] == r.last && s.boots-r.boots < evidence.RecentRestarts {
			found = append(found, l)
		}
	}
	return found, nil
}

// CopyOf implements executor.BinlogReader.
func (m *instance) CopyOf(_ context.Context, sv *topology.Server, l evidence.Logged) (evidence.Logged, error) {
	s := m.c.byName(sv.Name)
	if !m.dumps(s) {
		return evidence.Logged{}, context.DeadlineExceeded
	}
	if after, ok := l.After.Get(l.ID.Domain); ok {
		return s.following(after), nil
	}
	return evidence.Logged{}, nil
}
