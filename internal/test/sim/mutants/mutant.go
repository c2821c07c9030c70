package main

import "slices"

// mutant is a safety rule and the edits that break it. A rule that is kept in several places is broken in all.
type mutant struct {
	rule   string
	killer test
	edits  []edit
}

// test is a test function, or a case of the simulation's TestScripts, and its directory.
type test struct{ pkg, name string }

func (t test) String() string { return t.pkg + " " + t.name }

// edit replaces a text that occurs once in a file, inside a function.
type edit struct{ file, from, to string }

// The packages that have killers.
const (
	sim         = "internal/test/sim"
	election    = "election"
	locks       = "locks"
	topology    = "topology"
	monitor     = "monitor"
	operation   = "internal/planning"
	executor    = "monitor/internal/executor"
	failover    = "monitor/internal/failover"
	follower    = "monitor/internal/follower"
	forward     = "internal/app/forward"
	heal        = "monitor/internal/heal"
	publication = "monitor/internal/advertise"
	evidence    = "internal/base/evidence"
	repair      = "monitor/internal/repair"
	store       = "monitor/internal/store"
)

var mutants = slices.Concat(coreMutants, reconcileMutants, rollingMutants, revocationMutants,
	unseenMutants,
	exposureMutants,
	healingMutants, flashbackMutants, undoMutants, maxLossMutants, powerFailureMutants, settlingMutants, siteMutants, crossSiteMutants, busyMutants, memberMutants, recoverMutants,
	reportMutants,
	overtimeMutants, portMutants, catchUpMutants, epochMutants, keepMutants, staleMutants, leaderMutants, byHandMutants,
	spareMutants, aloneMutants, pledgeMutants)
