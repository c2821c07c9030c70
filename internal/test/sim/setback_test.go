package sim

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/dialect/mariadb"
	"github.com/lockstep-ha/lockstep/monitor"
)

// failFailovers crashes the primary, after which the replicas answer a kind of statement with an error.
func (c *cluster) failFailovers(statement string, code uint16) {
	c.refuse(statement, code)
	c.stopForGood("s1")
}

func (c *cluster) refuse(statement string, code uint16) {
	for _, s := range c.servers[1:] {
		s.refusal.statement, s.refusal.code = statement, code
	}
}

func TestFailingFailoversShowTheirError(t *testing.T) {
	t.Parallel()
	for code, remedy := range map[uint16]string{
		1227: "GRANT REPLICATION SLAVE ADMIN ON *.* TO `monitor`@`%`; -- on s2 and s3",
		1105: "Remove that cause on s",
	} {
		t.Run(fmt.Sprint(code), func(t *testing.T) {
			t.Parallel()
			c, failure := scripted(t, unchanged), fmt.Sprint("Error ", code)
			box := newMailbox(t, c)
			c.failFailovers(mariadb.SetWritable(), code) // a late step, so that views show the attempts
			mail := box.expect(time.Minute, "alarm s1")
			require.Contains(t, mail, failure)
			require.Regexp(t, "GRANT REPLICATION SLAVE ADMIN|Remove that cause", mail)
			amidAttempt := 0
			for range 2000 {
				c.pass(10 * time.Millisecond)
				for _, m := range c.monitors {
					v := m.View().WithReport()
					require.Contains(t, v.Outage.Text, failure, m.name)
					require.Contains(t, v.Outage.Remedy, remedy, m.name)
					require.NotContains(t, v.Outage.Text, "Wait", m.name)
					if v.Operations.Running != nil {
						amidAttempt++
					}
				}
			}
			require.NotZero(t, amidAttempt)

			c.refuse("", 0)
			c.pass(20 * time.Second)
			require.True(t, c.takesWrites())
			for _, m := range c.monitors {
				require.NotContains(t, fmt.Sprint(m.View().WithReport().Diagnoses), failure, m.name)
			}
		})
	}
}

func TestErrorOfAFailoverEndsWithItsCause(t *testing.T) {
	t.Parallel()
	begin := func(t *testing.T) (c *cluster, shown func() string) {
		t.Helper()
		c = scripted(t, unchanged)
		c.failFailovers(mariadb.SetWritable(), 1105)
		c.pass(30 * time.Second)
		shown = func() string { return fmt.Sprint(c.leader().View().Diagnoses) }
		require.Contains(t, shown(), "Error 1105")
		return c, shown
	}
	t.Run("a pause ends the attempts", func(t *testing.T) {
		t.Parallel()
		c, shown := begin(t)
		c.mustAccept(t, monitor.Command{Action: monitor.ActPause})
		c.pass(5 * time.Second)
		require.NotContains(t, shown(), "Error 1105")
	})
	t.Run("the primary returns and fails again", func(t *testing.T) {
		t.Parallel()
		c, shown := begin(t)
		c.byName("s1").boot()
		c.pass(time.Minute)
		c.refuse("", 0)
		c.stopForGood("s1")
		for range 500 {
			c.pass(10 * time.Millisecond)
			require.NotContains(t, shown(), "Error 1105")
		}
	})
}
