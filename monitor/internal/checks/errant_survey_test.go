package checks

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// listedLog is one binary log file. It returns the event at a position as "type|info", or "" beyond the end.
type listedLog func(position int) string

func logOf(events ...string) listedLog {
	return func(position int) string {
		if position >= len(events) {
			return ""
		}
		return events[position]
	}
}

func (l listedLog) Look(_ context.Context, _, sql string) ([]sqlrows.Table, error) {
	_, rest, paged := strings.Cut(sql, " FROM ")
	if !paged {
		return []sqlrows.Table{{Columns: []string{"Log_name"}, Rows: [][]*string{{new("bin.1")}}}}, nil
	}
	var from, limit int
	_, err := fmt.Sscanf(rest, "%d LIMIT %d", &from, &limit)
	page := sqlrows.Table{Columns: []string{"Pos", "End_log_pos", "Event_type", "Info"}}
	for at := from; at < from+limit && l(at-4) != ""; at++ {
		kind, info, _ := strings.Cut(l(at-4), "|")
		page.Rows = append(page.Rows, []*string{new(strconv.Itoa(at)), new(strconv.Itoa(at + 1)), &kind, &info})
	}
	return []sqlrows.Table{page}, err
}

func surveyOnce(t *testing.T, x *survey, log listedLog, scope errantScope) (more bool) {
	t.Helper()
	more, err := x.advance(t.Context(), &binlogPages{log, *scope.server}, scope)
	require.NoError(t, err)
	return more
}

func TestWhatErrantTransactionsDid(t *testing.T) {
	t.Parallel()
	const unknown = "have statements in which Lockstep recognizes no table"
	for events, want := range map[string]string{
		"Annotate_rows|UPDATE t SET v='secret'\nTable_map|table_id: 7 (app.t)": "changed rows of app.t",
		"Table_map|table_id: 7 (app.a (b)\x1b[2J)":                             `changed rows of "app.a (b)\x1b[2J"`,
		"Query|use `app`; /* secret */ insert ignore into t values ('secret')": "changed rows of app.t",
		"Query|use `app`; DELETE FROM `other`.`a``b` WHERE v='secret'":         "changed rows of \"other.a`b\"",
		`Query|INSERT INTO "t" VALUES ('secret')`:                              "changed rows",
		"Query|DROP TABLE `a`.`t`\nQuery|ALTER TABLE a.u COMMENT 'secret'":     "changed rows of a.t and have other statements on a.u",
		"Query|DROP TABLE IF EXISTS `a`.`t`":                                   "have statements on a.t",
		"Query|SET STATEMENT gtid_domain_id=9 FOR CREATE TABLE a.t (v INT)":    "have statements on a.t",
		"Query|CREATE INDEX i ON a.t (v)":                                      "have statements on a.t",
		"Query|CREATE TEMPORARY TABLE t (v INT)\nQuery|INSERT t VALUES (1)":    "have statements on t",
		"Query|CREATE USER u IDENTIFIED BY 'secret'":                           unknown,
		"Query|FLUSH PRIVILEGES\nQuery|ANALYZE TABLE t":                        "are only FLUSH, ANALYZE TABLE or OPTIMIZE TABLE",
	} {
		scope := errantScope{loggedUpTo(t, "0-2-5,0-1-11,9-2-1"), loggedUpTo(t, "0-2-5,0-1-20")}
		const regular = "\nTable_map|table_id: 8 (app.regular)"
		all := "Gtid_list|[]\nGtid|BEGIN GTID 0-2-5" + regular + "\nGtid|GTID 9-2-1\n" + events + "\nGtid|BEGIN GTID 0-1-11" + regular
		x := &survey{}
		require.False(t, surveyOnce(t, x, logOf(strings.Split(all, "\n")...), scope))
		require.True(t, x.finished(scope.within(scope.server.BinlogState)), events)
		require.Equal(t, "They "+want, x.describe(true), events)
		require.Equal(t, strings.HasPrefix(want, "changed"), x.changedBy == "9-2-1", events)
		require.EqualValues(t, 7, x.first.Offset, events)
	}
}

func TestSurveyOfMySQL(t *testing.T) {
	t.Parallel()
	const own = "3e11fa47-71ca-11e1-9e33-c80aa9429562"
	server := func(executed string) *topology.Server {
		set, err := gtid.ParseSet(executed)
		require.NoError(t, err)
		s := &topology.Server{Flavor: topology.MySQL, BinlogState: gtid.StateOfSet(set)}
		s.UUID, err = gtid.ParseUUID(own)
		require.NoError(t, err)
		return s
	}
	log := logOf("Previous_gtids|"+own+":1-2", "Gtid|SET @@SESSION.GTID_NEXT= '"+own+":3'", "Table_map|table_id: 7 (app.t)")
	for primaryHas, purged := range map[string]bool{":1-2": false, ":1": true} {
		x, scope := &survey{}, errantScope{server(own + ":1-3"), server(own + primaryHas)}
		require.False(t, surveyOnce(t, x, log, scope))
		require.Equal(t, purged, x.purged)
		change := evidence.ErrantChange{GTID: x.changedBy}
		require.True(t, change.Lasts(scope.server, scope.primary))
		require.False(t, change.Lasts(server(own+":1-2"), scope.primary), "rebuilt")
		require.False(t, change.Lasts(scope.server, server(own+":1-3")), "the primary has it")
	}
}

func TestSurveyIsBounded(t *testing.T) {
	t.Parallel()
	endless := listedLog(func(at int) string {
		if at%100 == 0 {
			return fmt.Sprint("Gtid|BEGIN GTID 9-2-", 1+at/100)
		}
		return fmt.Sprintf("Table_map|table_id: 7 (app.t%04d)", at%eventsPerPage)
	})
	x, scope := &survey{pages: maxSurveyPages - 2}, errantScope{loggedUpTo(t, "9-2-99999999"), loggedUpTo(t, "0-1-20")}
	require.True(t, surveyOnce(t, x, endless, scope))
	require.Equal(t, maxSurveyPages, x.pages)
	require.Equal(t, "Not all of them have been read. Those that were read changed rows of app.t0001, app.t0002, app.t0003 and "+
		"at least 997 more", x.describe(false))
}
