package sim

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/base/report"
	"github.com/lockstep-ha/lockstep/monitor"
)

func notesWritableStart(m *instance, server string) bool {
	return slices.ContainsFunc(m.View().Notes, func(note string) bool { return strings.HasPrefix(note, report.WritableStartText+server) })
}

func TestWritableStartIsReportedUntilTheNextStart(t *testing.T) {
	t.Parallel()
	for _, down := range []time.Duration{100 * time.Millisecond, 10 * time.Second} {
		c := scripted(t, func(*Options) {})
		s := c.servers[2]
		s.cnf.readOnly = false
		c.crash(s, false, down)
		c.rest()
		require.True(t, s.readOnly)
		require.True(t, notesWritableStart(c.leader(), s.name), down)
		c.replaceMonitors()
		c.rest()
		require.True(t, notesWritableStart(c.leader(), s.name), "a new monitor knows it too")

		s.cnf.readOnly = true
		c.crash(s, false, down)
		c.rest()
		require.False(t, notesWritableStart(c.leader(), s.name), down)
	}
}

func TestServerThatAnOperatorHasOpenedDidNotStartWritable(t *testing.T) {
	t.Parallel()
	for _, restarts := range []bool{false, true} {
		c := scripted(t, func(*Options) {})
		s := c.servers[2]
		for _, m := range c.monitors {
			c.net.part(m.name, s.name, c.w.now+30*time.Second)
		}
		if restarts {
			c.crash(s, false, time.Second)
		}
		c.pass(15 * time.Second)
		s.readOnly, s.opened = false, true
		c.pass(15 * time.Second)
		c.rest()
		require.True(t, s.readOnly)
		require.False(t, notesWritableStart(c.leader(), s.name), restarts)
	}
}

func TestWritableStartOfThePrimaryIsReportedOnceItIsReplaced(t *testing.T) {
	t.Parallel()
	for _, startsWritable := range []bool{true, false} {
		c := scripted(t, asPrepared)
		p := c.servers[0]
		p.cnf.readOnly = !startsWritable
		c.command(c.leader(), monitor.Command{Action: monitor.ActPause})
		c.pass(5 * time.Second)
		c.crash(p, false, 100*time.Millisecond)
		c.pass(5 * time.Second)
		c.command(c.leader(), monitor.Command{Action: monitor.ActResume})
		c.rest()
		c.offered(t, p, "after the restart")
		c.command(c.leader(), switchoverTo("s2"))
		c.rest()
		c.offered(t, c.servers[1], "after the switchover")
		require.Equal(t, startsWritable, notesWritableStart(c.leader(), p.name))
	}
}

func TestWritableStartOfAnOutdatedPrimaryIsReported(t *testing.T) {
	t.Parallel()
	c := scripted(t, func(o *Options) { o.WriteEvery = time.Hour })
	p := c.servers[0]
	require.True(t, c.confirmsOn(p))
	p.cnf.readOnly = false
	c.crash(p, false, 100*time.Millisecond)
	p.log = p.log[:len(p.log)-1]
	c.rest()
	c.offered(t, c.servers[1], "after the failover")
	require.True(t, notesWritableStart(c.leader(), p.name))
}
