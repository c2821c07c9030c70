package integration

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
)

// TestStopRemoveAndStandby stops and starts the quick start's cluster, removes Lockstep from it, and makes a standby of its replicas.
func TestStopRemoveAndStandby(t *testing.T) {
	u := protectedTutorial(t)
	const insert = " -e 'INSERT INTO app.t SELECT MAX(id) + 1 FROM app.t; SELECT COUNT(*), @@port - 3401 + 1 FROM app.t'"
	root := func(server, sql string) string {
		return "mariadb --no-defaults -uroot -NB -S " + server + `/sock -e "` + sql + `"`
	}

	u.follow("operate/maintenance.md", "## Stopping and starting the cluster", "")
	require.Equal(suite.Safety(t), "3\t2\n", u.run(stockClient+" -P4006"+insert), "the same primary takes writes")

	u.run(root("s2", "GRANT REPLICATION SLAVE ON *.* TO repl@'%' IDENTIFIED BY 'repl-secret'")) // the reader's own account
	u.follow("special/removing.md", "# Removing Lockstep", "")
	u.run(root("s1", "STOP SLAVE") + "; " + root("s3", "STOP SLAVE"))
	require.Equal(suite.Safety(t), "4\t2\n", u.run(stockClient+" -P3402"+insert), "a commit waits for no replica")
	u.run("./restart s2")
	require.Equal(suite.Safety(t), "5\t2\n", u.run(stockClient+" -P3402"+insert), "the primary starts writable")
	u.run(root("s1", "START SLAVE") + "; " + root("s3", "CHANGE MASTER TO MASTER_PORT=3401; START SLAVE"))
	u.awaitRows(5)
	require.Equal(t, "0\n", u.run(root("s3", "SELECT COUNT(*) FROM mysql.user WHERE User LIKE 'lockstep%'")))

	u.follow("setup/standby.md", "## Set it up", "")
	require.NotRegexp(t, `read_only=0|make \S+ writable`, u.run("lockstepctl check --config lockstep.toml; lockstepctl explain"))
	u.run("lockstepctl wait healthy; " + root("s1", "STOP SLAVE; RESET SLAVE ALL"))
	u.run("until [ $(lockstepctl status | grep -c 'WARNING.* no longer replicates') = 1 ]; do sleep 0.1; done")
	u.run(root("s1", "SET GLOBAL read_only=0") + "; lockstepctl wait primary s1")
	require.Equal(suite.Safety(t), "6\t1\n", u.run(stockClient+" -P4006"+insert))
}
