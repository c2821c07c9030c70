package view

import (
	"slices"

	"github.com/lockstep-ha/lockstep/internal/base/report"
	"github.com/lockstep-ha/lockstep/monitor/readiness"
)

// Health sums a view up in one level.
type Health string

// Values of View.Health.
const (
	HealthOK Health = "ok"
	// HealthWarning is a fault, a server that needs attention, auto_failover that is on and not ready, or the
	// pause of a switchover that goes to plan. View.Primary is nil during that pause.
	HealthWarning Health = "warning"
	// HealthCritical means that the clients of this monitor cannot write, for any other reason.
	HealthCritical Health = "critical"
)

// HealthOf computes View.Health.
func HealthOf(v View) Health {
	switch stop := v.stop(); {
	case stop == standingBy:
		return v.standbyHealth()
	case stop == switchingOver:
		return HealthWarning
	case stop.isOutage():
		return HealthCritical
	}
	if len(v.Faults) > 0 || v.hasTroubledServer() || v.failoverBlocked() {
		return HealthWarning
	}
	return HealthOK
}

func (v *View) hasTroubledServer() bool {
	return slices.ContainsFunc(v.Servers, func(s ServerView) bool { return s.needsAttention(s.Name == v.Primary.Name) })
}

// Recovered reports whether all servers are healthy, and only the last failover keeps the cluster from being ready for the next.
// A broken path or connection does not count, because it must not keep a failover from being tried.
func Recovered(v *View) bool {
	ready := v.Readiness.Without(readiness.CodeCooldown, readiness.CodeRateLimit,
		report.CodeNoPath, "no_new_connections", "idle_closed").Ready
	return ready && !v.facts.Outage.Ongoing && v.Operations.Running == nil && !v.hasTroubledServer()
}

func (f FaultView) effect() report.Effect { return report.Lookup(f.Code).Effect }

func (f FaultView) blocksWritesOn(server string) bool {
	return f.Server == server && f.effect() == report.StopsWrites
}

// obstructs reports whether a fault keeps a primary from serving clients, so that an operator may replace it while it answers.
func (f FaultView) obstructs(primary string) bool {
	return f.blocksWritesOn(primary) || f.Server == primary && f.effect() == report.BarsClients
}

func (v View) failoverBlocked() bool {
	return v.Operations.AutoFailover && len(v.Readiness.Blockers) > 0
}

// standbyHealth is the health of a standby, for which the lack of a primary is normal.
func (v *View) standbyHealth() Health {
	if len(v.Faults) > 0 || slices.ContainsFunc(v.Servers, func(s ServerView) bool { return s.needsAttention(false) }) {
		return HealthWarning
	}
	return HealthOK
}
