package integration

import (
	_ "embed"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
)

//go:embed testdata/mysql-hosts.sh
var mysqlHosts string

// mysqlSandbox writes mysql for mariadb, as the guide tells its reader to. The hosts share one daemon, which listens on loopback.
var mysqlSandbox = strings.NewReplacer("mariadb", "mysql",
	"db1,db2,db3", "127.0.0.1:3401,127.0.0.1:3402,127.0.0.1:3403",
	"db1:3306", "127.0.0.1:3401", "db2:3306", "127.0.0.1:3402", "db3:3306", "127.0.0.1:3403",
	"-h db3 -P 4006", "-h127.0.0.1 -P4006", "@@hostname", `CONCAT("s", @@port - 3401 + 1)`,
	"db1", "s1", "db2", "s2", "db3", "s3", `"${LOCKSTEP_ADDRESS%:*}"`, "$LOCKSTEP_SERVER",
	"--secrets etc --remote .", "--secrets .", "etc/lockstep.toml", "lockstep.toml",
	"3e11fa47-71ca-11e1-9e33-c80aa9429562:4711", "$(cat mistake)")

// mysqlTutorial starts three empty MySQL servers.
func mysqlTutorial(t *testing.T) *tutorial {
	t.Helper()
	suite.Extended(t)
	installed, err := testdb.Installed(testdb.MySQL)
	if err != nil {
		suite.Missing(t, err.Error())
	}
	u := newTutorial(t)
	u.flavor, u.hosts = "MySQL", mysqlSandbox
	programs := t.TempDir()
	for name, script := range map[string]string{
		"ssh":         u.onHosts(`ssh "$@"`),
		"mysqld":      `exec '` + installed + `/base/sbin/mysqld' "$@"`,
		"mysqlbinlog": `for a; do shift; [ ! -e "$a" ] || a=$PWD/$a; set -- "$@" "$a"; done; ` + mysqlbinlog(t) + ` --no-defaults "$@"`,
	} {
		require.NoError(t, os.WriteFile(filepath.Join(programs, name), []byte("#!/usr/bin/env bash\n"+script+"\n"), 0o700))
	}
	u.bin += ":" + programs
	u.run(mysqlHosts)
	return u
}

// sql runs statements as root on a server.
func (u *tutorial) sql(server, statements string) string {
	u.t.Helper()
	return strings.TrimSpace(u.run("mariadb --no-defaults -uroot -NB -S " + server + `/sock -e "` + statements + `"`))
}

// refused pastes the last block of a section into a shell that goes on after an error, and returns the output of its failure.
func (u *tutorial) refused(page, heading string) string {
	u.t.Helper()
	blocks := u.procedure(page, heading, "\n## ")
	return u.failure(blocks[len(blocks)-1])
}

func (u *tutorial) failure(block []string) string {
	u.t.Helper()
	return u.run("set +e; exec 2>&1\n" + block[2] + "[ $? != 0 ]")
}

// haveRows requires that the replicas catch up, and that every server then has these rows in app.t.
func (u *tutorial) haveRows(rows string) {
	u.t.Helper()
	logged := u.sql("s1", "SELECT REPLACE(@@gtid_executed, CHAR(10), '')")
	for _, s := range []string{"s1", "s2", "s3"} {
		require.Equal(suite.Safety(u.t), "0", u.sql(s, "SELECT WAIT_FOR_EXECUTED_GTID_SET('"+logged+"', 120)"), s)
		require.Equal(suite.Safety(u.t), rows, u.sql(s, "SELECT GROUP_CONCAT(id ORDER BY id) FROM app.t"), s)
	}
}

// TestGuideOnMySQL follows the guide through set-up, backup, restore, point-in-time recovery and removal.
func TestGuideOnMySQL(t *testing.T) {
	const production, backups, recovery = "start/production.md", "operate/backups.md", "special/point-in-time.md"
	u := mysqlTutorial(t)
	app := func(statements string) { u.run(stockClient + ` -P4006 -e "` + statements + `"`) }

	// Packages, timers, TLS and mail need real hosts: see deploy/install.
	u.follow(production, "On MySQL, also load", "## 5.")
	u.run(u.onHosts("systemctl enable --now lockstepd"))
	u.follow(production, "## 6.", "## 8.")
	u.sql("s1", "CREATE USER app IDENTIFIED BY 'app-secret'; GRANT ALL ON app.* TO app; CREATE DATABASE app; "+
		"CREATE TABLE app.t (id INT PRIMARY KEY); INSERT INTO app.t VALUES (1); CREATE TABLE app.old (id INT) ENGINE=MyISAM")
	u.haveRows("1")

	u.run("lockstepctl wait healthy")
	u.followBlocks(backups, u.procedure(backups, "## Taking a backup", "\n## ")[:1])
	require.Contains(t, u.refused(backups, "## Taking a backup"), "not InnoDB: app\told")
	u.sql("s1", "DROP TABLE app.old")
	u.haveRows("1")
	u.run("lockstepctl wait healthy")
	u.follow(backups, "## Taking a backup", "\n## ")

	// As a replica, s2 would skip this row, which has its server_id.
	u.run("lockstepctl switchover s2")
	app("INSERT INTO app.t VALUES (2)")
	u.run("lockstepctl wait ready; lockstepctl switchover s1; lockstepctl wait healthy")
	app("INSERT INTO app.t VALUES (3)")

	u.sql("s3", "SET PERSIST max_binlog_size=8388608")
	u.run("chmod 751 s3/data; mv backup.tar whole.tar; head -c 1000000 whole.tar >backup.tar")
	u.followBlocks(backups, u.procedure(backups, "## Restoring a server", "\n## ")[:1])
	u.run("mv s3/conf.d/zz-lockstep.cnf drop-in")
	require.Contains(t, u.refused(backups, "## Restoring a server"), "my.cnf does not set super-read-only")
	u.haveRows("1,2,3")
	u.run("mv drop-in s3/conf.d/zz-lockstep.cnf")
	require.Contains(t, u.refused(backups, "## Restoring a server"), "Unexpected EOF")
	require.Contains(t, u.run("lockstepctl list servers"), "Maintenance")
	u.run("test -e s3/replaced.*/app/t.ibd; mv whole.tar backup.tar")
	u.follow(backups, "## Restoring a server", "\n## ")
	require.Equal(t, "751\n", u.run("stat -c %a s3/data"))
	u.haveRows("1,2,3")

	// If this event ran during the replay, each server would have transactions of its own.
	u.sql("s1", "CREATE TABLE app.ticks (id SERIAL); CREATE EVENT app.tick ON SCHEDULE EVERY 1 SECOND DO INSERT INTO app.ticks VALUES ()")
	u.sql("s1", "FLUSH BINARY LOGS; INSERT INTO app.t VALUES (4); DELETE FROM app.t; FLUSH BINARY LOGS; INSERT INTO app.t VALUES (5)")
	u.follow(recovery, "## 1.", "## 2.")
	u.run("mv purged noted; touch purged")
	require.Contains(t, u.failure(u.procedure(recovery, "## 2.", "## 3.")[0]), "purged is missing or empty")
	require.Contains(t, u.refused(recovery, "## 3."), "purged is missing or empty")
	u.run("mv noted purged")
	u.follow(recovery, "## 2.", "## 3.")
	mistake := u.run(`mysqlbinlog -v binlogs/* |
		awk -F "'" '/GTID_NEXT/ { id = $2 } /^### DELETE FROM .app.\..t.$/ { printf "%s", id; exit }'`)
	require.Contains(t, u.refused(recovery, "## 1."), "File exists", "a second run must not overwrite the saved logs")
	u.run("echo " + mistake + "000 >mistake")
	require.Contains(t, u.refused(recovery, "## 3."), "the logs do not have that GTID")
	u.run("echo " + mistake + " >mistake; mv purged none-purged; cp mistake purged")
	require.Contains(t, u.refused(recovery, "## 3."), "the logs do not reach back")
	u.run("mv none-purged purged")
	u.sql("s1", "CHANGE REPLICATION SOURCE TO SOURCE_HOST='127.0.0.1', SOURCE_PORT=3402")
	require.Contains(t, u.refused(recovery, "## 3."), "s1 is a replica")
	u.sql("s1", "RESET REPLICA ALL")
	u.follow(recovery, "## 3.", "## 4.")
	for _, s := range []string{"s1", "s2", "s3"} {
		require.Equal(suite.Safety(t), "1\t0", u.sql(s, "SELECT @@super_read_only, COUNT(*) FROM mysql.slave_master_info"), s)
	}
	u.follow(recovery, "## 4.", "")
	u.run("lockstepctl wait healthy; lockstepctl wait ready")
	app("INSERT INTO app.t VALUES (6)")
	u.haveRows("1,2,3,4,6")
	require.Equal(t, "ON\tENABLED", u.sql("s1", "SELECT @@event_scheduler, STATUS FROM information_schema.EVENTS"))
	u.sql("s1", "DROP EVENT app.tick")

	u.sql("s1", "CREATE USER repl IDENTIFIED BY 'repl-secret'; GRANT REPLICATION SLAVE ON *.* TO repl") // the reader's own account
	u.follow("special/removing.md", "# Removing Lockstep", "")
	u.sql("s2", "STOP REPLICA")
	u.sql("s3", "STOP REPLICA")
	u.sql("s1", "INSERT INTO app.t VALUES (7)") // waits for no replica
	u.run("./restart s1")
	u.sql("s1", "INSERT INTO app.t VALUES (8)") // the primary starts writable
	u.run("./restart s2; ./restart s3")
	u.haveRows("1,2,3,4,6,7,8")
	require.Equal(t, "8388608\t0\t0", u.sql("s3", "SELECT @@max_binlog_size, "+
		"(SELECT COUNT(*) FROM performance_schema.persisted_variables), COUNT(*) FROM mysql.user WHERE User LIKE 'lockstep%'"))
}
