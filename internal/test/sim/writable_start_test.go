package sim

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/base/report"
)

func notesWritableStart(m *instance) bool {
	return slices.ContainsFunc(m.View().Notes, func(note string) bool { return strings.HasPrefix(note, report.WritableStartText+"s3") })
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
		require.True(t, notesWritableStart(c.leader()), down)
		c.replaceMonitors()
		c.rest()
		require.True(t, notesWritableStart(c.leader()), "a new monitor knows it too")

		s.cnf.readOnly = true
		c.crash(s, false, down)
		c.rest()
		require.False(t, notesWritableStart(c.leader()), down)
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
		require.False(t, notesWritableStart(c.leader()), restarts)
	}
}
