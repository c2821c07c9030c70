package sim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/base/report"
	"github.com/lockstep-ha/lockstep/monitor"
)

// breakDaemon gives a monitor a fault as lockstepd does, until the result is called.
func breakDaemon(m *instance, code string, unheard bool) (repair func()) {
	return m.Attach(func() monitor.Traffic {
		return monitor.Traffic{Unused: true, Unheard: unheard, Faults: []monitor.FaultView{{Code: code, Text: "details of " + m.name}}}
	})
}

func withThreeDaemons(t *testing.T, name string, test func(*testing.T, *cluster, *mailbox)) {
	t.Helper()
	t.Run(name, func(t *testing.T) {
		t.Parallel()
		c := onDatabaseHosts(t, 3, "")
		test(t, c, newMailbox(t, c))
	})
}

// senders lists the monitors that have raised an alarm or an all-clear.
func senders(c *cluster) (names []string) {
	for _, m := range c.monitors {
		if m.View().Alarm.Number > 0 {
			names = append(names, m.name)
		}
	}
	return names
}

func TestFaultsOfDaemons(t *testing.T) {
	t.Parallel()
	withThreeDaemons(t, "secondaries", func(t *testing.T, c *cluster, box *mailbox) {
		repairs := []func(){
			breakDaemon(c.monitors[1], report.CodeHookFailed, true), breakDaemon(c.monitors[2], report.CodeHookFailed, true),
		}
		box.expect(10 * time.Second)
		for i, want := range [][]string{
			{"the daemons m2 and m3 have hooks that have failed"},
			{"details of m2", "the daemon m3 has a hook that has failed"},
			{"details of m3", "the daemon m2 has a hook that has failed"},
		} {
			v := c.monitors[i].View().WithReport()
			var texts []string
			for _, f := range v.Faults {
				texts = append(texts, f.Text)
			}
			require.Equal(t, want, texts)
			require.Equal(t, monitor.HealthWarning, v.Health)
			require.True(t, v.Readiness.Ready)
		}
		require.Contains(t, box.expect(90*time.Second, "alarm"), "systemctl reload lockstepd")
		repairs[0]()
		box.expect(time.Minute)
		repairs[1]()
		box.expect(time.Minute, "all_clear")
		require.Equal(t, []string{"m1"}, senders(c))
	})
	withThreeDaemons(t, "corrected reload", func(t *testing.T, c *cluster, box *mailbox) {
		repair := breakDaemon(c.monitors[2], report.CodeReloadFailed, false)
		box.expect(55 * time.Second)
		require.Equal(t, "The daemon m3 has refused a reload.", c.monitors[1].View().WithReport().Diagnoses[0].Happened)
		repair()
		box.expect(2 * time.Minute)
		for _, m := range c.monitors {
			require.Equal(t, monitor.HealthOK, m.View().WithReport().Health)
		}
	})
}

func TestWhoReportsTheFaultOfADaemon(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		broken  int // counted from the primary monitor
		unheard bool
		sender  string
	}{
		"address hook":   {broken: 1, sender: "m1"},
		"mail hook":      {broken: 1, unheard: true, sender: "m2"},
		"two mail hooks": {broken: 2, unheard: true, sender: "m3"},
		"all mail hooks": {broken: 3, unheard: true, sender: "m1"},
	} {
		withThreeDaemons(t, name, func(t *testing.T, c *cluster, box *mailbox) {
			var repairs []func()
			for _, m := range c.monitors[:tc.broken] {
				repairs = append(repairs, breakDaemon(m, report.CodeHookFailed, tc.unheard))
			}
			require.Contains(t, box.expect(100*time.Second, "alarm"), "m1")
			for _, repair := range repairs {
				repair()
			}
			box.expect(time.Minute, "all_clear")
			require.Equal(t, []string{tc.sender}, senders(c))
		})
	}
}

func TestFaultOfADaemonBesideOtherProblems(t *testing.T) {
	t.Parallel()
	withThreeDaemons(t, "replica and outage", func(t *testing.T, c *cluster, box *mailbox) {
		repair := breakDaemon(c.monitors[2], report.CodeHookFailed, false)
		box.expect(90*time.Second, "alarm")
		c.stopForGood("s3")
		box.expect(90*time.Second, "alarm s3")
		c.byName("s3").boot()
		require.Contains(t, box.expect(90*time.Second, "all_clear s3"), "One warning remains: the daemon m3")
		c.mustAccept(t, monitor.Command{Action: monitor.ActPause})
		c.stopForGood("s1")
		box.expect(time.Minute, "alarm s1")
		c.byName("s1").boot()
		box.expect(10 * time.Second)
		c.mustAccept(t, monitor.Command{Action: monitor.ActResume})
		box.expect(3*time.Minute, "all_clear s1")
		repair()
		require.Contains(t, box.expect(time.Minute, "all_clear"), "m3 has a hook")
	})
	withThreeDaemons(t, "grace of a replica", func(t *testing.T, c *cluster, box *mailbox) {
		breakDaemon(c.monitors[2], report.CodeReloadFailed, false)
		box.expect(40 * time.Second)
		c.stopForGood("s3")
		box.expect(40*time.Second, "alarm")
		box.expect(40*time.Second, "alarm s3")
	})
	withThreeDaemons(t, "another kind", func(t *testing.T, c *cluster, box *mailbox) {
		breakDaemon(c.monitors[2], report.CodeHookFailed, false)
		box.expect(90*time.Second, "alarm")
		repair := breakDaemon(c.monitors[1], report.CodeReloadFailed, false)
		box.expect(90*time.Second, "alarm")
		repair()
		require.Contains(t, box.expect(2*time.Minute, "all_clear"), "One warning remains: the daemon m3")
	})
}

func TestEachFailingDaemonIsNews(t *testing.T) {
	t.Parallel()
	withThreeDaemons(t, "one after another", func(t *testing.T, c *cluster, box *mailbox) {
		for _, i := range []int{2, 0, 0, 1} { // the primary monitor also counts its own hooks
			breakDaemon(c.monitors[i], report.CodeHookFailed, false)
			box.expect(55 * time.Second)
			require.Contains(t, box.expect(30*time.Second, "alarm"), c.monitors[i].name)
		}
		c.restartLeader()
		box.expect(3 * time.Minute)
	})
	withThreeDaemons(t, "at about the same time", func(t *testing.T, c *cluster, box *mailbox) {
		for _, m := range c.monitors {
			breakDaemon(m, report.CodeReloadFailed, false)
			box.expect(15 * time.Second)
		}
		box.expect(3*time.Minute, "alarm")
	})
}
