package monitortest

import (
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/monitor"
)

// startLimit is far more than a start takes, even on a busy machine.
const startLimit = 30 * time.Second

// StartMonitor runs a monitor with [Cluster.MonitorConfig] and the given options until [Cluster.Close]. It stands in for
// lockstepd, or for the monitor that the code under test is given.
//
// StartMonitor returns when the monitor names a primary server, and is either the primary monitor or a follower of another
// monitor. The first monitor of a cluster then accepts commands. StartMonitor panics if the cluster is closed, or if the
// start takes 30 seconds, as when most servers are down.
func (c *Cluster) StartMonitor(options ...monitor.Option) *monitor.Monitor {
	m, err := monitor.New(c.MonitorConfig(), append([]monitor.Option{monitor.WithDialer(c.Dial)}, options...)...)
	must(err)
	c.unlessClosed(func() {
		c.monitors.Go(func() { _ = m.Run(c.open) }) // it cannot release the locks on a frozen server
	})
	for end := time.Now().Add(startLimit); !started(m.View()); time.Sleep(interval / 10) {
		switch v := m.View(); {
		case c.open.Err() != nil:
			panic("monitortest: the cluster is closed: call StartMonitor before Close")
		case time.Now().After(end):
			panic(fmt.Sprintf("monitortest: the monitor has not started within %v: %s; %s", startLimit, v.Reason, v.Monitor.Reason))
		}
	}
	return m
}

func started(v monitor.View) bool {
	follows := slices.ContainsFunc(v.Monitors, func(p monitor.PeerView) bool { return p.Primary && !p.Self })
	return v.Primary != nil && (v.Monitor.Role == election.Primary || follows)
}
