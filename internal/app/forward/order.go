package forward

import (
	"math"
	"time"

	"github.com/lockstep-ha/lockstep/internal/presence"
	"github.com/lockstep-ha/lockstep/monitor"
)

const (
	// LeaveTime is how long statements and transactions may continue after SIGTERM, or on a server in maintenance.
	LeaveTime = 3 * time.Second
	// lastReplies is the end of a drain of the write port, in which requests are held, so that none is cut off from its reply.
	lastReplies = 500 * time.Millisecond
	// gentleTime takes the place of a deadline on a drained server, which keeps the connections that remain.
	gentleTime = 10 * time.Second
	// lastCall is the end of a drain's grace, in which it also closes the connections that it has spared.
	lastCall = 200 * time.Millisecond
	// headStart is how much sooner a connection with repeatedUnits of work is closed together with a reply.
	headStart     = 200 * time.Millisecond
	repeatedUnits = 3
	// youth is the age below which a connection may serve a single web request, and then close by itself.
	youth = 3 * time.Second
	// Within one unit of work, such as a ping and the statement after it, a client rarely pauses for shortPause.
	// After longPause, pools that otherwise skip it check the connection.
	shortPause = 20 * time.Millisecond
	longPause  = time.Second
)

// reason is why the server of a link must be vacated.
type reason string

const (
	stay        reason = ""
	drained     reason = "drain" // by an operator, or for lack of disk space
	maintenance reason = "maintenance"
	switchover  reason = "switchover"
	shutdown    reason = "shutdown"
)

// order tells a link to close its connections between transactions.
type order struct {
	reason reason
	port   Port
	since  time.Duration
	// patience is the longest that a switchover waits for a statement.
	patience time.Duration
}

// patience leaves the new connections, which wait meanwhile, half of their time for the promotion.
func (s *Settings) patience() time.Duration {
	return max(min(s.SwitchoverTimeout, presence.MaxHold, s.Hold/2), monitor.DrainTime)
}

// lastRequest is for how long a switchover passes requests on.
func lastRequest(patience time.Duration) time.Duration {
	return max(patience-lastReplies, monitor.DrainTime)
}

// overtime reports whether a switchover's grace has ended, so that it waits only for transactions and statements.
func (o order) overtime(now time.Duration) bool {
	return o.reason == switchover && now >= o.since+o.grace()
}

// urgent reports whether the connections that outlast the drain are cut.
func (o order) urgent() bool { return o.reason != drained }

// grace is the time within which the connections are to be closed.
func (o order) grace() time.Duration {
	switch o.reason {
	case switchover:
		return monitor.DrainTime
	case shutdown:
		return LeaveTime - lastReplies
	case maintenance:
		if o.port == Write {
			return LeaveTime - lastReplies
		}
		return LeaveTime
	default:
		return gentleTime
	}
}

// habits are what a connection's past says about the best moment to close it.
type habits struct {
	// spared is true if a better moment is likely to come: its client may close it, or its pool may ping it.
	spared bool
	// slow is true if it has had a transaction that would not fit into the last call.
	slow bool
	// repeats is true if it has done several units of work, whose ends the port can recognize.
	repeats bool
}

// due is from when a connection is closed at the first opportunity. A spared one is left alone until then.
func (o order) due(h habits) time.Duration {
	grace := o.grace()
	if h.slow && o.urgent() { // its last transaction needs the rest
		grace = monitor.DrainTime
	}
	if h.spared {
		return o.since + grace - lastCall
	}
	return o.since + grace/2
}

// hurriedFrom is from when a connection is closed together with a reply. That cannot collide with its next request, as a close
// in a short pause can.
func (o order) hurriedFrom(h habits) time.Duration {
	if h.repeats {
		return o.due(h) - headStart
	}
	return o.due(h)
}

// quiet is for how long a connection must have been silent. It shrinks, so that each is closed in one of its
// longest pauses, which are the most likely to lie between two units of work.
func (o order) quiet(now time.Duration, h habits) time.Duration {
	due := o.due(h)
	switch {
	case now >= due:
		return shortPause
	case h.spared:
		return math.MaxInt64
	}
	left := float64(due-now) / float64(due-o.since)
	return max(time.Duration(left*float64(longPause)), shortPause)
}

// closing reports whether a shutdown or maintenance is about to cut the connections. The order may be nil.
func (o *order) closing(now time.Duration) bool {
	return o != nil && (o.reason == shutdown || o.reason == maintenance) && now-o.since >= o.grace()
}

// passes reports whether a request or a reply may pass on the write port. A switchover withdraws its primary as soon as
// that is read-only, when the replies to the last commits may still be on their way.
func (r routes) passes(t target, now time.Duration, request bool) bool {
	to := r.targets[t]
	if request {
		return now < min(to.openUntil, r.holdsFrom) && !to.frozen(now)
	}
	return now < to.openUntil || (to.leaving == switchover && now < r.leaseEnd)
}

// frozen reports whether a switchover has waited for long enough. Requests are then held back, so that none meets
// a read-only server, and they continue if the switchover is undone.
func (to route) frozen(now time.Duration) bool {
	return to.leaving == switchover && now >= to.heldSince+lastRequest(to.patience)
}
