package integration

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

func TestFailoverKilledPrimary(t *testing.T) {
	t.Parallel()
	c := prepared(t, 3)
	m := start(t, configOf(c))
	until(t, m, 10*time.Second, "settles", settled)
	second := start(t, configOf(c, named("second")))
	until(t, second, 5*time.Second, "follows", offers("s1"))
	w := writing(t, c, m)

	require.NoError(t, c.Servers[0].Kill())
	v := until(t, m, 10*time.Second, "another primary is offered", func(v monitor.View) bool { return v.Primary != nil && v.Primary.Name != "s1" })
	next := v.Primary.Name
	require.NoError(t, w.WaitAcked(t.Context(), 50))
	until(t, second, 2*time.Second, "the secondary follows", offers(next))
	other := map[string]string{"s2": "s3", "s3": "s2"}[next]
	until(t, m, 5*time.Second, "the other replica is repointed", replicates(other, next))

	require.NoError(t, c.Servers[0].Restart(t.Context()))
	until(t, m, 20*time.Second, "the old primary is rejoined", replicates("s1", next))
	require.NoError(t, w.WaitAcked(t.Context(), 50))
	report := w.Stop()
	t.Logf("%+v", report)
	inSync(t, c, next)
	nothingLost(t, w, c.Servers...)
	require.Len(t, report.Outages, 1)
	require.Equal(t, operation.Done, endOfLast(t, m, operation.Failover).Outcome)
}

func TestSwitchoverUnderLoad(t *testing.T) {
	t.Parallel()
	c := prepared(t, 3)
	m := start(t, configOf(c))
	until(t, m, 10*time.Second, "settles", settled)
	w := writing(t, c, m)

	for _, to := range []string{"s2", "s3", "s1"} {
		before := until(t, m, 5*time.Second, "a primary is offered", settled).Primary.Name
		reply, err := m.Command(t.Context(), monitor.Command{Action: monitor.ActSwitchover, Server: to})
		require.NoError(t, err)
		require.NotEmpty(t, reply.ID)
		until(t, m, 5*time.Second, to+" is offered", offers(to))
		until(t, m, 5*time.Second, "the old primary follows", replicates(before, to))
		until(t, m, 5*time.Second, "it ends", func(v monitor.View) bool { return v.Operations.Running == nil })
		rec := endOf(t, m, reply.ID, 5*time.Second)
		require.Equal(t, operation.Done, rec.Outcome, "%+v", rec)
		unwarned(t, rec)
		require.NoError(t, w.WaitAcked(t.Context(), 50))
	}
	report := w.Stop()
	t.Logf("%+v", report)
	inSync(t, c, "s1")
	nothingLost(t, w, c.Servers...)
}
