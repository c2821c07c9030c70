package integration

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// printedSQL matches the statements in a remedy, which are in capitals.
var printedSQL = regexp.MustCompile(`SET (GLOBAL|PERSIST) \w+=\w+(, (GLOBAL|PERSIST) \w+=\w+)*|` +
	`(START|STOP|RESET|CHANGE)( [A-Z_]+\b(=\d+)?| '\w*')+`)

// remedyOf returns the remedy of a fault, blocker or warning; "" if there is none.
func remedyOf(v monitor.View, code string) string {
	if i := slices.IndexFunc(v.Faults, func(f monitor.FaultView) bool { return f.Code == code }); i >= 0 {
		return v.Faults[i].Remedy
	}
	for _, b := range slices.Concat(v.Readiness.Blockers, v.Readiness.PowerRisks) {
		if b.Code == code {
			return b.Remedy
		}
	}
	return ""
}

// mender runs the SQL that a monitor prints for one server.
type mender struct {
	m running
	s *testdb.Server
}

func (p mender) prescription(t *testing.T, code string) []string {
	t.Helper()
	remedy := remedyOf(until(t, p.m, 10*time.Second, code+" has SQL for "+p.s.Name(), func(v monitor.View) bool {
		return printedSQL.MatchString(remedyOf(v, code)) && strings.Contains(remedyOf(v, code), p.s.Name())
	}), code)
	t.Log(remedy)
	return printedSQL.FindAllString(remedy, -1)
}

func (p mender) mend(t *testing.T, code string) {
	t.Helper()
	p.s.MustExec(t, p.prescription(t, code)...)
	until(t, p.m, 10*time.Second, code+" ends", func(v monitor.View) bool { return remedyOf(v, code) == "" })
}

// TestPrintedSQLWorks causes each problem whose remedy is SQL, and runs that SQL. All replicas must replicate afterwards.
func TestPrintedSQLWorks(t *testing.T) {
	onBothFlavors(t, func(t *testing.T, c *testdb.Cluster) {
		s1, s2, s3 := c.Servers[0], c.Servers[1], c.Servers[2]
		// Only s3 can be promoted, so that no_candidate has its remedy.
		m := start(t, configOf(c, slower, byHand, func(cfg *monitor.Config) { cfg.Servers[1].Promotion = topology.MustNot }))
		healthy := allOf(settled, replicates("s2", "s1"), replicates("s3", "s1"))
		until(t, m, 10*time.Second, "settles", healthy)
		primary, replica := mender{m, s1}, mender{m, s3}
		source, follower := "master", "slave"
		if s1.MySQL() {
			source, follower = "source", "replica"
		}
		after := func(p mender, code string, cause ...string) func(*testing.T) {
			return func(t *testing.T) { p.s.MustExec(t, cause...); p.mend(t, code) }
		}
		for _, x := range []struct {
			name      string
			onlyMySQL bool
			run       func(*testing.T)
		}{
			{"not_replicating", false, after(replica, "not_replicating", "STOP REPLICA SQL_THREAD")},
			{"writable_beside_primary", false, after(replica, "writable_beside_primary", "SET GLOBAL read_only=0")},
			{"read_only_primary", false, after(primary, "read_only_primary", "SET GLOBAL read_only=1")},
			{"binlog_format", false, after(primary, "binlog_format", "SET GLOBAL binlog_format=MIXED")},
			{"not_durable", false, after(replica, "not_durable", "SET GLOBAL sync_binlog=0, innodb_flush_log_at_trx_commit=2")},
			{"offline_mode", true, after(replica, "offline_mode", "SET GLOBAL offline_mode=1")},
			{"external_source", false, after(replica, "external_source", namedChannel(s3, testdb.FreePort(t)))},
			{"its own address", false, func(t *testing.T) {
				s3.MustExec(t, namedChannel(s3, s3.Port()))
				v := until(t, m, 10*time.Second, "the channel is seen", hasFault("not_replicating", "s3"))
				require.Contains(t, faultText(v, "not_replicating"), "from itself")
				require.False(t, hasFault("external_source", "s3")(v))
				replica.mend(t, "not_replicating")
			}},
			{"until", false, func(t *testing.T) {
				var stopAt string
				if s3.MustExec(t, "STOP REPLICA SQL_THREAD"); s3.MySQL() {
					stopAt = "SQL_AFTER_GTIDS='" + s3.MustQuery(t, "SELECT @@gtid_executed") + "'"
				} else {
					at := mustStatus(t, s3)
					stopAt = fmt.Sprintf("MASTER_LOG_FILE='%s', MASTER_LOG_POS=%s", at["Relay_Master_Log_File"], at["Exec_Master_Log_Pos"])
				}
				s3.MustExec(t, "START REPLICA SQL_THREAD UNTIL "+stopAt)
				keepsRelayLog(t, c, replica, 2)
			}},
			{"delayed", true, func(t *testing.T) {
				s3.MustExec(t, "STOP REPLICA SQL_THREAD", "CHANGE REPLICATION SOURCE TO SOURCE_DELAY=3600", "START REPLICA SQL_THREAD")
				keepsRelayLog(t, c, replica, 3)
			}},
			{"commits_wait", false, func(t *testing.T) {
				for _, s := range c.Replicas() {
					s.MustExec(t, "SET GLOBAL rpl_semi_sync_"+follower+"_enabled=0", "STOP REPLICA IO_THREAD", "START REPLICA IO_THREAD")
				}
				mender{m, s2}.mend(t, "commits_wait")
				s1.MustExec(t, "INSERT INTO app.t VALUES (4, 0)")
				until(t, m, 30*time.Second, "s3 is missed", hasFault("not_acknowledging", "s3"))
				replica.mend(t, "not_acknowledging")
			}},
			{"semi_sync_off", false, after(primary, "semi_sync_off", "SET GLOBAL rpl_semi_sync_"+source+"_enabled=0")},
		} {
			if (s1.MySQL() || !x.onlyMySQL) && !t.Run(x.name, x.run) {
				return
			}
			until(t, m, 20*time.Second, "all replicate after "+x.name, healthy)
			require.NoError(t, c.WaitSync(t.Context()))
		}
	})
}

// namedChannel adds a stopped channel to a port of this host.
func namedChannel(s *testdb.Server, port int) string {
	if s.MySQL() {
		return fmt.Sprintf("CHANGE REPLICATION SOURCE TO SOURCE_HOST='%s', SOURCE_PORT=%d FOR CHANNEL 'other'", s.Host(), port)
	}
	return fmt.Sprintf("CHANGE MASTER 'other' TO MASTER_HOST='%s', MASTER_PORT=%d", s.Host(), port)
}

// keepsRelayLog follows the remedy of no_candidate while a row is in the replica's relay log, and the primary cannot send it again.
func keepsRelayLog(t *testing.T, c *testdb.Cluster, p mender, id int) {
	t.Helper()
	primary, count := c.Primary(), fmt.Sprint("SELECT COUNT(*) FROM app.t WHERE id=", id)
	primary.MustExec(t, fmt.Sprintf("INSERT INTO app.t VALUES (%d, 0)", id))
	logged, err := primary.GTID(t.Context())
	require.NoError(t, err)
	suite.Eventually(t, func(t testing.TB) bool { return hasReceived(t, p.s, logged) }, waitLimit(10*time.Second), poll, "it is received")
	statements := p.prescription(t, "no_candidate")
	require.Equal(t, "0", p.s.MustQuery(t, count))

	primary.MustExec(t, "SET SESSION sql_log_bin=0", "ALTER USER "+testdb.ReplUser+" ACCOUNT LOCK", "SET SESSION sql_log_bin=1")
	endReplicas(t, primary)
	p.s.MustExec(t, statements...)
	suite.Eventually(t, func(t testing.TB) bool { return p.s.MustQuery(t, count) == "1" }, waitLimit(10*time.Second), poll, "it is applied")
	primary.MustExec(t, "SET SESSION sql_log_bin=0", "ALTER USER "+testdb.ReplUser+" ACCOUNT UNLOCK", "SET SESSION sql_log_bin=1")
	until(t, p.m, 20*time.Second, "it is eligible", func(v monitor.View) bool { return remedyOf(v, "no_candidate") == "" })
}

func hasReceived(t testing.TB, s *testdb.Server, position string) bool {
	t.Helper()
	received, err := s.Received(t.Context())
	require.NoError(t, err)
	if s.MySQL() {
		return s.MustQuery(t, "SELECT GTID_SUBSET(?, CONCAT(@@gtid_executed, ',', ?))", position, received) == "1"
	}
	got, err := gtid.ParsePosition(received)
	require.NoError(t, err)
	want, err := gtid.ParsePosition(position)
	require.NoError(t, err)
	return gtid.Backlog(want, got) == 0
}
