package view

import (
	"cmp"
	"time"
)

// OutageView describes a cluster whose health is critical.
type OutageView struct {
	// Text is the first of View.Diagnoses in one line.
	Text string `json:"text"`
	// Since is when this monitor first noticed the outage.
	Since time.Time `json:"since,omitzero"`
	// Remedy ends the outage. It is "" if the monitor is already doing so.
	Remedy string `json:"remedy,omitempty"`
	// Unconfirmed is true if this monitor offers no primary, and cannot tell whether other monitors do.
	Unconfirmed bool `json:"unconfirmed,omitempty"`
}

// OutageFacts are what a view needs beside its exported fields to describe an outage.
type OutageFacts struct {
	// Since is when the outage began. If there is none, it is when the view expires.
	Since time.Time
	// Ongoing is set if the view was critical when it was taken; FromStart, if all views of this monitor were.
	Ongoing, FromStart bool
	// Primary is the server that is or was last the primary; "" if that is unknown.
	Primary string
	// PrimaryAlive is set if replicas still receive from a primary that this monitor cannot reach.
	PrimaryAlive bool
	// TooEarly is set while even an operator's failover is refused, because the primary might still take writes.
	TooEarly bool
	// SwitchoverIn is how soon a restarted primary stops waiting for a replica; zero if it does not.
	SwitchoverIn time.Duration
	Setback      Setback
}

// plannedGap is the time without a primary that a switchover is allowed. It is no outage.
type plannedGap struct {
	// from is the primary that the switchover replaces; "" if there is no switchover.
	from string
	// seenAt is when the switchover last showed, and overdueAt when it has withheld the primary for too long.
	seenAt, overdueAt time.Duration
	// open is true if the switchover explains why this view has no primary, and it does so before closesAt.
	open     bool
	closesAt time.Duration
}

func (v *View) critical() bool {
	return v.Primary == nil && v.Standby == nil || cmp.Or(v.Health, HealthOf(*v)) == HealthCritical
}

// switchingOver reports whether the view has no primary only because a switchover goes to plan.
func (v *View) switchingOver() bool { return v.gap.open && !v.Operations.Failed && !v.outageReported() }

// outageReported reports whether the primary monitor has an outage that concerns the clients of this monitor too.
func (v *View) outageReported() bool {
	return v.reported != nil && v.reported.Outage.Code != "" && (!v.reported.Outage.Isolated || v.isolated())
}

// uninformed reports whether another monitor leads, and this view lacks its account of an outage.
func (v *View) uninformed() bool {
	return v.Report != nil && v.Holder != HolderNone && !v.outageReported()
}

// outageUnconfirmed reports whether other monitors may be serving a primary although this monitor offers none.
func (v *View) outageUnconfirmed() bool {
	if v.Primary != nil {
		return v.stop() == isolated
	}
	return v.uninformed() || v.hasFault("", CodeTooFewServers)
}
