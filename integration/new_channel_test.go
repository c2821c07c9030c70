package integration

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/monitor"
)

// receiveWithoutApplying leaves a MariaDB replica as a repointing does if its SQL thread was stopped before.
func receiveWithoutApplying(t *testing.T, s, source *testdb.Server) {
	t.Helper()
	s.MustExec(t, "STOP SLAVE", s.ChangeSource(source.Host(), source.Port()), "START SLAVE IO_THREAD")
}

func TestNewChannelThatOnlyReceivesSurvivesAFailover(t *testing.T) {
	t.Parallel()
	c := prepared(t, 3)
	p, s2, s3 := c.Servers[0], c.Servers[1], c.Servers[2]
	m := leader(t, configOf(c))
	w := writing(t, c, m)
	receiveWithoutApplying(t, s3, p)
	require.NoError(t, w.WaitAcked(t.Context(), 50))
	until(t, m, 10*time.Second, "s3 only receives", hasFault("not_replicating", "s3"))
	until(t, m, 10*time.Second, "it is ready", readyToFailOver)

	s2.MustExec(t, "STOP SLAVE IO_THREAD") // from now on, only the relay log of s3 has the confirmed commits
	require.NoError(t, w.WaitAcked(t.Context(), 50))
	require.NoError(t, p.Kill())
	s2.MustExec(t, "START SLAVE IO_THREAD")

	v := until(t, m, 10*time.Second, "s1 is replaced", otherThan("s1"))
	w.Stop()
	nothingLost(t, w, byName(t, c, v.Primary.Name))
}

// The failover stops the IO thread of s3, which discards nothing.
func TestNewChannelThatOnlyReceivesLetsAHungPrimaryBeReplaced(t *testing.T) {
	t.Parallel()
	c := prepared(t, 3)
	p, s3 := c.Servers[0], c.Servers[2]
	m := leader(t, configOf(c))
	w := writing(t, c, m)
	receiveWithoutApplying(t, s3, p)
	require.NoError(t, w.WaitAcked(t.Context(), 50))
	w.Stop()
	until(t, m, 10*time.Second, "s3 only receives", hasFault("not_replicating", "s3"))
	until(t, m, 10*time.Second, "it is ready", readyToFailOver)

	require.NoError(t, p.Freeze())

	v := until(t, m, 30*time.Second, "s1 is replaced", otherThan("s1"))
	nothingLost(t, w, byName(t, c, v.Primary.Name))
	require.NoError(t, p.Kill())
}

func TestNewChannelThatDiscardsWhatItReceivedBlocksAFailover(t *testing.T) {
	t.Parallel()
	c := prepared(t, 3)
	p, s2, s3 := c.Servers[0], c.Servers[1], c.Servers[2]
	m := leader(t, configOf(c, byHand))
	w := writing(t, c, m)
	receiveWithoutApplying(t, s3, p)
	s2.MustExec(t, "STOP SLAVE IO_THREAD")
	require.NoError(t, w.WaitAcked(t.Context(), 50))
	ticksLater(t, m, 2, func(monitor.View) {})

	require.NoError(t, p.Kill())
	s2.MustExec(t, "START SLAVE IO_THREAD")
	s3.MustExec(t, "STOP SLAVE", "START SLAVE IO_THREAD")

	until(t, m, 10*time.Second, "s1 has failed", func(v monitor.View) bool { return v.Operations.Failed })
	require.Eventually(suite.Safety(t), func() bool {
		_, err := m.Command(t.Context(), monitor.Command{Action: monitor.ActFailover, DryRun: true})
		return err != nil && contains(err.Error(), "s3 had received", "has discarded it, and s2 does not have it")
	}, time.Minute, poll, "the failover is refused for that")
}
