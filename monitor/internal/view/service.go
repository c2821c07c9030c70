package view

import (
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/internal/base/replica"
)

// Service is what the clients of one monitor get at the instant of its view.
type Service struct {
	// PassFor is for how long from now requests pass to the primary. While it is zero, they wait.
	PassFor time.Duration
	// Offered is true if there is a primary, and its requests have not been waiting for a lease. It may still be unable to commit.
	Offered bool
	// Reason says why requests wait, or why they would after PassFor. It names no server, account or address.
	Reason string
	// Writes is a clause that says whether clients can write.
	Writes string
	// Reads has an element for each of View.Servers.
	Reads []replica.Reads
}

// Service is for Lockstep's own ports, checks, router and commands, and may change in any release. They all ask this
// function, and the health comes from the same rules, so that what Lockstep says is what its clients get.
func (v View) Service() Service {
	s := Service{Offered: v.Primary != nil && !v.isolated(), Reason: v.whyRequestsWait(), Writes: v.stop().clause()}
	if v.Primary != nil {
		s.PassFor = millis(v.ValidForMS)
	}
	if v.ReadLeaseMS != nil {
		s.PassFor = min(s.PassFor, millis(*v.ReadLeaseMS))
	}
	s.Reads = make([]replica.Reads, len(v.Servers))
	for i := range v.Servers {
		s.Reads[i] = v.readsOf(&v.Servers[i])
	}
	return s
}

// stop is what keeps the clients of a monitor from writing.
type stop int

const (
	none stop = iota
	closedToNewClients
	// holding is a lack of the read lease that may still pass by itself. It fails no check and raises no alarm.
	holding
	switchingOver
	standingBy

	// The rest are outages.

	// isolated is a lack of the read lease that has outlasted a lease. Other monitors may have their read leases.
	isolated
	blocked
	noPrimary
)

func (s stop) isOutage() bool { return s >= isolated }

func (s stop) clause() string {
	switch s {
	case none:
		return "writes continue"
	case closedToNewClients:
		return "only connected clients can write"
	case holding, switchingOver:
		return "clients wait"
	default:
		return "clients cannot write"
	}
}

func (v *View) stop() stop {
	switch {
	case v.Standby != nil:
		return standingBy
	case v.switchingOver():
		return switchingOver
	case v.Primary == nil:
		return noPrimary
	case v.primaryTakesNoWrites():
		return blocked
	case v.isolated():
		return isolated
	case v.holdsRequests():
		return holding
	case Obstacle(v, v.Primary.Name).Code != "":
		return closedToNewClients
	}
	return none
}

func (v *View) primaryTakesNoWrites() bool {
	reported := v.outageReported() && !v.reported.Outage.Isolated
	return reported || v.Operations.Failed || v.Operations.awaitsAcknowledger() ||
		slices.ContainsFunc(v.Faults, func(f FaultView) bool { return f.blocksWritesOn(v.Primary.Name) })
}

// holdsRequests reports whether the read lease has ended.
func (v *View) holdsRequests() bool { return v.ReadLeaseMS != nil && *v.ReadLeaseMS == 0 }

// isolated reports whether the read lease ended more than a lease ago.
func (v *View) isolated() bool { return v.HeldMS > v.Monitor.Timing.LeaseMS }

func (v *View) whyRequestsWait() string {
	switch {
	case v.Drain != nil && v.Drain.Hold:
		return "a switchover is in progress"
	case v.Tick == 0:
		return "the monitor is starting or stopping"
	case v.Primary != nil && v.ReadLeaseMS != nil:
		return "no replica confirms that the primary has not been replaced"
	case v.Primary != nil:
		return "the lease on the primary has expired"
	case v.Operations.Running != nil:
		return "a " + string(v.Operations.Running.Kind) + " is in progress"
	case !v.ReachesQuorum():
		return "the monitor cannot reach a majority of the servers"
	case v.Operations.Failed:
		return "the primary has failed and has not been replaced"
	}
	return "no monitor publishes a primary"
}

// ReachesQuorum is for Lockstep's own ports, and may change in any release. It reports whether a majority of the votes answers.
func (v View) ReachesQuorum() bool {
	t := v.Monitor.Majority
	return t.Mode == election.None || t.Running >= t.Needed
}

func millis(n int64) time.Duration { return time.Duration(n) * time.Millisecond }
