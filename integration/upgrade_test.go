package integration

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
)

// TestSwitchoverDuringDump: a dump has locked the primary, and its account may not write to a read-only
// server, so that it goes on. The former primary replicates once it has ended.
func TestSwitchoverDuringDump(t *testing.T) {
	t.Parallel()
	c := preparedWith(t, 3, testdb.Options{Accounts: []testdb.Account{account("dump", "RELOAD, SELECT ON *.*")}})
	c.Primary().MustExec(t, "CREATE DATABASE shop")
	require.NoError(t, c.WaitSync(t.Context()))
	m := leader(t, configOf(c, slower))
	dump := mustConnect(t, c.Primary(), "dump")
	dump.exec(readLock)
	refusedAs(t, m, to("s2"), "primary_locked")
	cmd := to("s2")
	cmd.Force = true
	endOf(t, m, accepted(t, m, cmd).ID, 10*time.Second)
	until(t, m, 10*time.Second, "s2 is offered", offers("s2"))
	dump.exec("UNLOCK TABLES")
	until(t, m, 15*time.Second, "the former primary follows", replicates("s1", "s2"))
}

// TestFailoverInTheMiddleOfAnUpgrade: the former primary is yet to be upgraded, and cannot apply what the
// new one sends. That keeps no upgraded replica from being promoted.
//
// Unprepared: the servers have different versions.
func TestFailoverInTheMiddleOfAnUpgrade(t *testing.T) {
	t.Parallel()
	suite.Extended(t)
	versions := []string{"10.5", "11.8", "11.8"}
	for _, v := range versions {
		testdb.NeedVersion(t, v)
	}
	c := operated(t, 3, func(i int, o *testdb.Options) { o.Version = versions[i] })
	c.Primary().MustExec(t, "CREATE DATABASE shop")
	require.NoError(t, c.WaitSync(t.Context()))
	m := leader(t, configOf(c, operating, slower, policy(trusted)))
	endOf(t, m, accepted(t, m, to("s2")).ID, 10*time.Second)
	c.Servers[1].MustExec(t, "CREATE TABLE shop.t (id INT PRIMARY KEY)")
	v := until(t, m, 10*time.Second, "s1 does not know its collation", hasFault("not_replicating", "s1"))
	f, _ := faultOf(v, "not_replicating", "s1")
	require.Contains(t, f.Remedy, "upgrade it")
	require.NoError(t, c.Servers[1].Kill())
	until(t, m, 20*time.Second, "s3 is the primary", offers("s3"))
}
