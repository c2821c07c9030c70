package view

import (
	"slices"

	"github.com/lockstep-ha/lockstep/internal/base/report"
)

// DaemonFacts decide which monitor raises the alarm for a fault of a daemon. Every monitor sees such a fault, and the primary
// monitor reports it like any other, unless it has a deputy.
type DaemonFacts struct {
	// Own are the codes of this daemon's own faults.
	Own []string
	// HasDeputy is true if the primary monitor's alarms reach nobody, and one secondary reports the failed hooks instead.
	// IsDeputy is true in that secondary.
	HasDeputy, IsDeputy bool
}

// DaemonsOf returns those facts of a view. Only the builder of the view may change them.
func DaemonsOf(v *View) *DaemonFacts { return &v.daemons }

// leftToDeputy reports whether the primary monitor leaves a concern out. It would otherwise send a second all-clear.
func (v AlarmView) leftToDeputy(c Concern) bool {
	return v.daemons.HasDeputy && c.cause.Code == report.CodeHookFailed
}

// SharedConcerns selects what the primary monitor reports.
func (v AlarmView) SharedConcerns(all []Concern) []Concern {
	return slices.DeleteFunc(slices.Clone(all), v.leftToDeputy)
}

// isOtherDaemonsFault keeps all secondaries from reporting one daemon to which the primary monitor is blind, as in release 0.10.0.
func (v AlarmView) isOtherDaemonsFault(code string) bool {
	return report.IsDaemonFault(code) && !slices.Contains(v.daemons.Own, code)
}
