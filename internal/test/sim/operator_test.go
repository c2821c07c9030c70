package sim

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// The tests in this file give commands to a monitor and check its replies.

// underPolicy is a scripted cluster whose monitors have restarted with a changed policy.
func underPolicy(t *testing.T, options func(*Options), change func(*operation.Policy)) *cluster {
	t.Helper()
	c := scripted(t, options)
	c.configure = func(_ *instance, cfg *monitor.Config) []monitor.Option {
		change(&cfg.Policy)
		return nil
	}
	c.replaceMonitors()
	c.rest()
	return c
}

// manualOnly leaves every change to the operator.
func manualOnly(p *operation.Policy) {
	p.AutoFailover, p.AutoRejoin, p.EnforceReadOnly, p.EnforceWritable = false, false, false, false
}

// replyTo gives a command to a monitor, and lets enough time pass for the reply.
func (c *cluster) replyTo(t *testing.T, m *instance, cmd monitor.Command) (reply monitor.Reply, err error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if cmd.Action == monitor.ActAcknowledge {
		c.acknowledged = c.w.now
	}
	m.asked = make(chan struct{}, 1)
	done := make(chan struct{})
	go func() {
		defer close(done)
		reply, err = m.Command(ctx, cmd)
	}()
	select {
	case <-m.asked:
	case <-done:
	}
	m.asked = nil
	m.Wake()
	c.pass(c.opt.Interval + c.opt.Timeout)
	<-done
	require.Nil(t, c.w.failed)
	return reply, err
}

func (c *cluster) mustAccept(t *testing.T, cmd monitor.Command) monitor.Reply {
	t.Helper()
	reply, err := c.replyTo(t, c.leader(), cmd)
	require.NoError(t, err, "%+v", cmd)
	return reply
}

// mustFinish gives a command that starts an operation, and returns the record of its success.
func (c *cluster) mustFinish(t *testing.T, cmd monitor.Command) operation.Record {
	t.Helper()
	reply := c.mustAccept(t, cmd)
	c.rest()
	record, _ := c.leader().Operation(reply.ID)
	require.Equal(t, operation.Done, record.Outcome, "%+v", record)
	require.Equal(t, reply.Plan.Overrides, record.Overrides)
	return record
}

func (c *cluster) mustRefuse(t *testing.T, cmd monitor.Command, code, text string) operation.Refusal {
	t.Helper()
	_, err := c.replyTo(t, c.leader(), cmd)
	var refused *operation.RefusedError
	require.ErrorAs(t, err, &refused, "%+v", cmd)
	require.ErrorContains(t, err, text)
	for _, r := range refused.Refusals {
		if r.Code == code {
			return r
		}
	}
	require.FailNow(t, "refused for another reason than "+code, "%v", err)
	return operation.Refusal{}
}

// starAround requires that a server is the primary, and that all others are its read-only replicas.
func (c *cluster) starAround(t *testing.T, p *server) {
	t.Helper()
	c.offered(t, p, "at the end")
	require.Empty(t, p.links)
	for _, s := range c.servers {
		require.True(t, s == p || s.readOnly && s.follows(p) && s.links[0].from == p, s.String())
	}
}

func switchoverTo(server string) monitor.Command {
	return monitor.Command{Action: monitor.ActSwitchover, Server: server}
}

func TestInvalidCommands(t *testing.T) {
	t.Parallel()
	c := scripted(t, asPrepared)
	m := c.leader()
	for text, cmd := range map[string]monitor.Command{
		`there is no action "nonsense"`:     {Action: "nonsense"},
		"no operation is in progress":       {Action: monitor.ActCancel},
		`there is no server "s9"`:           {Action: monitor.ActMaintenance, Server: "s9", Value: "on"},
		"must be on, off or empty":          {Action: monitor.ActMaintenance, Server: "s2", Value: "perhaps"},
		"must be prefer, neutral, must_not": {Action: monitor.ActPromotion, Server: "s2", Value: "perhaps"},
	} {
		_, err := c.replyTo(t, m, cmd)
		require.ErrorIs(t, err, monitor.ErrInvalid, "%+v", cmd)
		require.ErrorContains(t, err, text)
	}
	require.True(t, c.mustRefuse(t, monitor.Command{Action: monitor.ActMaintenance, Server: "s1", Value: "on"}, "is_primary", "switch over first").Force)
	require.Contains(t, c.mustAccept(t, monitor.Command{Action: monitor.ActAcknowledge}).Text, "no failover to acknowledge")

	c.halt(m)
	c.rest()
	_, err := m.Command(t.Context(), switchoverTo("s2"))
	require.ErrorIs(t, err, monitor.ErrStopped)
}

func TestSecondaryRefusesEveryCommand(t *testing.T) {
	t.Parallel()
	c := scripted(t, asPrepared)
	secondary := c.monitors[1-c.leader().index]
	for _, action := range []monitor.Action{monitor.ActFailover, monitor.ActSwitchover, monitor.ActRejoin, monitor.ActResetReplication, monitor.ActCancel,
		monitor.ActAcknowledge, monitor.ActPause, monitor.ActResume, monitor.ActMaintenance, monitor.ActPromotion, monitor.ActDrain, "nonsense"} {
		for _, dryRun := range []bool{false, true} {
			_, err := c.replyTo(t, secondary, monitor.Command{Action: action, Server: "s2", DryRun: dryRun})
			require.ErrorIs(t, err, monitor.ErrNotPrimaryMonitor, action)
			require.ErrorContains(t, err, "it holds the primary lock on s1", action)
		}
	}
	c.kept(t, c.servers[0])
}

func TestCommandsNeedAReplicationUser(t *testing.T) {
	t.Parallel()
	c := underPolicy(t, asPrepared, func(p *operation.Policy) {
		manualOnly(p)
		p.ReplicationUser, p.ReplicationPassword = "", ""
	})
	s3 := c.servers[2]
	s3.forget(s3.links[0])
	for _, cmd := range []monitor.Command{switchoverTo("s2"), {Action: monitor.ActResetReplication}, {Action: monitor.ActRejoin, Server: "s3"}} {
		c.mustRefuse(t, cmd, "no_replication_user", "set replication_user")
	}
	c.kept(t, c.servers[0])
}

func TestForcedSwitchoverRecordsWhatItOverrode(t *testing.T) {
	t.Parallel()
	for text, setting := range map[string]monitor.Command{
		"its promotion rule is must_not": {Action: monitor.ActPromotion, Server: "s2", Value: "must_not"},
		"it is in maintenance":           {Action: monitor.ActMaintenance, Server: "s2", Value: "on"},
	} {
		c := scripted(t, asPrepared)
		c.mustAccept(t, setting)
		c.mustRefuse(t, switchoverTo("s2"), "unfit", text)
		record := c.mustFinish(t, monitor.Command{Action: monitor.ActSwitchover, Server: "s2", Force: true})
		require.Len(t, record.Overrides, 1)
		require.Contains(t, record.Overrides[0], text)
		c.starAround(t, c.servers[1])

		setting.Value = ""
		c.mustAccept(t, setting)
		c.mustFinish(t, switchoverTo("s1"))
		c.starAround(t, c.servers[0])
	}
}

func TestFailoverByCommand(t *testing.T) {
	t.Parallel()
	c := underPolicy(t, asPrepared, manualOnly)
	c.mustAccept(t, monitor.Command{Action: monitor.ActPromotion, Server: "s2", Value: "must_not"})
	c.crash(c.servers[0], false, time.Hour)
	c.rest()
	require.Contains(t, c.leader().View().Operations.Pending, "auto_failover is off: an operator has to start the failover")

	require.True(t, c.mustRefuse(t, monitor.Command{Action: monitor.ActFailover, Server: "s2"}, "unfit", "must_not").Force)
	c.mustRefuse(t, monitor.Command{Action: monitor.ActFailover, Server: "s9"}, "no_such_server", "s9")
	c.mustRefuse(t, switchoverTo("s3"), "primary_down", "use failover")
	c.mustRefuse(t, monitor.Command{Action: monitor.ActRejoin, Server: "s2"}, "no_primary", "there is no primary")
	require.False(t, c.mustFinish(t, monitor.Command{Action: monitor.ActFailover, Server: "s3"}).Automatic)
	c.offered(t, c.servers[2], "after the failover")
	require.True(t, c.servers[1].follows(c.servers[2]))
}

func TestReadOnlyPrimaryCanBeMoved(t *testing.T) {
	t.Parallel()
	for name, meanwhile := range map[string]func(*cluster){
		"by the same monitor": func(*cluster) {},
		"after a takeover":    func(c *cluster) { c.halt(c.leader()) },
		"by a new monitor":    (*cluster).replaceMonitors,
	} {
		t.Run(name, func(t *testing.T) {
			c := underPolicy(t, func(o *Options) { o.State = false }, manualOnly)
			c.servers[0].readOnly, c.servers[0].sealedAt = true, c.w.now
			c.rest()
			meanwhile(c)
			c.rest()
			v := c.leader().View()
			require.Nil(t, v.Primary)
			require.Contains(t, v.Reason, "s1 cannot take writes: read-only")
			require.Contains(t, c.faults(), "read_only_primary s1")
			require.Nil(t, c.servers[0].locks[primaryLock])

			c.mustFinish(t, switchoverTo("s2"))
			require.NotContains(t, c.faults(), "read_only_primary s1")
			c.starAround(t, c.servers[1])
		})
	}
}

func TestDeadReadOnlyPrimaryIsReplacedByCommand(t *testing.T) {
	t.Parallel()
	c := underPolicy(t, asPrepared, manualOnly)
	old := c.servers[0]
	old.readOnly, old.sealedAt = true, c.w.now
	c.rest()
	faults := c.leader().View().Faults
	require.Len(t, faults, 1)
	require.Contains(t, faults[0].Remedy, "SET GLOBAL read_only=0; -- on s1")

	c.crash(old, false, time.Hour)
	c.rest()
	c.mustFinish(t, monitor.Command{Action: monitor.ActFailover, Server: "s3"})
	c.offered(t, c.servers[2], "after the failover")
	require.True(t, c.servers[1].follows(c.servers[2]))
}

func TestRunTimeSettingsReachOtherMonitors(t *testing.T) {
	t.Parallel()
	c := scripted(t, asPrepared)
	set := func(action monitor.Action, server, value string) {
		require.NotEmpty(t, c.mustAccept(t, monitor.Command{Action: action, Server: server, Value: value}).Text)
	}
	set(monitor.ActMaintenance, "s2", "on")
	set(monitor.ActPromotion, "s3", "must_not")
	set(monitor.ActDrain, "s3", "on")
	c.rest()
	for _, m := range c.monitors {
		v := m.View()
		require.Contains(t, v.Servers[1].State, "Maintenance", m.name)
		require.Contains(t, v.Servers[2].State, "Drained", m.name)
		require.Contains(t, v.Operations.Rejected["s2"], "maintenance", m.name)
		require.Contains(t, v.Operations.Rejected["s3"], "must_not", m.name)
	}

	// A value that is set prevails over the configuration. An empty value returns to the configuration.
	set(monitor.ActMaintenance, "s2", "off")
	set(monitor.ActPromotion, "s3", "")
	set(monitor.ActDrain, "s3", "")
	c.configure = func(_ *instance, cfg *monitor.Config) []monitor.Option {
		cfg.Servers[1].Maintenance, cfg.Servers[2].Promotion = true, "prefer"
		return nil
	}
	c.replaceMonitors()
	c.rest()
	for _, m := range c.monitors {
		v := m.View()
		require.NotContains(t, v.Servers[1].State, "Maintenance", m.name)
		require.Equal(t, "prefer", v.Servers[2].Promotion, m.name)
		require.Empty(t, v.Operations.Rejected, m.name)
	}
}

func TestRelocatedReplicaStaysBelowAFormerPrimary(t *testing.T) {
	t.Parallel()
	c := scripted(t, asPrepared)
	former, primary, moved := c.servers[0], c.servers[1], c.servers[2]
	c.crash(former, false, 10*time.Second)
	c.rest()
	c.rest()
	c.starAround(t, primary)

	c.mustFinish(t, monitor.Command{Action: monitor.ActRelocate, Server: "s3", Below: "s1"})
	require.Same(t, former, moved.links[0].from)
	c.replaceMonitors()
	c.rest()
	require.Same(t, former, moved.links[0].from, "auto_rejoin has moved it back")

	c.crash(former, false, time.Hour)
	c.rest()
	require.True(t, moved.follows(primary), "it stays below a dead relay")
}
