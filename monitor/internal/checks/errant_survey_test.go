package checks

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/monitor/internal/executor"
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

func surveyOnce(t *testing.T, x *survey, log executor.SideReader, scope errantScope) (more bool) {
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
		"Query|truncate Äpp.Größe":                                             `changed rows of "Äpp.Größe"`,
		"Query|CREATE TEMPORARY TABLE t (v INT)\nQuery|INSERT t VALUES (1)":    "have statements on t",

		"Execute_load_query|use `app`; LOAD DATA LOCAL INFILE 'into table secret' IGNORE INTO TABLE `t` (v)": "changed rows of app.t",

		"Begin_load_query|;file_id=1\nExecute_load_query|secret":                 "changed rows",
		"Incident|#1 (LOST_EVENTS)":                                              unknown,
		"Query|FLUSH LOGS\nRotate|bin.2;pos=4\nFormat_desc|\nBinlog_checkpoint|": "are only FLUSH, ANALYZE TABLE or OPTIMIZE TABLE",
		"Query|use `app`; DROP DATABASE `old`":                                   "changed rows of old.*",
		"Query|drop schema if exists old":                                        "have statements on old.*",
		"Query|ALTER TABLE a.t TRUNCATE PARTITION p0":                            "changed rows of a.t",
		"Query|use `a`; alter online table `t` drop partition p0":                "changed rows of a.t",
		"Query|ALTER TABLE a.t DROP PARTITION IF EXISTS p0":                      "have statements on a.t",
		"Query|ALTER TABLE a.t DROP partition_key":                               "have statements on a.t",
		"Query|CREATE USER u IDENTIFIED BY 'secret'":                             unknown,
		"Query|FLUSH PRIVILEGES\nQuery|ANALYZE TABLE t":                          "are only FLUSH, ANALYZE TABLE or OPTIMIZE TABLE",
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
		require.Equal(t, purged, x.gap)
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
	x := &survey{pages: maxSurveyPages - 2, budgetFor: "9-2-99999999"}
	scope := errantScope{loggedUpTo(t, x.budgetFor), loggedUpTo(t, "0-1-20")}
	require.False(t, surveyOnce(t, x, endless, scope))
	require.Equal(t, maxSurveyPages, x.pages)
	require.True(t, x.finished(scope.within(scope.server.BinlogState)))
	require.Equal(t, "Not all of them have been read. Those that were read changed rows of app.t0001, app.t0002, app.t0003 and "+
		"at least 997 more", x.describe(false))
}

// listedLogs are the files bin.1, bin.2 and so on.
type listedLogs []listedLog

func (l listedLogs) Look(ctx context.Context, server, sql string) ([]sqlrows.Table, error) {
	list := sqlrows.Table{Columns: []string{"Log_name"}}
	for i, file := range l {
		name := fmt.Sprint("bin.", i+1)
		if strings.Contains(sql, name) {
			return file.Look(ctx, server, sql)
		}
		list.Rows = append(list.Rows, []*string{&name})
	}
	return []sqlrows.Table{list}, nil
}

// regularAfter is a file whose other transactions would use up any budget.
func regularAfter(events ...string) listedLog {
	return func(at int) string { return cmp.Or(logOf(events...)(at), "Gtid|BEGIN GTID 0-1-11") }
}

func TestLaterErrantTransactionGetsANewBudgetAndSkipsOlderFiles(t *testing.T) {
	t.Parallel()
	x, primary := &survey{}, loggedUpTo(t, "0-1-20")
	logs := listedLogs{regularAfter("Gtid_list|[]", "Gtid|GTID 9-2-1", "Query|FLUSH LOGS")}
	require.False(t, surveyOnce(t, x, logs, errantScope{loggedUpTo(t, "9-2-1"), primary}))
	x.pages = maxSurveyPages
	logs = append(logs, logOf("Gtid_list|[9-2-1]", "Gtid|BEGIN GTID 9-2-2", "Table_map|table_id: 7 (app.t)"), logOf("Gtid_list|[9-2-2]"))
	surveyOnce(t, x, logs, errantScope{loggedUpTo(t, "9-2-2"), primary})
	require.Equal(t, "9-2-2", x.changedBy)
	require.False(t, x.gap)
}

func TestPurgedErrantTransactionsAreNotSearchedFor(t *testing.T) {
	t.Parallel()
	x, scope := &survey{}, errantScope{loggedUpTo(t, "9-2-1"), loggedUpTo(t, "0-1-20")}
	require.False(t, surveyOnce(t, x, regularAfter("Gtid_list|[9-2-1]"), scope))
	require.Zero(t, x.pages)
	require.True(t, x.gap)
	require.True(t, x.finished(scope.within(scope.server.BinlogState)))
	require.True(t, x.outdated(gtid.State{}, scope), "after a correction, the GTIDs can be used again")
}

func TestBookmarkMovesASurveyOnlyForwards(t *testing.T) {
	t.Parallel()
	at := func(file string, offset uint64) topology.LogPosition {
		return topology.LogPosition{File: file, Offset: offset}
	}
	start := at("bin.999999", 50)
	for bookmark, moves := range map[topology.LogPosition]bool{
		{}: false, at("bin.999998", 90): false, at("bin.999999", 4): false, at("bin.999999", 90): true, at("bin.1000000", 4): true,
	} {
		x := &survey{at: start, budgetFor: "9-2-1"}
		x.skipTo(bookmark)
		require.Equal(t, moves, x.at != start, bookmark)
	}
	x := &survey{at: start}
	x.skipTo(at("bin.000001", 4))
	require.Equal(t, "bin.000001", x.at.File, "the log of a replica that is not errant may have been reset")
}
