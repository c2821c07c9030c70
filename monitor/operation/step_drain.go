package operation

import (
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/internal/presence"
	"github.com/lockstep-ha/lockstep/monitor/internal/workload"
)

// Drain is how far ports, proxies and routers have followed the announcement of a switchover.
type Drain struct {
	// Announced is the phase that was on the primary at its newest probe.
	Announced presence.Phase
	// Awaited names those who have not followed it yet.
	Awaited []string
	// NoticeLimit and HoldLimit bound the wait in each phase.
	NoticeLimit, HoldLimit time.Duration
}

// drain is the kind of step that has the monitor announce a phase, and waits for those who follow it. It changes no
// server: the announcement ends with the run.
type drain struct {
	phase presence.Phase
	what  string
}

// announceDrain gives the other monitors time to notice the switchover. No client waits meanwhile.
func announceDrain(c Cluster, server string) []Step {
	if c.Drain == nil {
		return nil
	}
	a := drain{presence.Soon, "other daemons and routers have noticed the switchover"}
	return []Step{newStep("announce", server, c.Drain.NoticeLimit, "they follow each further step at once", a).asOptional()}
}

// drainClients holds new clients and lets open transactions finish. stopping is true if the server is about to stop.
func drainClients(c Cluster, server string, stopping bool) []Step {
	if c.Drain == nil {
		return nil
	}
	limit := c.Drain.HoldLimit
	if stopping {
		limit = min(limit, doomedAfter)
	}
	a := drain{presence.Hold, "ports, proxies and routers hold new work, and their transactions have ended"}
	return []Step{newStep("drain clients", server, limit, "their clients wait for the next primary", a).asOptional()}
}

func (d drain) describe() (text, undo string) { return "wait: " + d.what, "" }

func (d drain) poll(x *execution) result {
	if x.run.drain = d.phase; d.phase == presence.Hold {
		x.run.heldFor = x.s.Now() - x.lane.attempt.began
	}
	switch progress := x.c.Drain; {
	case progress == nil || progress.Announced != d.phase:
		return waitFor("it could not be announced")
	case len(progress.Awaited) > 0:
		why := "no confirmation has come from " + strings.Join(progress.Awaited, ", ")
		if x.run.killedWrites { // a long write is now most likely the retry of a killed job
			return killWrites(x, new(x.server()), workload.Long, why)
		}
		return waitFor(why)
	}
	return done("")
}

// Draining returns the phase to announce on Plan.From, and whether the current step waits for it to be followed.
func (r *Run) Draining() (phase presence.Phase, awaited bool) {
	_, awaited = r.main.current().action.(drain)
	return r.drain, awaited
}
