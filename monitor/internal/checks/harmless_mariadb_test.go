package checks

import (
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/base/attach"
	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

const refuses11 = "An attempt was made to binlog GTID 0-1-11 which would create an out-of-order sequence number " +
	"with existing GTID 0-2-11, and gtid strict mode is enabled"

func loggedUpTo(t *testing.T, state string) *topology.Server {
	t.Helper()
	parsed, err := gtid.ParseState(state)
	require.NoError(t, err)
	s := &topology.Server{}
	s.ServerID, s.BinlogState, s.Replication = 2, parsed, []topology.Replication{{SQL: "Yes"}}
	return s
}

func TestWhichMariaDBLogsAreHarmless(t *testing.T) {
	t.Parallel()
	const yes, no, unknown = topology.Yes, topology.No, topology.Unknown
	const filler = "|" + attach.Filler + "|"
	const flush, row = "|FLUSH PRIVILEGES|", "|INSERT INTO t VALUES (1)|"
	for name, x := range map[string]struct {
		before, events, state, primary string
		stopped                        bool
		want                           topology.Tri
	}{
		"a flush":                {"0-1-9", "BEGIN GTID 0-1-10" + row + "GTID 0-2-11" + flush, "0-1-10,0-2-11", "0-1-20", true, yes},
		"a row before the flush": {"0-1-10", "BEGIN GTID 0-2-11" + row + "GTID 0-2-12" + flush, "0-1-10,0-2-12", "0-1-20", false, no},
		"a flush within XA":      {"0-1-10", "XA START X'61',X'',1 GTID 0-2-11" + flush, "0-1-10,0-2-11", "0-1-20", false, no},
		"DDL":                    {"0-1-10", "GTID 0-2-11|DROP TABLE t", "0-1-10,0-2-11", "0-1-20", false, no},
		"an unread earlier one":  {"0-2-5,0-1-10", "GTID 0-2-11" + flush, "0-1-10,0-2-11", "0-1-20", false, unknown},
		"an unread later one":    {"0-1-10", "GTID 0-2-11" + flush + "GTID 0-2-12", "0-1-10,0-2-12", "0-1-20", false, unknown},
		"rows as the primary":    {"0-1-9", "BEGIN GTID 0-2-10" + row + "GTID 0-2-11" + flush, "0-1-9,0-2-11", "0-2-10", false, yes},
		"a row under a filler":   {"0-1-10", "BEGIN GTID 0-2-11" + row, "0-1-10,0-2-11", "0-2-12,0-1-13", true, no},
		"the source's flush":     {"0-1-10", "GTID 0-3-11" + flush, "0-1-10,0-3-11", "0-1-20,0-3-30", true, yes},
		"the source's row":       {"0-1-10", "BEGIN GTID 0-3-11" + row, "0-1-10,0-3-11", "0-1-20,0-3-30", true, no},
		"passed":                 {"0-1-10", "GTID 0-2-11" + filler + "BEGIN GTID 0-1-11", "0-2-11,0-1-11", "0-1-20", false, yes},
		"a trap for readers":     {"0-1-10", "GTID 0-2-11" + flush + "BEGIN GTID 0-1-11", "0-2-11,0-1-11", "0-1-20", false, no},
		"displaced a row":        {"0-1-10", "GTID 0-2-11" + filler + "BEGIN GTID 0-1-12", "0-2-11,0-1-12", "0-1-20", false, no},
		"may have displaced":     {"0-1-10", "GTID 0-2-11" + flush, "0-2-11,0-1-12", "0-1-20", false, unknown},
		"applied already":        {"0-1-10", "BEGIN GTID 0-1-11" + row + "GTID 0-2-12" + flush, "0-1-11,0-2-12", "0-1-20", true, no},
	} {
		s := loggedUpTo(t, x.state)
		if x.stopped {
			s.Replication[0] = topology.Replication{SQL: "No", SQLErrno: 1950, SQLError: refuses11}
		}
		q, open := questionFor(s, loggedUpTo(t, x.primary))
		require.True(t, open, name)
		cursor := newLogCursor(s, topology.LogPosition{File: "bin.1"}, loggedUpTo(t, x.before).BinlogState)
		page := sqlrows.Table{Columns: []string{"Pos", "Event_type", "Info"}}
		for offset, info := range strings.Split(x.events, "|") { // each page repeats one event, and adds one
			kind := "Query"
			if strings.Contains(info, "GTID") {
				kind = "Gtid"
			}
			page.Rows = append(page.Rows[max(len(page.Rows)-1, 0):], []*string{new(strconv.Itoa(offset)), &kind, &info})
			require.NoError(t, cursor.read(&page, q.limit.own))
			require.EqualValues(t, offset, cursor.Offset)
		}
		require.Equal(t, x.want, q.answer(&cursor), name)
	}
}

func TestTransactionThatTookEffectIsNotRepeated(t *testing.T) {
	t.Parallel()
	const during = "Error '" + refuses11 + "' on query. Default database: 'app'. Query: "
	for message, want := range map[string]bool{
		refuses11: false, during + "'analyze table t'": false,
		during + "'COMMIT'": true, during + "'ALTER TABLE t ADD INDEX (v)'": true, "another language": true,
	} {
		seen := sawNoEffect(loggedUpTo(t, "0-1-10"), false)
		s := loggedUpTo(t, "0-1-10,0-2-11")
		require.False(t, sawNoEffect(s, false), "the applier may have stopped before a restart")
		s.Replication[0] = topology.Replication{SQL: "No", SQLErrno: 1950, SQLError: message}
		seen = sawNoEffect(s, seen)
		require.Equal(t, want, !seen, message)
		s.Replication[0].SQLError = refuses11
		require.Equal(t, want, !sawNoEffect(s, seen), "after START SLAVE: "+message)
		require.False(t, sawNoEffect(s, false), "a new monitor")
	}
}

func TestOnlyRowsAndHarmlessStatementsAreRetriedUnseen(t *testing.T) {
	t.Parallel()
	for events, want := range map[[2]string]bool{
		{"BEGIN GTID 0-1-11 cid=4", "INSERT INTO t VALUES ()"}: true,
		{"GTID 0-1-11", "ANALYZE TABLE t"}:                     true,
		{"GTID 0-1-11", "RENAME TABLE a TO c, b TO a, c TO b"}: false,
		{"BEGIN GTID 0-1-110", "INSERT INTO t VALUES ()"}:      false,
	} {
		rows := [][]*string{{new("Gtid"), &events[0]}, {new("Query"), &events[1]}}
		page := sqlrows.Table{Columns: []string{"Event_type", "Info"}, Rows: rows}
		require.Equal(t, want, isNoDDL(&page, gtid.GTID{Server: 1, Seq: 11}), events)
	}
}
