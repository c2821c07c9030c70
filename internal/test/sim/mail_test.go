package sim

import (
	"slices"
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
