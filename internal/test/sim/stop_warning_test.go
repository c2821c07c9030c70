package sim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// Each command that precedes a stop warns exactly if clients then lose their writes.
func TestStopWarningComesTrue(t *testing.T) {
	t.Parallel()
	const votes, acknowledgers = "a majority needs 2 votes, and only 1 will be left", "too few replicas will be left to acknowledge"
	running := func(o *Options) { o.Mode = election.MajorityOfRunning }
	waits := func(o *Options) { o.Layout.NoAcknowledger = operation.NoAcknowledgerWait }
	for name, x := range map[string]struct {
		layout            string
		change            func(*Options)
		down, stops, want string
	}{
		"a replica of three":                   {"", unchanged, "", "s2", ""},
		"the primary of three":                 {"", unchanged, "", "s1", ""},
		"the last replica":                     {"", unchanged, "s3", "s2", votes + " (no answer from s3)"},
		"the primary beside the last replica":  {"", unchanged, "s3", "s1", votes},
		"a replica that is down":               {"", unchanged, "s3", "s3", ""},
		"the last acknowledger":                {"", running, "s3", "s2", acknowledgers},
		"the successor's only acknowledger":    {"", running, "s3", "s1", acknowledgers},
		"the replica of a pair":                {"pair", unchanged, "", "s2", ""},
		"the replica of a pair that must wait": {"pair", waits, "", "s2", acknowledgers},
		"the replica beside a witness":         {"witness", unchanged, "", "s2", ""},
		"the witness":                          {"witness", unchanged, "", "s3", ""},
		"the replica without the witness":      {"witness", unchanged, "s3", "s2", votes},
		"the primary without the witness":      {"witness", unchanged, "s3", "s1", votes},
		"the witness without the replica":      {"witness", unchanged, "s2", "s3", votes},
	} {
		commands := []monitor.Command{{Action: monitor.ActSwitchover, From: x.stops}}
		if x.stops != "s1" {
			commands = append(commands, monitor.Command{Action: monitor.ActAnnounceRestart, Server: x.stops},
				monitor.Command{Action: monitor.ActMaintenance, Server: x.stops, Value: "on"})
		}
		for _, command := range commands {
			t.Run(name+"/"+string(command.Action), func(t *testing.T) {
				t.Parallel()
				var c *cluster
				if x.layout == "" {
					c = scripted(t, x.change)
				} else {
					c = newPair(t, x.layout, "MariaDB", x.change)
				}
				if x.down != "" {
					c.stopForGood(x.down)
					c.pass(20 * time.Second)
				}
				dry := command
				dry.DryRun = true
				forecast, reply := c.mustAccept(t, dry).Warning, c.mustAccept(t, command)
				require.Equal(t, forecast, reply.Warning)
				require.Contains(t, reply.Warning, x.want)
				require.Equal(t, x.want == "", reply.Warning == "", reply.Warning)
				if x.want != "" {
					require.NotContains(t, reply.Text, "confirms commits")
				}
				c.pass(10 * time.Second)
				require.True(t, c.takesWrites(), "%s still runs", x.stops)
				if x.stops != x.down {
					c.stopForGood(x.stops)
				}
				c.pass(20 * time.Second)
				require.Equal(t, x.want == "", c.takesWrites())
			})
		}
	}
}

func (c *cluster) takesWrites() bool {
	m := c.leader()
	return m != nil && m.View().Primary != nil && c.confirmsOn(c.byName(m.View().Primary.Name))
}

func TestStopWarningBesideOtherWork(t *testing.T) {
	t.Parallel()
	c := scripted(t, unchanged)
	warning := func(command monitor.Command) string { return c.mustAccept(t, command).Warning }
	require.Empty(t, warning(monitor.Command{Action: monitor.ActMaintenance, Server: "s3", Value: "on"}))
	require.Equal(t, "writes will stop if s3 and s2 are stopped at the same time, and s3 is in maintenance",
		warning(monitor.Command{Action: monitor.ActAnnounceRestart, Server: "s2"}))
	require.Empty(t, warning(monitor.Command{Action: monitor.ActMaintenance, Server: "s3", Value: "off"}))
	require.Contains(t, warning(monitor.Command{Action: monitor.ActAnnounceRestart, Server: "s3"}), "s2 is about to stop")
	require.Contains(t, warning(monitor.Command{Action: monitor.ActMaintenance, Server: "s1", Value: "on", Force: true, DryRun: true}),
		"the write port serves no clients")
	c.mustAccept(t, monitor.Command{Action: monitor.ActPause})
	require.Contains(t, warning(monitor.Command{Action: monitor.ActSwitchover, From: "s1"}), "because it is the primary")
}
