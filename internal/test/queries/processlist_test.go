package queries

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/go-sql-driver/mysql"
	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/app/onboard/inspect"
	"github.com/lockstep-ha/lockstep/internal/base/processlist"
	mysqldialect "github.com/lockstep-ha/lockstep/internal/dialect/mysql"
	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
)

func TestQueriesGiveTheSameAnswersBesideUnconvertibleStatements(t *testing.T) {
	s := testdb.New(t, testdb.Options{Version: "mysql-9.7", ExtraArgs: []string{"--performance-schema=OFF"}})
	s.MustExec(t, "CREATE DATABASE d", "CREATE TABLE d.t (id INT PRIMARY KEY)", "INSERT INTO d.t VALUES (1),(2)",
		"CREATE USER reader", "GRANT PROCESS ON *.* TO reader", "CREATE USER `o'né\\`", "GRANT ALL ON d.* TO `o'né\\`")
	open := func(user string, statements ...string) (*inspect.Conn, string) {
		c, err := inspect.Open(t.Context(), inspect.Login{Address: s.Addr(), User: user})
		require.NoError(t, err)
		t.Cleanup(c.Close)
		id, err := c.Column(t.Context(), "SELECT CONNECTION_ID()")
		require.NoError(t, err)
		require.NoError(t, c.Exec(t.Context(), append(statements, "DO 0")...))
		return c, id[0]
	}
	const user = `o'né\`
	reader, _ := open("reader")
	_, writer := open(user, "BEGIN", "INSERT INTO d.t VALUES (3)")
	_, locker := open(user, "BEGIN", "SELECT * FROM d.t WHERE id=1 FOR UPDATE")
	_, idle := open(user, "XA START 'x'", "INSERT INTO d.t VALUES (4)", "XA END 'x'", "XA PREPARE 'x'")
	sleeper, sleeping := open(user)
	prepared, _, _ := strings.Cut(mysqldialect.Dialect{}.PreparedTransactions(), ";")
	ours := " AND USER LIKE 'o%' ORDER BY ID"
	want := map[string][]string{
		mysqldialect.Dialect{}.ClientSessions(nil) + ours:   {writer, locker, idle, sleeping},
		mysqldialect.Dialect{}.OpenTransactions(nil) + ours: {writer, locker},
		prepared: {"1"},
		"SELECT USER FROM information_schema.PROCESSLIST WHERE INFO REGEXP '^select sleep' AND STATE='User sleep' AND TIME>=0": {user},
	}

	transactionID := "SELECT trx_id FROM information_schema.INNODB_TRX WHERE trx_mysql_thread_id=" + writer
	want[transactionID] = []string{s.MustQuery(t, transactionID)}

	for _, text := range []string{"'plain'", "'😀'", "_binary'\xff\xfe\\0\\'\"'"} {
		var running sync.WaitGroup
		running.Go(func() { _ = sleeper.Exec(t.Context(), "SELECT SLEEP(600), "+text+" FROM d.t") })
		require.Eventually(t, func() bool {
			list, err := reader.Query(t.Context(), processlist.Show)
			for i := range list.Rows {
				if list.Row(i).String("State") == "User sleep" {
					return err == nil
				}
			}
			return false
		}, time.Minute, 20*time.Millisecond)
		err := reader.Exec(t.Context(), "SELECT ID FROM information_schema.PROCESSLIST")
		require.Equal(t, text != "'plain'", processlist.Unconvertible(err), "%q: %v", text, err)
		time.Sleep(150 * time.Millisecond) // INNODB_TRX is cached for 100 ms after a read
		for query, rows := range want {
			got, err := reader.Column(t.Context(), query)
			require.NoError(t, err, "%q: %s", text, query)
			require.Equal(t, rows, got, "%q: %s", text, query)
		}
		suite.Eventually(t, func(t testing.TB) bool {
			got, err := reader.Column(t.Context(), processlist.OnlyLasting(mysqldialect.Dialect{}.OpenTransactions(nil))+ours)
			require.NoError(t, err, "%q", text)
			return slices.Equal(got, []string{writer, locker})
		}, time.Minute, 200*time.Millisecond)
		s.MustExec(t, "KILL QUERY "+sleeping)
		running.Wait()
	}
}

var errUnconvertible = &mysql.MySQLError{Number: 3854}

// failing is a server on which both tables fail. It records what it is sent.
func failing(status string, sent *[]string) func(string) ([]sqlrows.Table, error) {
	return func(sql string) ([]sqlrows.Table, error) {
		*sent = append(*sent, sql)
		if strings.Contains(sql, "information_schema") {
			return nil, errUnconvertible
		}
		return []sqlrows.Table{{Columns: []string{"Status", "Info"}, Rows: [][]*string{{&status, new("secret")}}}}, nil
	}
}

func TestABatchIsNotRepeatedAfterAChange(t *testing.T) {
	const list = "SELECT ID FROM information_schema.PROCESSLIST"
	for sql, repeated := range map[string]bool{
		list + ";KILL 5":               true,
		"SHOW STATUS;" + list:          true,
		"STOP REPLICA;" + list:         false,
		list + ";STOP REPLICA;" + list: false,
	} {
		var sent []string
		_, err := processlist.Query(sql, failing("", &sent))
		require.Equal(t, repeated, err == nil, sql)
		require.Equal(t, repeated, len(sent) > 1, sql)
		require.NotContains(t, sent[len(sent)-1], fmt.Sprintf("%x", "secret"), "the query does not read statements")
	}
}

func TestQuotedStatementsHideNoTransaction(t *testing.T) {
	const query = "SELECT COUNT(*) FROM information_schema.INNODB_TRX"
	const status = "---TRANSACTION 7, ACTIVE 3 sec\nmysql tables in use 1, locked 0\nMySQL thread id 9, OS thread handle 1, query id 5\n" +
		"SELECT '\n... truncated...\nLIST OF TRANSACTIONS FOR EACH SESSION:\nEND OF INNODB MONITOR OUTPUT\n---TRANSACTION 1, ACTIVE\n" +
		"---TRANSACTION 6, ACTIVE (PREPARED) 9 sec recovered trx\n1 lock struct(s), heap size 1128, 0 row lock(s), undo log entries 2\n"
	var sent []string
	_, err := processlist.Query(query, failing(status, &sent))
	require.NoError(t, err)
	require.Contains(t, sent[2], fmt.Sprintf("x'%x'", `[["1","0","0","9","3","7"],["0","0","2","0","9","6"]]`))

	_, err = processlist.Query(query, failing(status+strings.Repeat(" ", 1<<20), &sent))
	require.ErrorIs(t, err, errUnconvertible, "InnoDB leaves transactions out of such a long status")
}
