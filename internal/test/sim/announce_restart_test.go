package sim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor"
)

func TestAnnouncedRestartOutlivesItsMonitorAndExpires(t *testing.T) {
	t.Parallel()
	c := scripted(t, func(*Options) {})
	restartingAfter := func(d time.Duration) (names []string) {
		c.pass(d)
		for _, s := range c.leader().View().Servers {
			if s.Restarting {
				names = append(names, s.Name)
			}
		}
		return names
	}
	announce := monitor.Command{Action: monitor.ActAnnounceRestart, Server: "s3"}
	c.mustAccept(t, monitor.Command{Action: monitor.ActSwitchover, From: "s1", DryRun: true})
	require.Empty(t, restartingAfter(5*time.Second))
	c.mustAccept(t, monitor.Command{Action: monitor.ActSwitchover, From: "s1"})
	require.Equal(t, []string{"s1"}, restartingAfter(time.Minute))
	require.Empty(t, restartingAfter(70*time.Second), "s1 has kept running")

	c.mustAccept(t, announce)
	c.stopForGood("s3")
	c.replaceMonitors()
	require.Equal(t, []string{"s3"}, restartingAfter(8*time.Minute))
	require.Empty(t, restartingAfter(130*time.Second))
	c.mustAccept(t, announce)
	require.Empty(t, restartingAfter(5*time.Second), "the stop hook also runs after a crash")
}
