package sim

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/events"
)

// awaitMail returns the text of the next event with a name. Like a hook, it looks at nearly every view.
func (b *mailbox) awaitMail(name string) string {
	b.t.Helper()
	for end := b.c.w.now + time.Minute; b.c.w.now < end; b.c.pass(10 * time.Millisecond) {
		all := b.nextEvents()
		if i := slices.IndexFunc(all, func(e events.Event) bool { return e.Name == name }); i >= 0 {
			b.t.Log(all[i].Reason)
			return all[i].Reason
		}
	}
	b.t.Fatal("no " + name)
	return ""
}

// textsOf lets time pass, and returns the texts of all events with a name.
func (b *mailbox) textsOf(d time.Duration, name string) (texts string) {
	for end := b.c.w.now + d; b.c.w.now < end; b.c.pass(time.Second) {
		for _, e := range b.nextEvents() {
			if e.Name == name {
				texts += e.Reason + "\n"
			}
		}
	}
	return texts
}

func TestFailoverMailAnswersTheFirstQuestions(t *testing.T) {
	t.Parallel()
	withMailbox(t, "crash", func(t *testing.T, c *cluster, box *mailbox) {
		c.stopForGood("s1")
		text := box.awaitMail("failover_done")
		require.Regexp(t, `(?s)^No confirmed commit was lost, unless .*\n\nThe cluster is not ready to fail over again:\ns1 is down.*`+
			`lockstepctl ack\n\n.*lockstepctl history `+c.leader().Operations()[0].ID, text)
		require.NotRegexp(t, "ranks first|revoked", text)
	})
	withMailbox(t, "hang", func(t *testing.T, c *cluster, box *mailbox) {
		c.byName("s1").freeze(forGood)
		require.NotRegexp(t, "ranks first|revoked|is ready", box.awaitMail("failover_done"))
	})
	withMailbox(t, "forced", func(t *testing.T, c *cluster, box *mailbox) {
		c.mustAccept(t, monitor.Command{Action: monitor.ActPause})
		c.stopForGood("s1")
		c.pass(5 * time.Second)
		c.mustAccept(t, forcedFailover)
		require.Regexp(t, "^Confirmed commits MAY HAVE BEEN LOST: ", box.awaitMail("failover_done"))
	})
	t.Run("only the cooldown prevents a failover", func(t *testing.T) {
		t.Parallel()
		d := NewDrill(t, 5)
		box := newMailbox(t, d.c)
		d.c.stopForGood("s1")
		require.Regexp(t, "(?s)not ready to fail over again.*lockstepctl ack", box.awaitMail("failover_done"))
	})
}

func TestUndoneTransactionsAreMailed(t *testing.T) {
	t.Parallel()
	withMailbox(t, "flashback", func(t *testing.T, c *cluster, box *mailbox) {
		cutOffAmidWrites(c)
		box.expect(20 * time.Second)
		c.net.heal()
		require.Regexp(t, `A flashback has undone the transactions \(\d+\) that only s1 had(?s).*on the host .*/salvage/`,
			box.expect(10*time.Minute, "all_clear"))
	})
	withMailbox(t, "at once if an alarm is open", func(t *testing.T, c *cluster, box *mailbox) {
		cutOffAmidWrites(c)
		box.textsOf(3*time.Minute, events.Alarm)
		require.True(t, c.leader().View().Alarm.Open)
		c.net.heal()
		require.Contains(t, box.expect(20*time.Second, "alarm"), "/salvage/")
		c.killForGood(c.leader())
		require.Contains(t, box.textsOf(5*time.Minute, events.AllClear), "The cluster is healthy")
	})
	t.Run("the flashback fails after the undo", func(t *testing.T) {
		t.Parallel()
		c, _, _ := returningPrimary(t, func(old *server) { old.data.unloggedSum++ })
		mails := newMailbox(t, c).textsOf(4*time.Minute, events.Alarm)
		require.Equal(t, 1, strings.Count(mails, "A flashback has undone the transactions (2) that only s1 had"), mails)
	})
}

// Without a majority each monitor raises the alarm, because none knows whether another has a working hook.
func TestAlarmAfterTheLossOfAllReplicas(t *testing.T) {
	t.Parallel()
	begin := func(t *testing.T) (*cluster, *mailbox) {
		t.Helper()
		c := onDatabaseHosts(t, 3, "")
		box := newMailbox(t, c)
		box.expect(30 * time.Second)
		c.stopForGood("s2")
		c.stopForGood("s3")
		return c, box
	}
	for _, first := range []string{"s2", "s3"} {
		t.Run(first+" returns first", func(t *testing.T) {
			t.Parallel()
			c, box := begin(t)
			text := box.expect(3*time.Minute, "alarm", "alarm", "alarm")
			require.Regexp(t, "^Applications cannot write", text)
			require.Contains(t, text, "s1 has all data, unless the network has failed and s2 or s3 was promoted")
			c.byName(first).boot()
			box.expect(3 * time.Second)
			c.byName(map[string]string{"s2": "s3", "s3": "s2"}[first]).boot()
			box.expect(3*time.Minute, "all_clear", "all_clear", "all_clear")
		})
	}
	t.Run("the primary has restarted", func(t *testing.T) {
		t.Parallel()
		c, box := begin(t)
		c.crash(c.byName("s1"), false, 3*time.Second)
		require.NotContains(t, box.expect(2*time.Minute, "alarm", "alarm", "alarm"), "has all data")
	})
}

func TestErrantReplicaMayHaveMoreData(t *testing.T) {
	t.Parallel()
	withMailbox(t, "stopped", func(t *testing.T, c *cluster, box *mailbox) {
		c.writeOnReplica(c.byName("s3"))
		require.Contains(t, box.textsOf(20*time.Second, events.FaultRaised)+fmt.Sprint(c.leader().View().Faults), "errant")
		c.stopForGood("s2")
		c.stopForGood("s3")
		text := box.textsOf(time.Minute, events.Alarm)
		require.Contains(t, text, "The primary s1 runs")
		require.NotContains(t, text, "has all data")
	})
}

func TestMonitorThatIsCutOffFromTheReplicasDeniesNoWrites(t *testing.T) {
	t.Parallel()
	for _, rejects := range []bool{false, true} {
		t.Run(fmt.Sprint("rejects=", rejects), func(t *testing.T) {
			t.Parallel()
			c := scripted(t, func(o *Options) { o.Monitors = 1 })
			box, m := newMailbox(t, c), c.leader()
			for _, cn := range m.conns[1:] {
				if !rejects {
					c.cutOff(m, time.Hour, cn.s.name)
					continue
				}
				cn.s.end(cn.ses, "its connection was reset")
				c.net.reject[[2]string{m.name, cn.s.name}] = c.w.now + time.Hour
			}
			text := box.textsOf(time.Minute, events.Alarm)
			require.True(t, c.confirmsOn(c.servers[0]))
			require.Contains(t, text, "cannot write to it through Lockstep")
			require.NotContains(t, text, "no replica left")
		})
	}
}
