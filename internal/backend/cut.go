package backend

import (
	"fmt"
	"time"

	"github.com/lockstep-ha/lockstep/topology"
)

// cut counts connections that were closed after they had been idle for the same time, one after the
// other: that is what a proxy or a firewall does, or a program that ends idle connections.
type cut struct {
	after time.Duration
	times int
	held  int // looks since the last one that found the connection open
}

// enoughCuts is how many of them are no accident.
const enoughCuts = 3

func (c *cut) note(idle time.Duration) {
	if d := idle - c.after; c.times == 0 || d.Abs() > max(c.after/4, 500*time.Millisecond) {
		c.after, c.times = idle, 0
	}
	c.times++
	c.held = 0
}

// survived notes that a connection was idle for some time and went on.
func (c *cut) survived(idle time.Duration) {
	if c.held++; c.held >= 20 || idle > c.after+max(c.after/4, 500*time.Millisecond) {
		*c = cut{}
	}
}

// cutFaults names what loses the locks of this server again and again.
func (p *prober) cutFaults() []topology.Fault {
	if p.cut.times < enoughCuts {
		return nil
	}
	return []topology.Fault{{Code: "idle_closed",
		Text: fmt.Sprintf("%s: something closes the monitor's connection whenever it has been idle for %v, and its locks are "+
			"lost: this can prevent a failover", p.srv.Name, p.cut.after.Round(100*time.Millisecond)),
		Remedy: fmt.Sprintf("connect directly to the server, or raise the idle timeout of the proxy, firewall or connection "+
			"killer above %v", 2*p.f.cfg.Timing.Interval)}}
}
