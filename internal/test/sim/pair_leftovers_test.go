package sim

import (
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/app/recovery"
	"github.com/lockstep-ha/lockstep/internal/base/members"
	"github.com/lockstep-ha/lockstep/internal/base/statetable"
	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/monitor"
)

// These tests concern copies of the row "alone" that outlast their claim, and commands that could go around the row.

// withSpare adds a third server, which the test removes and can add again.
func withSpare(o *Options) { o.Servers, o.Members = 3, true }

// addBeside adds a server to the cluster of a primary, and waits for the result.
func (c *cluster) addBeside(t *testing.T, primary *server, name string) {
	t.Helper()
	for _, action := range []members.Action{members.Add, members.Attach} {
		c.requestOn(t, primary, action, name)
		c.pass(30 * time.Second)
	}
}

// dieAlone lets s1 crash while it confirms commits alone. s2 is back soon afterwards.
func (c *cluster) dieAlone(t *testing.T, s1, s2 *server) {
	t.Helper()
	c.command(c.leader(), switchFrom(s2.name))
	c.pass(3 * time.Second)
	c.shutDown(s2, 10*time.Second)
	c.pass(3 * time.Second)
	c.requireAlone(t, s1)
	s1.crash("crash")
	c.pass(30 * time.Second)
}

func (c *cluster) requireServes(t *testing.T, s *server) {
	t.Helper()
	require.Nil(t, c.w.failed)
	require.NotNil(t, c.leader())
	offered, _, _ := c.leader().Primary()
	require.Equal(t, s.name, offered.Name, c.leader().View().Reason)
	require.True(t, c.confirmsOn(s))
}

func TestWaitingSideOfAPairGetsNoServer(t *testing.T) {
	t.Parallel()
	eachPair(t, "split", []string{"pair"}, withSpare, func(t *testing.T, c *cluster, s1, s2 *server) {
		c.remove(t, "s3")
		c.rest()
		c.split(1<<s1.index|1<<2|1<<len(c.servers), time.Hour)
		c.pass(30 * time.Second)
		c.addBeside(t, s1, "s3")
		require.False(t, c.confirmsOn(s1))
		c.requireAlone(t, s2)
	})
}

func TestRestartedPrimaryOfAPairWaitsForItsPartner(t *testing.T) {
	t.Parallel()
	eachPair(t, "both crash", []string{"pair"}, unchanged, func(t *testing.T, c *cluster, s1, s2 *server) {
		s2.crash("crash")
		c.crash(s1, false, 5*time.Second)
		c.pass(time.Minute)
		require.True(t, s1.readOnly, "s2 may have been promoted")
		require.Contains(t, c.faults(), "read_only_primary s1")
		s2.boot()
		c.pass(30 * time.Second)
		c.requireServes(t, s1)
	})
}

// The crash removes a waiting commit that the partner has, and the partner's rows cannot be compared without a primary.
func TestRemedyWhenThePrimaryOfAPairCrashesDuringAFlashback(t *testing.T) {
	t.Parallel()
	for _, layout := range pairLayouts {
		t.Run(layout, func(t *testing.T) {
			t.Parallel()
			c := newPair(t, layout, "MariaDB", func(o *Options) { o.Members, o.Rebuild, o.Layout.NoAcknowledger = true, false, "wait" })
			s1, s2 := c.servers[0], c.servers[1]
			s1.undoing.compareFails = true
			cutOffAmidWrites(c)
			c.rest()
			c.net.heal()
			c.pass(30 * time.Second)
			require.True(t, s1.follows(s2) && s1.undoing.unverified)
			confirmed := c.commitOn(s2)
			c.pass(time.Second)
			c.loseAcks(s2, 2*time.Second)
			c.commitOn(s2)
			c.pass(500 * time.Millisecond)
			c.crash(s2, false, time.Second)
			c.pass(20 * time.Second)
			require.True(t, confirmed.acked && s2.readOnly)
			require.Contains(t, c.leader().View().Diagnoses[0].String(), "lockstepctl recover s2 --config FILE --force")

			require.NoError(t, c.recoverAs(t, recovery.Request{Server: s2.name, Force: true}, -1))
			c.serves(t, s2, confirmed)
		})
	}
}

func TestRevocationInAPairRecordsItsStopsFirst(t *testing.T) {
	t.Parallel()
	eachPair(t, "partition", []string{"delayed"}, unchanged, func(t *testing.T, c *cluster, _, s2 *server) {
		recorded := ""
		c.onStatement = func(_ *instance, s *server, sql string) {
			if strings.HasSuffix(sql, "IO_THREAD") {
				c.onStatement, recorded = nil, s.state[statetable.StopsName].value
			}
		}
		cutOffAmidWrites(c)
		c.pass(20 * time.Second)
		c.requireAlone(t, s2)
		require.Contains(t, recorded, `"s3"`)
	})
}

func TestClaimThatWasGivenUpDoesNotReturn(t *testing.T) {
	t.Parallel()
	suite.Extended(t)
	eachPair(t, "forced failover", []string{"pair"}, withSpare, func(t *testing.T, c *cluster, s1, s2 *server) {
		c.remove(t, "s3")
		c.rest()
		c.dieAlone(t, s1, s2)
		require.Empty(t, c.ask(monitor.Command{Action: monitor.ActFailover, Force: true}))
		c.addBeside(t, s2, "s3")
		s1.boot()
		c.pass(time.Minute)
		c.requireServes(t, s2)
	})
	eachPair(t, "recover", []string{"pair"}, withSpare, func(t *testing.T, c *cluster, s1, s2 *server) {
		c.remove(t, "s3")
		c.rest()
		c.dieAlone(t, s1, s2)
		c.check.giveUp(s1)
		require.NoError(t, c.recoverAs(t, recovery.Request{Server: s2.name, Force: true}, -1))
		c.rest()
		c.addBeside(t, s2, "s3")
		s1.boot()
		c.pass(time.Minute)
		c.addBeside(t, s2, s1.name)
		c.replaceMonitors()
		c.pass(time.Minute)
		c.requireServes(t, s2)
	})
}

func TestBackupOnTheThirdVoteOutlastsAClaim(t *testing.T) {
	t.Parallel()
	suite.Extended(t)
	reunite := func(t *testing.T, c *cluster, s2 *server) {
		c.beginMaintenance(s2)
		c.pass(10 * time.Second)
		c.backUp(c.servers[2], 2*time.Minute)
		c.command(c.leader(), monitor.Command{Action: monitor.ActMaintenance, Server: s2.name})
		c.pass(30 * time.Second)
		require.Equal(t, "s1", c.servers[2].named())
	}
	eachPair(t, "the primary crashes", thirdVotes, unchanged, func(t *testing.T, c *cluster, s1, s2 *server) {
		reunite(t, c, s2)
		s1.crash("crash")
		c.pass(30 * time.Second)
		c.requireAlone(t, s2)
		c.requireLossless(t)
	})
	eachPair(t, "the backup ends", thirdVotes, unchanged, func(t *testing.T, c *cluster, _, s2 *server) {
		reunite(t, c, s2)
		c.pass(2 * time.Minute)
		require.Empty(t, c.servers[2].named())
	})
}

func TestRestoredCopyOfTheRowIsCleared(t *testing.T) {
	t.Parallel()
	c := scripted(t, asPrepared)
	dead := c.servers[0]
	dead.crash("crash")
	c.rest()
	primary, replica := c.servers[1], c.servers[2]
	if c.primary() != primary {
		primary, replica = replica, primary
	}
	replica.state[statetable.AloneName] = stateRow{value: `{"server":"` + dead.name + `"}`, version: "7"}
	c.replaceMonitors()
	c.pass(time.Minute)
	c.requireServes(t, primary)
	require.Empty(t, replica.named())
}

func TestResetDoesNotGoAroundAClaim(t *testing.T) {
	t.Parallel()
	eachPair(t, "forced", []string{"pair"}, unchanged, func(t *testing.T, c *cluster, s1, s2 *server) {
		c.dieAlone(t, s1, s2)
		refusal := c.ask(monitor.Command{Action: monitor.ActResetReplication, Server: s2.name, Force: true})
		require.Contains(t, refusal, "lockstepctl recover s2")
	})
}

func TestPrimaryWithoutFreeConnectionsGoesOnAlone(t *testing.T) {
	t.Parallel()
	eachPair(t, "full", []string{"witness"}, unchanged, func(t *testing.T, c *cluster, s1, s2 *server) {
		s2.crash("crash")
		s1.full = c.w.now + time.Hour
		c.pass(15 * time.Second)
		require.NotContains(t, []string{"", "151"}, s1.maxConnections)
		s1.full = 0 // a simulated server stays full whatever its limit is
		c.pass(15 * time.Second)
		require.Equal(t, "151", s1.maxConnections)
		c.requireAlone(t, s1)
	})
}

// TestSuspensionOutlastsAnOlderMonitor writes what release 0.10.0 records if it leads while s1 is alone.
func TestSuspensionOutlastsAnOlderMonitor(t *testing.T) {
	t.Parallel()
	c := newPair(t, "pair", "MariaDB", unchanged)
	c.stopReplica(t, (*cluster).beginMaintenance)
	c.killMonitors()
	for _, s := range c.servers {
		row := s.state[statetable.SemiSyncName]
		version, err := strconv.Atoi(row.version)
		require.NoError(t, err)
		row.value, row.version = strings.Replace(row.value, `"on":true`, `"on":false`, 1), strconv.Itoa(version+1)
		s.state[statetable.SemiSyncName] = row
	}
	c.requireLossless(t)
}
