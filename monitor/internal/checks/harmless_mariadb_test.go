package checks

import (
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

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
	const filler = "|FLUSH /* Lockstep: for a harmless errant transaction */ QUERY CACHE|" // of release 0.8.0
	const flush, row = "|FLUSH PRIVILEGES|", "|INSERT INTO t VALUES (1)|"
	for name, x := range map[string]struct {
		before, events, state, primary string
		want                           topology.Tri
	}{
		"a flush":                {"0-1-9", "BEGIN GTID 0-1-10" + row + "GTID 0-2-11" + flush, "0-1-10,0-2-11", "0-1-20", yes},
		"a row before the flush": {"0-1-10", "BEGIN GTID 0-2-11" + row + "GTID 0-2-12" + flush, "0-1-10,0-2-12", "0-1-20", no},
		"a flush within XA":      {"0-1-10", "XA START X'61',X'',1 GTID 0-2-11" + flush, "0-1-10,0-2-11", "0-1-20", no},
		"DDL":                    {"0-1-10", "GTID 0-2-11|DROP TABLE t", "0-1-10,0-2-11", "0-1-20", no},
		"an unread earlier one":  {"0-2-5,0-1-10", "GTID 0-2-11" + flush, "0-1-10,0-2-11", "0-1-20", unknown},
		"an unread later one":    {"0-1-10", "GTID 0-2-11" + flush + "GTID 0-2-12", "0-1-10,0-2-12", "0-1-20", unknown},
		"rows as the primary":    {"0-1-9", "BEGIN GTID 0-2-10" + row + "GTID 0-2-11" + flush, "0-1-9,0-2-11", "0-2-10", yes},
		"passed":                 {"0-1-10", "GTID 0-2-11" + filler + "BEGIN GTID 0-1-11", "0-2-11,0-1-11", "0-1-20", yes},
		"displaced a row":        {"0-1-10", "GTID 0-2-11" + filler + "BEGIN GTID 0-1-12", "0-2-11,0-1-12", "0-1-20", no},
		"may have displaced":     {"0-1-10", "GTID 0-2-11" + flush, "0-2-11,0-1-12", "0-1-20", unknown},
	} {
		s := loggedUpTo(t, x.state)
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
			require.NoError(t, cursor.read(&page, q.known))
			require.EqualValues(t, offset, cursor.Offset)
		}
		require.Equal(t, x.want, q.answer(&cursor), name)
	}
}
