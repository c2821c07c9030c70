package sim

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/base/report"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/events"
)

// mailbox gets the alarms and all-clears of all monitors.
type mailbox struct {
	t        *testing.T
	c        *cluster
	derivers map[*instance]*events.Deriver
	// firstAt is when each kind of event first came.
	firstAt map[string]time.Duration
}

func withMailbox(t *testing.T, name string, test func(*testing.T, *cluster, *mailbox)) {
	t.Helper()
	onBothFlavors(t, name, func(t *testing.T, c *cluster) {
		test(t, c, newMailbox(t, c))
	})
}

func newMailbox(t *testing.T, c *cluster) *mailbox {
	t.Helper()
	box := &mailbox{t: t, c: c, derivers: map[*instance]*events.Deriver{}, firstAt: map[string]time.Duration{}}
	box.expect(time.Second)
	return box
}

// expect lets time pass, requires exactly these mails, and returns their texts.
func (b *mailbox) expect(d time.Duration, want ...string) (texts string) {
	b.t.Helper()
	var got []string
	for end := b.c.w.now + d; b.c.w.now < end; b.c.pass(time.Second) {
		for _, e := range b.nextEvents() {
			if b.firstAt[e.Name] == 0 {
				b.firstAt[e.Name] = b.c.w.now
			}
			if e.Name == events.Alarm || e.Name == events.AllClear {
				got, texts = append(got, strings.TrimSpace(e.Name+" "+e.Server)), texts+e.Reason+"\n"
				b.t.Logf("mail of %s at %v: %q", e.Monitor, b.c.w.now, e.Reason)
			}
		}
	}
	require.Equal(b.t, want, got)
	return texts
}

func (b *mailbox) nextEvents() (all []events.Event) {
	for _, m := range b.c.monitors {
		if m.gone {
			continue
		}
		if b.derivers[m] == nil {
			b.derivers[m] = new(events.Deriver)
		}
		all = append(all, b.derivers[m].Next(m.View(), m.Operations())...)
	}
	return all
}

func TestAlarmOutlivesItsMonitor(t *testing.T) {
	t.Parallel()
	withMailbox(t, "takeovers", func(t *testing.T, c *cluster, box *mailbox) {
		c.stopForGood("s3")
		box.expect(40 * time.Second)
		c.killForGood(c.leader())
		require.Contains(t, box.expect(45*time.Second, "alarm s3"), "Start s3", "the grace does not begin again")
		c.replaceMonitors()
		box.expect(90 * time.Second)
		c.byName("s3").boot()
		c.replaceMonitors()
		require.Contains(t, box.expect(90*time.Second, "all_clear s3"), "s3 is down")
		c.replaceMonitors()
		box.expect(90 * time.Second)
	})
	withMailbox(t, "death while the hook runs", func(t *testing.T, c *cluster, box *mailbox) {
		c.stopForGood("s3")
		until(t, c, 2*time.Minute, time.Second, func() bool { return c.leader().View().Alarm.Open })
		require.True(t, c.leader().View().Alarm.Open)
		c.killForGood(c.leader())
		box.expect(30*time.Second, "alarm s3")
	})
}

func TestAlarmForForgottenWork(t *testing.T) {
	t.Parallel()
	withMailbox(t, "pause", func(t *testing.T, c *cluster, box *mailbox) {
		c.mustAccept(t, monitor.Command{Action: monitor.ActPause})
		box.expect(report.WorkGrace - 10*time.Second)
		text := box.expect(20*time.Second, "alarm")
		require.Contains(t, text, "No failover is possible")
		c.stopForGood("s1")
		text += box.expect(40*time.Second, "alarm s1")
		require.NotContains(t, text, "resume")
	})
	withMailbox(t, "maintenance", func(t *testing.T, c *cluster, box *mailbox) {
		c.mustAccept(t, monitor.Command{Action: monitor.ActMaintenance, Server: "s3", Value: "on"})
		box.expect(2 * time.Minute)
		c.stopForGood("s3")
		box.expect(report.WorkGrace - 130*time.Second)
		text := box.expect(140*time.Second, "alarm s3")
		require.Contains(t, text, "No failover is possible")
		require.NotContains(t, text, "maintenance clear")
		c.byName("s3").boot()
		c.mustAccept(t, monitor.Command{Action: monitor.ActMaintenance, Server: "s3", Value: "off"})
		box.expect(time.Minute, "all_clear s3")
	})
}

func TestAlarmForFailures(t *testing.T) {
	t.Parallel()
	withMailbox(t, "outage", func(t *testing.T, c *cluster, box *mailbox) {
		c.mustAccept(t, monitor.Command{Action: monitor.ActPause})
		c.stopForGood("s1")
		box.expect(time.Minute, "alarm s1")
		require.LessOrEqual(t, box.firstAt[events.Alarm], box.firstAt[events.Outage])
		c.killForGood(c.leader())
		box.expect(time.Minute)
		c.byName("s1").boot()
		box.expect(10 * time.Second)
		c.mustAccept(t, monitor.Command{Action: monitor.ActResume})
		box.expect(time.Minute, "all_clear s1")
	})
	withMailbox(t, "no majority", func(t *testing.T, c *cluster, box *mailbox) {
		c.crash(c.byName("s1"), false, 2*time.Minute)
		c.crash(c.byName("s2"), false, 2*time.Minute)
		c.crash(c.byName("s3"), false, 2*time.Minute)
		require.Contains(t, box.expect(2*time.Minute, "alarm", "alarm"), "on purpose")
		require.LessOrEqual(t, box.firstAt[events.Alarm], box.firstAt[events.Outage]+c.opt.Interval)
		box.expect(2*time.Minute, "all_clear", "all_clear")
	})
	withMailbox(t, "failover", func(t *testing.T, c *cluster, box *mailbox) {
		c.crash(c.byName("s1"), false, 30*time.Second)
		box.expect(2 * time.Minute)
		require.NotZero(t, box.firstAt["failover_done"])
	})
	withMailbox(t, "a secondary is cut off", func(t *testing.T, c *cluster, box *mailbox) {
		secondary := c.monitors[1-c.leader().index]
		c.cutOff(secondary, 8*time.Second, "s1", "s2", "s3")
		box.expect(time.Minute)
		require.Zero(t, box.firstAt[events.Outage])
		c.mustAccept(t, monitor.Command{Action: monitor.ActPause})
		box.expect(15 * time.Second)
		c.cutOff(secondary, 8*time.Second, "s1", "s2", "s3")
		box.expect(time.Minute)
		c.mustAccept(t, monitor.Command{Action: monitor.ActResume})
		c.cutOff(secondary, time.Minute, "s1", "s2", "s3")
		require.NotContains(t, box.expect(2*time.Minute, "alarm", "all_clear"), "no writes")
	})
}

func TestAlarmIsSilentWhileHostsRebootInTurn(t *testing.T) {
	t.Parallel()
	withMailbox(t, "four minutes each", func(t *testing.T, c *cluster, box *mailbox) {
		for _, s := range c.servers {
			c.mustAccept(t, monitor.Command{Action: monitor.ActSwitchover, From: s.name})
			box.expect(10 * time.Second)
			c.shutDown(s, 4*time.Minute)
			box.expect(4*time.Minute + 20*time.Second)
		}
	})
}

// With five servers, a failover is blocked only by what the silent replica may have received. The alarm for that blocker can come first.
func TestSilentAcknowledgerIsOneProblem(t *testing.T) {
	t.Parallel()
	d := NewDrill(t, 5)
	box := newMailbox(t, d.c)
	d.c.byName("s4").freeze(forGood)
	box.expect(2*time.Minute, "alarm s4")
	for _, name := range []string{"m1", "m2"} {
		v := d.View(name).WithReport()
		require.Len(t, v.Readiness.Blockers, 1)
		require.Equal(t, "acknowledger_down s4", v.Readiness.Blockers[0].Code+" "+v.Readiness.Blockers[0].Server)
		require.Len(t, v.Diagnoses, 1)
		require.Equal(t, "down s4", v.Diagnoses[0].Code+" "+v.Diagnoses[0].Server)
	}
}
