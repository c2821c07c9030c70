package view

import (
	"cmp"
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/internal/base/report"
	"github.com/lockstep-ha/lockstep/monitor/readiness"
	"github.com/lockstep-ha/lockstep/topology"
)

const reasonExpired = "the view has expired: the monitor has not probed the servers for too long"

// at returns a copy of the view as it is to be believed at an instant, with its conclusions.
func (v View) at(now time.Duration) View {
	v = v.believed(now)
	v.conclude()
	return v
}

// believed is at without the health, the diagnoses and the outage.
func (v View) believed(now time.Duration) View {
	v = v.clone()
	v.ValidForMS = max(v.facts.Deadline-now, 0).Milliseconds()
	v.Monitor.LeaseLeftMS = max(v.facts.Lease-now, 0).Milliseconds()
	v.Monitor.SettlesInMS = 0
	if v.Monitor.Role == election.Settling {
		v.Monitor.SettlesInMS = max(v.facts.SettledAt-now, 0).Milliseconds()
	}
	if v.Standby != nil {
		v.ValidForMS = 0
	}
	if (v.Primary != nil || v.Standby != nil) && now >= v.facts.Deadline {
		v.Primary, v.Standby = nil, nil
		v.Reason = reasonExpired
		v.Readiness = readiness.Blocked(NotChecked(v.Reason))
	}
	v.gap.open = v.gap.open && now < v.gap.closesAt
	if v.Primary == nil {
		v.Backlog = BacklogView{LimitMS: v.Backlog.LimitMS}
	}
	v.measureReadLease(now)
	if v.Monitor.Primary && v.Monitor.Majority.Mode != election.None && now >= v.facts.Lease {
		v.dropMajority("the lease on the locks has expired: the monitor has not probed the servers for too long")
	}
	for i := range v.Servers {
		s := &v.Servers[i]
		s.ProbeAgeMS = -1
		if s.facts.EverSeen {
			s.ProbeAgeMS = max(now-s.facts.SeenAt, 0).Milliseconds()
		}
		if s.Evidence == topology.Answered.String() {
			s.UptimeMS = new(max(now-s.facts.StartedAt, 0).Milliseconds())
		}
	}
	v.markLastResort()
	if v.facts.Received.Report != nil && now >= v.facts.Received.Until {
		v.facts.Received = Received{Err: report.ErrUnread}
	}
	return v
}

// measureReadLease sets ReadLeaseMS and HeldMS for an instant.
func (v *View) measureReadLease(now time.Duration) {
	v.now, v.ReadLeaseMS, v.HeldMS = now, nil, 0
	if end := v.facts.ReadLease; v.Primary != nil && end != nil && *end < v.facts.Deadline {
		v.ReadLeaseMS, v.HeldMS = new(max(*end-now, 0).Milliseconds()), max(now-v.facts.HeldFrom, 0).Milliseconds()
	}
}

// conclude derives the health, the diagnoses and the outage from the rest of the view.
func (v *View) conclude() {
	v.weighLosses()
	v.Health, v.Outage = HealthOf(*v), nil
	if v.Diagnoses = DiagnosesOf(*v); v.Health == HealthCritical {
		v.Outage = diagnoser{v}.outageView(v.Diagnoses[0])
	}
	if (v.Outage != nil || v.switchingOver()) && v.Readiness.Ready {
		remedy := "wait"
		if v.Outage != nil {
			remedy = cmp.Or(v.Outage.Remedy, remedy)
		}
		v.Readiness = v.Readiness.With(readiness.Blocker{Code: readiness.CodeOutage, Text: "no server is published that accepts writes",
			Remedy: remedy})
	}
}

// weighLosses withdraws the promise that no acknowledged commit is lost if a fault speaks against it. That fault may be another monitor's.
func (v *View) weighLosses() {
	r := &v.Readiness
	i := slices.IndexFunc(v.Faults, func(f FaultView) bool { return report.Lookup(f.Code).Verdict == report.LosesCommits })
	if i < 0 || r.Loss == "" || r.Loss == readiness.LossUnreplicated {
		return
	}
	detail := "commits that no replica has received (see the fault " + v.Faults[i].Code + ")"
	if r.Loss != readiness.LossNone {
		detail += ", and " + r.LossDetail
	}
	r.Loss, r.LossDetail = readiness.LossUnreplicated, detail
	if r.PowerLoss != "" && r.PowerLoss != readiness.LossUnflushed { // a failover can follow a power failure
		r.PowerLoss, r.PowerLossDetail = r.Loss, detail
	}
}

// dropMajority marks a copy of a view as that of a monitor without the majority.
func (v *View) dropMajority(reason string) {
	v.Monitor.Primary, v.Monitor.Role, v.Monitor.Reason = false, election.Secondary, reason
	if len(v.Monitors) > 0 && v.Monitors[0].Primary {
		v.Monitors, v.Holder = slices.Clone(v.Monitors), HolderNone
		v.Monitors[0].Primary = false
	}
}
