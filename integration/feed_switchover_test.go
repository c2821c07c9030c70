package integration

import (
	"context"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// movedFeed is a kind of external channel. Its source has no semi-sync.
type movedFeed struct {
	mysql bool
	// start is where the first channel starts, and options is what each channel needs besides its position.
	start, options string
	outsideArgs    []string
}

// TestPrimaryFeedIsMovedAsPrinted follows the printed statements while the primary's feed has a backlog and parallel appliers.
func TestPrimaryFeedIsMovedAsPrinted(t *testing.T) {
	suite.Extended(t)
	t.Parallel()
	for name, f := range map[string]movedFeed{
		"MariaDB by GTID": {start: "MASTER_USE_GTID=slave_pos", outsideArgs: []string{"--gtid-domain-id=7"}},
		"MariaDB by file": {start: "MASTER_USE_GTID=no", outsideArgs: []string{"--gtid-domain-id=7"}},
		"MySQL by GTID":   {mysql: true, start: "SOURCE_AUTO_POSITION=1"},
		// MySQL would skip a repeated transaction that has a GTID, which would hide a wrong position.
		"MySQL by file": {mysql: true, start: "SOURCE_AUTO_POSITION=0", options: ", ASSIGN_GTIDS_TO_ANONYMOUS_TRANSACTIONS=LOCAL",
			outsideArgs: []string{"--gtid-mode=OFF"}},
	} {
		t.Run(name, f.move)
	}
}

func (f movedFeed) statement(verb, thread string) string {
	if f.mysql {
		return verb + " REPLICA " + thread + " FOR CHANNEL 'feed'"
	}
	return verb + " SLAVE 'feed' " + thread
}

func (f movedFeed) connect(t *testing.T, s, outside *testdb.Server, position string) {
	t.Helper()
	change := "CHANGE MASTER 'feed' TO MASTER_HOST='%s', MASTER_PORT=%d, MASTER_USER='%s', MASTER_PASSWORD='%s', MASTER_SSL=0, %s"
	if f.mysql {
		change = "CHANGE REPLICATION SOURCE TO SOURCE_HOST='%s', SOURCE_PORT=%d, SOURCE_USER='%s', SOURCE_PASSWORD='%s', " +
			"GET_SOURCE_PUBLIC_KEY=1, %s FOR CHANNEL 'feed'"
	}
	s.MustExec(t, fmt.Sprintf(change, outside.Host(), outside.Port(), testdb.ReplUser, testdb.ReplPassword, position+f.options),
		f.statement("START", ""))
}

func (f movedFeed) servers(t *testing.T) (*testdb.Cluster, *testdb.Server) {
	t.Helper()
	options, parallel := testdb.Options{}, "SET GLOBAL slave_parallel_threads=4"
	if f.mysql {
		options.Version, parallel = testdb.MySQL, "SET GLOBAL replica_parallel_workers=4, replica_preserve_commit_order=OFF"
	}
	c := preparedWith(t, 3, options)
	c.Primary().MustExec(t, parallel)
	outside := testdb.New(t, testdb.Options{Name: "outside", Version: options.Version, ServerID: 900, ExtraArgs: f.outsideArgs})
	// Without a key, a repeated row causes no error, and shows in the checksum.
	outside.MustExec(t, outside.ResetLogs(), "CREATE DATABASE fed", "CREATE TABLE fed.t (n INT)")
	f.connect(t, c.Primary(), outside, f.start)
	return c, outside
}

func printed(t *testing.T, pattern, text string) string {
	t.Helper()
	m := regexp.MustCompile(pattern).FindStringSubmatch(text)
	require.NotNil(t, m, "%s has no %s", text, pattern)
	return m[1]
}

func sameFedTable(t *testing.T, source *testdb.Server, servers ...*testdb.Server) {
	t.Helper()
	const checksum = "SELECT CONCAT(COUNT(*), ' rows, ', COALESCE(SUM(CRC32(n)), 0)) FROM fed.t"
	want := source.MustQuery(t, checksum)
	for _, s := range servers {
		var got string
		for end := time.Now().Add(waitLimit(5 * time.Second)); got != want && time.Now().Before(end); time.Sleep(50 * time.Millisecond) {
			got, _ = s.QueryString(t.Context(), checksum)
		}
		require.Equal(suite.Safety(t), want, got, "%s and %s", source.Name(), s.Name())
	}
}

func (f movedFeed) move(t *testing.T) {
	c, outside := f.servers(t)
	s1, s2, s3 := c.Servers[0], c.Servers[1], c.Servers[2]
	m := patient(t, configOf(c, slower))
	rows := 0
	insert := func(n int) {
		for range n {
			rows++
			outside.MustExec(t, fmt.Sprintf("INSERT INTO fed.t VALUES (%d)", rows))
		}
	}
	insert(10)
	sameFedTable(t, outside, s1, s2, s3)
	until(t, m, 10*time.Second, "the feed is seen", hasFault("external_source", "s1"))
	refusal := refusedAs(t, m, atOnceTo("s2"), "external_source")
	require.False(t, refusal.Force)
	require.NotContains(t, refusal.Remedy, "--force")

	// The appliers stop in the middle of a backlog, and the channel receives more after that.
	s1.MustExec(t, f.statement("STOP", "SQL_THREAD"))
	insert(300)
	s1.MustExec(t, f.statement("START", "SQL_THREAD"))
	suite.Eventually(t, func(t testing.TB) bool {
		return s1.MustQuery(t, "SELECT COUNT(*) > 20 FROM fed.t") == "1"
	}, time.Minute, time.Millisecond, "the appliers have begun")
	s1.MustExec(t, f.statement("STOP", "SQL_THREAD"))
	insert(20)
	refusedAs(t, m, atOnceTo("s2"), "external_source")
	s1.MustExec(t, printed(t, `run (STOP .*) on s1`, refusal.Remedy))
	t.Logf("s1 has applied %s of %d rows", s1.MustQuery(t, "SELECT COUNT(*) FROM fed.t"), rows)
	insert(10)

	rec := ended(t, m, accepted(t, m, atOnceTo("s2")).ID, time.Minute)
	require.Equal(t, operation.Done, rec.Outcome, "%+v", rec)
	for _, step := range rec.Steps {
		require.NotEqual(t, operation.Failed, step.Outcome, "%+v", rec)
	}
	write, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	require.NoError(t, s2.Exec(write, "CREATE DATABASE after_it"))
	sameFedTable(t, s1, s2, s3)

	warnings := strings.Join(rec.Warnings, "\n")
	t.Log(warnings)
	f.connect(t, s2, outside, printed(t, `continues with (.*)`, warnings))
	insert(10)
	sameFedTable(t, outside, s2, s1, s3)
	s1.MustExec(t, printed(t, `\((RESET .*?)\)`, warnings))
	insert(1)
	sameFedTable(t, outside, s2, s1, s3)
	until(t, m, 20*time.Second, "both follow s2, and neither is errant", func(v monitor.View) bool {
		return replicates("s1", "s2")(v) && replicates("s3", "s2")(v) && !hasFault("errant", "s1")(v) && !hasFault("errant", "s3")(v)
	})
}

// TestUnloggedFeedPositionIsMovedAsPrinted has a MariaDB feed that was seeded in one domain, and ends with a filtered
// transaction in another.
func TestUnloggedFeedPositionIsMovedAsPrinted(t *testing.T) {
	suite.Extended(t)
	t.Parallel()
	f, c := movedFeed{}, prepared(t, 3)
	s1, s2, s3 := c.Servers[0], c.Servers[1], c.Servers[2]
	if s1.MySQL() {
		t.Skip("MySQL logs an empty transaction by itself")
	}
	outside := testdb.New(t, testdb.Options{Name: "outside", ServerID: 900, ExtraArgs: []string{"--gtid-domain-id=7"}})
	seed := []string{"CREATE DATABASE fed", "CREATE TABLE fed.t (n INT)", "CREATE TABLE fed.ignored (n INT)"}
	outside.MustExec(t, append([]string{outside.ResetLogs()}, seed...)...)
	outside.MustExec(t, "SET SESSION gtid_domain_id=8", "INSERT INTO fed.t VALUES (1)", "SET SESSION gtid_domain_id=DEFAULT")
	s1.MustExec(t, append(seed, "INSERT INTO fed.t VALUES (1)", "SET GLOBAL gtid_slave_pos=CONCAT(@@gtid_binlog_pos, ',"+
		outside.MustQuery(t, "SELECT @@gtid_binlog_pos")+"')")...)
	f.connect(t, s1, outside, "MASTER_USE_GTID=slave_pos")
	s1.MustExec(t, f.statement("STOP", ""), "SET GLOBAL feed.replicate_ignore_table='fed.ignored'", f.statement("START", ""))
	outside.MustExec(t, "INSERT INTO fed.t VALUES (2)", "INSERT INTO fed.ignored VALUES (1)")
	require.NoError(t, s1.WaitGTID(t.Context(), outside.MustQuery(t, "SELECT @@gtid_binlog_pos")))
	s1.MustExec(t, f.statement("STOP", ""))

	m := patient(t, configOf(c, slower))
	refusal := refusedAs(t, m, atOnceTo("s2"), "external_source", "without logging that")
	s1.MustExec(t, strings.Split(printed(t, `run (SET .*) on s1`, refusal.Remedy), "; ")...)
	rec := ended(t, m, accepted(t, m, atOnceTo("s2")).ID, time.Minute)
	require.Equal(t, operation.Done, rec.Outcome, "%+v", rec)

	f.connect(t, s2, outside, printed(t, `continues with (.*)`, strings.Join(rec.Warnings, "\n")))
	outside.MustExec(t, "INSERT INTO fed.t VALUES (3)")
	sameFedTable(t, outside, s2, s1, s3)
}
