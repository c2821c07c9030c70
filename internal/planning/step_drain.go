package planning

import (
	"fmt"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/workload"
	"github.com/lockstep-ha/lockstep/internal/presence"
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
	// interrupts is true if the phase can end the sessions of clients.
	interrupts bool
}

// announceDrain gives the other monitors time to notice the switchover. No client waits meanwhile.
func announceDrain(c Cluster, server string) []Step {
	if c.Drain == nil {
		return nil
	}
	a := drain{phase: presence.Soon, what: "other daemons and routers have noticed the switchover"}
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
	a := drain{presence.Hold, "ports, proxies and routers hold new work, and their transactions have ended", c.Workload.Connected}
	return []Step{newStep("drain clients", server, limit, "their clients wait for the next primary", a).asOptional()}
}

func (d drain) describe() (text, undo string) { return "wait: " + d.what, "" }

func (d drain) poll(x *execution) result {
	if d.interrupts && x.run.drain != d.phase {
		noteUnseenLocks(x)
		x.lane.attempt.began = x.s.Now() // the clients get their whole time
	}
	x.run.drain = d.phase
	res := d.confirmation(x)
	if d.phase != presence.Hold {
		return res
	}
	x.run.heldFor = x.s.Now() - x.lane.attempt.began
	return x.lane.attempt.overtime.limit(x, res)
}

// confirmation waits until all have followed the phase.
func (d drain) confirmation(x *execution) result {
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

// overtime is the state of a hold after presence.MaxDrain. It then goes by the server, and no longer by ports and routers, which
// can be of any release.
type overtime struct {
	writes   workload.Writes
	lookedAt time.Duration
}

// limit amends the result of the wait for confirmations.
func (o *overtime) limit(x *execution, res result) result {
	over := x.run.heldFor - presence.MaxDrain - presence.Slack
	if over < 0 || res.status == deposed {
		return res
	}
	waits := res.status == waiting && !x.late
	if waits && (o.lookedAt == 0 || len(o.writes.Executing) > 0 && x.s.Now()-o.lookedAt >= lookPause) {
		o.writes = workload.FindWrites(x.server().Flavor, over, x.asker(x.step.Server))
		o.lookedAt = x.s.Now()
	}
	switch {
	case o.writes.FrozeCache && x.s.Now()-o.lookedAt < workload.CacheRest: // the steps that follow need a current list of transactions
		return result{status: busy, detail: res.detail}
	case res.status != waiting:
		return res
	case len(o.writes.Executing) > 0:
		return waitFor(fmt.Sprintf("a write or a commit is still executing (%s)", o.writes.Executing[0]))
	}
	return skip(fmt.Errorf("clients are held no longer, although %s", res.detail))
}

// Draining returns the phase to announce on Plan.From, and whether the current step waits for it to be followed.
func (r *Run) Draining() (phase presence.Phase, awaited bool) {
	_, awaited = r.main.current().action.(drain)
	return r.drain, awaited
}
