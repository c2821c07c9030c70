package sim

import (
	"cmp"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/internal/test/fakedb"
	"github.com/lockstep-ha/lockstep/topology"
)

// engine is the simulated server behind one of package fakedb.
type engine struct {
	l *Live
	s *server
	// sessions are those that have sent a statement which the simulated server carries out.
	sessions map[uint32]*session
}

var _ fakedb.Engine = (*engine)(nil)

var errEnded = errors.New("the session has ended")

// Refresh implements fakedb.Engine.
func (e *engine) Refresh(f *fakedb.Server) {
	e.l.do(func() {
		var sv topology.Server
		e.s.fill(&sv, func(d time.Duration) time.Duration { return d })
		flag := map[bool]string{false: "0", true: "1"}
		for name, text := range map[string]string{
			"read_only":      flag[e.s.readOnly],
			"gtid_slave_pos": sv.SlavePos.String(), "gtid_current_pos": sv.CurrentPos.String(),
			"gtid_binlog_pos": sv.BinlogPos.String(), "gtid_binlog_state": sv.BinlogState.String(),
			"rpl_semi_sync_master_enabled":    flag[sv.SemiSync.PrimaryOn],
			"rpl_semi_sync_master_timeout":    strconv.FormatInt(sv.SemiSync.Timeout.Milliseconds(), 10),
			"rpl_semi_sync_master_wait_point": sv.SemiSync.WaitPoint,
			"rpl_semi_sync_slave_enabled":     flag[sv.SemiSync.ReplicaOn],
		} {
			f.SetVariable(name, text)
		}
		f.SetStatus("Rpl_semi_sync_master_wait_sessions", strconv.Itoa(e.s.unacknowledged()))
		var links []fakedb.Replication
		for _, r := range sv.Replication {
			links = append(links, e.l.row(r))
		}
		f.SetReplication(links...)
	})
}

// row is what a server shows of a replication connection.
func (l *Live) row(r topology.Replication) fakedb.Replication {
	out := fakedb.Replication{Name: r.Name, ServerID: uint32(r.SourceServerID), IO: r.IO, SQL: r.SQL, IOPos: r.Received.String(), Behind: -1,
		Columns: map[string]string{"Last_IO_Errno": strconv.FormatUint(r.IOErrno, 10), "Last_IO_Error": r.IOError,
			"Last_SQL_Errno": strconv.FormatUint(r.SQLErrno, 10), "Slave_received_heartbeats": strconv.FormatUint(r.Heartbeats, 10)}}
	out.Columns["Read_Master_Log_Pos"], out.Columns["Exec_Master_Log_Pos"] = "4", "4"
	if r.ReadAhead {
		out.Columns["Read_Master_Log_Pos"] = "5"
	}
	out.Host, out.Port = l.address(r.Host)
	if r.SecondsBehind == topology.Yes {
		out.Behind = int(r.Seconds)
	}
	return out
}

// Exec implements fakedb.Engine.
func (e *engine) Exec(st fakedb.Statement) ([]string, [][]string, error) {
	var ses *session
	var ended func() (answer, bool)
	e.l.do(func() {
		ses = e.session(st.Session)
		ses.got = st.Local("@lockstep_got") == "1"
		switch ended = e.application(ses, st.SQL); {
		case ended != nil:
		case strings.Contains(st.SQL, "`lockstep`.`heartbeat`"): // the write probe is not logged
			ended = func() (answer, bool) { return answer{}, true }
		default:
			ended = e.run(ses, e.l.names.Replace(st.SQL))
		}
		e.l.under[ses] = ended
	})
	defer e.l.do(func() { delete(e.l.under, ses) })
	tick := time.NewTicker(time.Millisecond)
	defer tick.Stop()
	for {
		var out answer
		var ok bool
		e.l.do(func() { out, ok = ended() })
		if ok {
			return texts(out)
		}
		select {
		case <-st.Ended:
			e.l.do(func() { e.s.end(ses, "its connection has ended") })
			return nil, nil, errEnded
		case <-tick.C:
		}
	}
}

// session is the simulated server's side of a connection.
func (e *engine) session(id uint32) *session {
	ses := e.sessions[id]
	if ses == nil || !ses.alive {
		ses = e.s.connect(fmt.Sprintf("connection %d", id), "app")
		e.sessions[id] = ses
	}
	return ses
}

// run begins a statement. A process that has ended or stands still answers nothing: its
// connections may be there for a moment longer.
func (e *engine) run(ses *session, sql string) (ended func() (answer, bool)) {
	if tables := e.s.report(sql); tables != nil {
		return func() (answer, bool) { return answer{tables: tables}, true }
	}
	var out answer
	over := false
	e.s.awake(func() { e.s.run(ses, sql, func(a answer) { out, over = a, true }) })
	return func() (answer, bool) { return out, over }
}

// texts is the result of one statement.
func texts(a answer) (columns []string, rows [][]string, err error) {
	if a.err != nil || len(a.tables) == 0 {
		return nil, nil, a.err
	}
	for _, r := range a.tables[0].Rows {
		var row []string
		for _, cell := range r {
			row = append(row, *cmp.Or(cell, new(string))) // an Engine cannot return NULL
		}
		rows = append(rows, row)
	}
	return a.tables[0].Columns, rows, nil
}
