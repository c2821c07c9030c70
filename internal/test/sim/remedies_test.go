package sim

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// commonOutage is an outage that lasts until an operator acts.
type commonOutage struct {
	policy func(*operation.Policy)
	cause  func(t *testing.T, c *cluster)
	// begins is how the first diagnosis begins.
	begins string
}

func (x commonOutage) startCluster(t *testing.T, flavor string) *cluster {
	t.Helper()
	return underPolicy(t, func(o *Options) {
		asPrepared(o)
		if flavor == "MySQL" {
			*o = o.onMySQL()
		}
		*o = o.installed()
		o.Monitors = 1
	}, func(p *operation.Policy) {
		if x.policy != nil {
			x.policy(p)
		}
	})
}

// stopForGood crashes servers that only an operator starts again.
func (c *cluster) stopForGood(names ...string) {
	for _, name := range names {
		c.byName(name).crash("crash")
	}
}

var commonOutages = map[string]commonOutage{
	"the primary dies during a pause": {begins: "The primary s1 is down", cause: func(t *testing.T, c *cluster) {
		c.mustAccept(t, monitor.Command{Action: monitor.ActPause})
		c.stopForGood("s1")
	}},
	"the primary dies without auto_failover": {begins: "The primary s1 is down",
		policy: func(p *operation.Policy) { p.AutoFailover = false },
		cause:  func(_ *testing.T, c *cluster) { c.stopForGood("s1") },
	},
	"the primary dies in maintenance": {begins: "The primary s1", cause: func(t *testing.T, c *cluster) {
		c.mustAccept(t, monitor.Command{Action: monitor.ActMaintenance, Server: "s1", Value: "on", Force: true})
		c.stopForGood("s1")
	}},
	"the next primary dies too": {begins: "The primary s2 is down",
		policy: func(p *operation.Policy) { p.FailoverBlock, p.AutoAckAfter = time.Hour, 0 },
		cause: func(_ *testing.T, c *cluster) {
			c.crash(c.byName("s1"), false, 10*time.Second)
			c.rest()
			c.stopForGood("s2")
		},
	},
	"both replicas die": {begins: "s2 and s3 do not answer", cause: func(_ *testing.T, c *cluster) { c.stopForGood("s2", "s3") }},
	"the primary dies after a replica": {begins: "The primary s1 is down", cause: func(_ *testing.T, c *cluster) {
		c.stopForGood("s3")
		c.rest()
		c.stopForGood("s1")
	}},
	"all servers die": {begins: "The primary s2 is down", cause: func(t *testing.T, c *cluster) {
		c.mustFinish(t, switchoverTo("s2"))
		c.stopForGood("s1", "s2", "s3")
	}},
	"only the monitors return from a power failure": {begins: "s1, s2 and s3 do not answer", cause: func(_ *testing.T, c *cluster) {
		c.stopForGood("s1", "s2", "s3")
		c.replaceMonitors()
	}},
	"only the replicas return from a power failure": {begins: "The primary s1 is down", cause: func(_ *testing.T, c *cluster) {
		c.stopForGood("s1", "s2", "s3")
		c.replaceMonitors()
		c.byName("s2").boot()
		c.byName("s3").boot()
	}},
	"all servers restart during a pause": {begins: "The primary s1 is read-only, and automatic operations are paused",
		cause: func(t *testing.T, c *cluster) {
			c.mustAccept(t, monitor.Command{Action: monitor.ActPause})
			for _, s := range c.servers {
				c.crash(s, false, 5*time.Second)
			}
		},
	},
	"replication is stopped everywhere": {begins: "s2 does not replicate", cause: func(_ *testing.T, c *cluster) {
		for _, s := range c.servers[1:] {
			s.byHand(false, s.links[0], "")
		}
	}},
}

// startRemedy matches the servers of a remedy such as "Start s1, s2 and s3", "Start s2 or s3" or "Bring s1 back".
var startRemedy = regexp.MustCompile(`^(?:Start|Bring) (s\d(?:(?:,| and| or) s\d)*)`)

// followRemedy does the least that a diagnosis asks for. It knows no SQL.
func (c *cluster) followRemedy(t *testing.T, d monitor.Diagnosis) {
	t.Helper()
	if d.Command != "" {
		words := strings.Fields(d.Command)[1:]
		command := monitor.Command{Action: monitor.Action(words[0])}
		if len(words) > 1 {
			command.Server = words[len(words)-1]
		}
		if len(words) > 2 {
			command.Value = map[string]string{"set": "on", "clear": "off"}[words[1]]
		}
		if command.Action == monitor.ActRejoin {
			for _, l := range c.byName(command.Server).links {
				l.kept = nil // the person asks for the start
			}
		}
		c.mustAccept(t, command)
		return
	}
	start := startRemedy.FindStringSubmatch(d.Action)
	require.NotNil(t, start, "this cannot be followed: %v", d)
	names := regexp.MustCompile(`s\d`).FindAllString(start[1], -1)
	if strings.Contains(start[1], " or ") {
		names = names[len(names)-1:]
	}
	for _, name := range names {
		c.byName(name).boot()
	}
}

func TestFirstRemedyEndsTheOutage(t *testing.T) {
	t.Parallel()
	suite.Extended(t)
	for name, outage := range commonOutages {
		for _, flavor := range []string{"MariaDB", "MySQL"} {
			t.Run(name+" on "+flavor, func(t *testing.T) {
				t.Parallel()
				c := outage.startCluster(t, flavor)
				confirmed := c.commitOn(c.primary())
				outage.cause(t, c)
				c.rest()
				v := c.monitors[0].View()
				require.NotNil(t, v.Outage)
				require.Regexp(t, "^"+outage.begins, v.Diagnoses[0].String())

				c.followRemedy(t, v.Diagnoses[0])
				c.rest()
				require.Nil(t, c.monitors[0].View().Outage, "after following: %v", v.Diagnoses[0])
				c.serves(t, c.primary(), confirmed)
			})
		}
	}
}

func TestRemedyKeepsAnUnappliedRelayLog(t *testing.T) {
	t.Parallel()
	c := scripted(t, func(o *Options) { *o = o.onMySQL() }) // MariaDB discards it anyway once both threads have stopped
	replica := c.byName("s3")
	for _, thread := range []string{"SQL_THREAD", "IO_THREAD"} {
		replica.byHand(false, replica.links[0], thread)
		c.rest()
		require.Equal(t, "START REPLICA on s3", c.leader().View().Diagnoses[0].Action, thread)
	}
}

func TestEveryPauseIsShownOnce(t *testing.T) {
	t.Parallel()
	for _, stopped := range [][]string{nil, {"s1"}, {"s3"}, {"s2", "s3"}} {
		for _, policy := range []func(*operation.Policy){manualOnly, func(*operation.Policy) {}} {
			c := underPolicy(t, asPrepared, policy)
			m := c.leader()
			c.mustAccept(t, monitor.Command{Action: monitor.ActPause})
			c.stopForGood(stopped...)
			c.rest()
			var text strings.Builder
			for _, d := range m.View().Diagnoses {
				text.WriteString(d.String())
			}
			require.Equal(t, 1, strings.Count(text.String(), "are paused"), "%v: %s", stopped, &text)
		}
	}
}

func TestLagOfADeadReplicaIsUnknown(t *testing.T) {
	t.Parallel()
	c := scripted(t, asPrepared)
	require.NotNil(t, c.leader().View().Servers[2].LagMS)
	c.stopForGood("s3")
	c.rest()
	dead := c.leader().View().Servers[2]
	require.Nil(t, dead.LagMS)
	require.Nil(t, dead.Replication[0].SecondsBehind)
}

func TestDryRunsChangeNoSetting(t *testing.T) {
	t.Parallel()
	c := scripted(t, func(o *Options) { o.Block = time.Hour })
	preview := func(command monitor.Command) monitor.View {
		command.DryRun = true
		require.Contains(t, c.mustAccept(t, command).Text, "nothing was changed")
		return c.leader().View()
	}
	require.Empty(t, preview(monitor.Command{Action: monitor.ActPause}).Operations.Paused)
	before := c.leader().View().Servers[1]
	for action, value := range map[monitor.Action]string{monitor.ActMaintenance: "on", monitor.ActDrain: "on",
		monitor.ActPromotion: "prefer"} {
		after := preview(monitor.Command{Action: action, Server: "s2", Value: value}).Servers[1]
		require.Equal(t, before.State, after.State)
		require.Equal(t, before.Promotion, after.Promotion)
	}
	c.mustRefuse(t, monitor.Command{Action: monitor.ActMaintenance, Server: "s1", Value: "on", DryRun: true}, "is_primary", "s1")

	c.stopForGood("s1")
	c.rest()
	require.NotEmpty(t, preview(monitor.Command{Action: monitor.ActAcknowledge}).Operations.Blocked)
	c.mustAccept(t, monitor.Command{Action: monitor.ActPause})
	require.NotEmpty(t, preview(monitor.Command{Action: monitor.ActResume}).Operations.Paused)
}
