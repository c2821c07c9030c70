package datacopy

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
)

// answering answers one query with a name, or fails it for "". Other queries have no rows.
func answering(query, name string) Query {
	return func(_ context.Context, sql string) ([]sqlrows.Table, error) {
		switch {
		case sql != query:
			return []sqlrows.Table{{}}, nil
		case name == "":
			return nil, errors.New("timed out")
		}
		return []sqlrows.Table{{Columns: []string{"name"}, Rows: [][]*string{{&name}}}}, nil
	}
}

func TestUnclonableTables(t *testing.T) {
	t.Parallel()
	require.NoError(t, checkEngines(t.Context(), "s1", answering("", "")))
	for _, query := range []string{otherEngines, openedMyISAM} {
		require.ErrorContains(t, checkEngines(t.Context(), "s1", answering(query, "app.search")), "app.search")
		require.ErrorContains(t, checkEngines(t.Context(), "s1", answering(query, "")), "cannot check", "no answer does not mean no table")
	}
}

func TestCloneThatEmptiedATableFails(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		check := func(ask Query) error { return (&Clone{Ask: ask}).checkComplete(t.Context()) }
		require.NoError(t, check(answering("", "")))
		require.ErrorContains(t, check(answering(emptiedTables, "Non innodb table: app.search")), "app.search")
		require.ErrorContains(t, check(answering(emptiedTables, "")), "cannot check")

		started := time.Now().Add(time.Minute)
		require.NoError(t, check(func(context.Context, string) ([]sqlrows.Table, error) {
			if time.Now().Before(started) {
				return nil, context.DeadlineExceeded
			}
			return nil, nil
		}), "a timeout says nothing about the clone")
	})
}

func TestDataFilesFit(t *testing.T) {
	t.Parallel()
	for paths, fit := range map[[2]string]bool{
		{"a:1G:autoextend:max:9G", "b:12M:autoextend"}:        true,
		{"a:1g;b:12M:autoextend", "a:1024M;b:12M:autoextend"}: true,
		{"a:12M:autoextend", "a:76M"}:                         true,
		{"a:76M:autoextend", "a:12M"}:                         false,
		{"a:12M;b:12M:autoextend", "a:12M:autoextend"}:        false,
		{"a:12M;b:12M:autoextend", "a:1G;b:12M:autoextend"}:   false,
	} {
		require.Equal(t, fit, dataFilesFit(paths[0], paths[1]), paths)
	}
}

func TestSeedByClone(t *testing.T) {
	t.Parallel()
	suite.Extended(t)
	testdb.NeedVersion(t, testdb.MySQL)
	p := newPair(t, testdb.MySQL, "--performance-schema=ON", "--event-scheduler=ON")
	logs := logQueries(t, p.target)
	p.donor.MustExec(t, "CREATE TABLE app.t (v INT) ENGINE=MyISAM", "INSERT INTO app.t VALUES (7)")
	_, err := Seed(t.Context(), p.Job)
	require.ErrorContains(suite.Safety(t), err, "app.t (MyISAM)")

	p.donor.MustExec(t, "ALTER TABLE app.t ENGINE=InnoDB", "SET GLOBAL event_scheduler=OFF",
		"CREATE EVENT app.e ON SCHEDULE EVERY 1 SECOND DO UPDATE app.t SET v=v+1")
	require.NoError(t, CheckClone(t.Context(), p.Job))
	p.target.MustExec(t, "SET GLOBAL character_set_filesystem=latin1")
	require.ErrorContains(t, CheckClone(t.Context(), p.Job), "character_set_filesystem=latin1")
	p.target.MustExec(t, "SET GLOBAL character_set_filesystem=DEFAULT")
	p.donor.MustExec(t, "INSTALL PLUGIN mysql_no_login SONAME 'mysql_no_login.so'") // the clone needs only its library
	missing, err := MissingPlugins(t.Context(), p.Donor.Query, p.Target.Query)
	require.NoError(t, err)
	require.Equal(t, []string{"mysql_no_login.so"}, missing)
	byIPv6 := p.Job
	byIPv6.Donor.PeerAddress = "[::1]:3306"
	require.ErrorContains(t, CheckClone(t.Context(), byIPv6), "use a host name")
	p.Progress = func(string, float64, string) {
		if !p.target.Running() {
			require.NoError(t, p.target.Restart(t.Context()))
		}
	}
	position, err := Seed(t.Context(), p.Job)
	require.NoError(suite.Safety(t), err)
	require.Equal(suite.Safety(t), p.donor.MustQuery(t, "SELECT @@gtid_executed"), position)
	require.Equal(suite.Safety(t), [][]string{{"7", "1", "0", "ON"}},
		answer(t, p.Target, "SELECT v, @@super_read_only, STATUS='ENABLED', @@event_scheduler FROM app.t, information_schema.EVENTS"))
	require.Contains(t, logs(), "CLONE INSTANCE")
	require.NotRegexp(t, `it[\\']+s`, logs(), "the password")
	require.Empty(t, answer(t, p.Target, "SELECT * FROM performance_schema.persisted_variables"))
}

func TestCloneKeepsThePluginOfATargetWithoutTheOption(t *testing.T) {
	t.Parallel()
	suite.Extended(t)
	testdb.NeedVersion(t, testdb.MySQL)
	p := newPair(t, testdb.MySQL, "--performance-schema=ON")
	require.NoError(t, p.donor.Restart(t.Context(), "--plugin-load-add=mysql_clone.so"))
	for range 2 {
		require.NoError(t, PrepareClone(t.Context(), p.Donor, p.Target))
		require.Equal(t, [][]string{{"clone", "mysql_clone.so"}}, answer(t, p.Donor, "SELECT name, dl FROM mysql.plugin"))
	}
}
