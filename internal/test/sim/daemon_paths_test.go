package sim

import (
	"context"
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/presence"
	"github.com/lockstep-ha/lockstep/locks"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

// placedFleet is the fleet of a monitor that runs on the host of the server with its number, if there is one.
type placedFleet struct {
	*instance
	hostname string
	older    bool
}

func (f *placedFleet) Observe(ctx context.Context) ([]topology.Server, []locks.Row) {
	servers, rows := f.instance.Observe(ctx)
	if f.index < len(servers) {
		servers[f.index].Instance = f.hostname + ":3306"
	}
	return servers, rows
}

func (f *placedFleet) Announce(a presence.Announcement) {
	if f.older {
		a.Reach = ""
	}
	f.instance.Announce(a)
}

// onDatabaseHosts starts a cluster that m1 leads. older names a monitor that announces no paths.
func onDatabaseHosts(t *testing.T, monitors int, older string) *cluster {
	t.Helper()
	hostname, err := os.Hostname()
	require.NoError(t, err)
	c := scripted(t, func(o *Options) { o.Monitors = monitors })
	c.configure = func(m *instance, _ *monitor.Config) []monitor.Option {
		return []monitor.Option{withFleet(&placedFleet{m, hostname, m.name == older})}
	}
	for _, m := range c.monitors {
		c.kill(m, false)
	}
	for i := range c.monitors {
		c.start(i)
		c.pass(15 * time.Second)
	}
	require.Same(t, c.monitors[0], c.leader())
	require.Equal(t, monitor.HealthOK, c.leader().View().Health)
	return c
}

func TestBrokenPathsOfDaemons(t *testing.T) {
	t.Parallel()
	const (
		toS2     = "commits on s2 would hang if it were promoted, because s3 cannot connect to s2"
		toS3     = "commits on s3 would hang if it were promoted, because s2 cannot connect to s3"
		majority = "without the host of s1 no monitor could hold a majority: " +
			"the monitor m2 on the host of s2 cannot connect to s3; the monitor m3 on the host of s3 cannot connect to s2"
	)
	firewall := map[string]string{"m2": "s3", "m3": "s2"}
	for name, x := range map[string]struct {
		monitors    int
		older, note string
		cuts        map[string]string
		faults      int
		blockers    []string
	}{
		"between the replicas":    {monitors: 3, cuts: firewall, faults: 2, blockers: []string{majority, toS2, toS3}},
		"a fourth can take over":  {monitors: 4, cuts: firewall, faults: 2, blockers: []string{toS2, toS3}},
		"an older one may be fit": {monitors: 3, older: "m2", cuts: firewall, faults: 1, blockers: []string{toS2}},
		"to the primary":          {monitors: 3, cuts: map[string]string{"m3": "s1"}, faults: 1},
		"an application host":     {monitors: 4, cuts: map[string]string{"m4": "s2"}, note: "the monitor m4 cannot connect to s2"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := onDatabaseHosts(t, x.monitors, x.older)
			for from, to := range x.cuts {
				c.net.part(from, to, c.w.now+time.Hour)
			}
			c.pass(20 * time.Second)
			require.Equal(t, monitor.HealthOK, c.leader().View().Health, "it has not lasted yet")
			c.pass(20 * time.Second)
			v := c.leader().View()
			var blockers []string
			for _, b := range v.Readiness.Blockers {
				blockers = append(blockers, b.Text)
			}
			require.ElementsMatch(t, x.blockers, blockers)
			require.Len(t, v.Faults, x.faults)
			require.Contains(t, fmt.Sprint(v.Notes), x.note)
			require.Equal(t, "s1", v.Primary.Name)
			c.net.heal()
			c.pass(10 * time.Second)
			require.Equal(t, monitor.HealthOK, c.leader().View().Health)
		})
	}
}

func TestSwitchoverWarnsOfAStrandedHost(t *testing.T) {
	t.Parallel()
	const loses = " cannot connect to s2, so applications cannot write through the ports there while s2 is the primary"
	for name, x := range map[string]struct {
		cut, to, want string
		stopHook      bool
	}{
		"a database host":     {cut: "m3", to: "s2", want: "the monitor m3 on the host of s3" + loses},
		"an application host": {cut: "m4", to: "s2", want: "the monitor m4" + loses},
		"the stop hook":       {cut: "m4", stopHook: true, want: "the monitor m4" + loses},
		"another target":      {cut: "m4", to: "s3"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := onDatabaseHosts(t, 4, "")
			c.net.part(x.cut, "s2", c.w.now+time.Hour)
			c.pass(40 * time.Second)
			cmd := monitor.Command{Action: monitor.ActSwitchover, Server: x.to}
			if x.stopHook {
				cmd.From = "s1"
			}
			require.Empty(t, c.ask(cmd))
			rec := c.leader().Operations()[0]
			require.Equal(t, operation.Done, rec.Outcome)
			if x.want == "" {
				require.Empty(t, rec.Warnings)
			} else {
				require.Contains(t, fmt.Sprint(rec.Warnings), x.want)
			}
		})
	}
}

func TestRestartBreaksNoPath(t *testing.T) {
	t.Parallel()
	c := onDatabaseHosts(t, 3, "")
	watch := func() {
		for range 100 {
			c.pass(time.Second / 2)
			for _, m := range c.monitors {
				require.NotContains(t, fmt.Sprint(m.View().Faults), "no_path")
			}
		}
	}
	c.servers[1].shutDown()
	watch()
	c.net.part("m3", "s2", c.w.now+5*time.Second) // one daemon is late to see it return
	c.servers[1].boot()
	watch()
	require.Equal(t, monitor.HealthOK, c.leader().View().Health)
}

// The daemons are wrong here, because only they are cut off.
func TestBrokenPathsRefuseNoFailover(t *testing.T) {
	t.Parallel()
	c := onDatabaseHosts(t, 3, "")
	c.net.part("m2", "s3", c.w.now+time.Hour)
	c.net.part("m3", "s2", c.w.now+time.Hour)
	c.pass(40 * time.Second)
	require.False(t, c.leader().View().Readiness.Ready)
	c.servers[0].crash("test")
	c.pass(5 * time.Second)
	require.NotNil(t, c.leader().View().Primary)
	require.NotEqual(t, "s1", c.leader().View().Primary.Name)
}
