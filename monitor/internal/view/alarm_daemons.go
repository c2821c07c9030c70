package view

import (
	"slices"
	"strconv"

	"github.com/lockstep-ha/lockstep/internal/base/report"
)

// DaemonFacts decide which monitor raises the alarm for a fault of a daemon. Every monitor sees such a fault, and the primary
// monitor reports it like any other, unless it has a deputy.
type DaemonFacts struct {
	// Peers has the names of the other daemons behind each fault that they announce.
	Peers map[FaultView][]string
	// Own are this daemon's own faults.
	Own []FaultView
	// HasDeputy is true if the primary monitor's alarms reach nobody, and one secondary reports the failed hooks instead.
	// IsDeputy is true in that secondary.
	HasDeputy, IsDeputy bool
}

// DaemonsOf returns those facts of a view. Only the builder of the view may change them.
func DaemonsOf(v *View) *DaemonFacts { return &v.daemons }

// daemonConcerns has a concern for each daemon with a fault, so that an old failure does not silence a new one. Only the daemon
// itself knows how many of its hooks have failed, and has a further concern for each hook after the first.
func (v AlarmView) daemonConcerns() (out []Concern) {
	count := map[string]int{}
	for _, f := range v.Faults {
		daemons := v.daemons.Peers[f]
		if slices.Contains(v.daemons.Own, f) {
			daemons = []string{v.Monitor.Name}
		}
		for _, daemon := range daemons {
			key := concernKey(f.Code, "") + ":" + daemon // without a server, which may have the daemon's name
			if count[key]++; count[key] > 1 {
				key += ":" + strconv.Itoa(count[key])
			}
			out = append(out, Concern{report.Concern{Key: key, Grace: report.FaultGrace, Recurs: true}, v.diagnoser().diagnoseFault(f)})
		}
	}
	return out
}

// leftToDeputy reports whether the primary monitor leaves a concern out. It would otherwise send a second all-clear.
func (v AlarmView) leftToDeputy(c Concern) bool {
	return v.daemons.HasDeputy && c.cause.Code == report.CodeHookFailed
}

// SharedConcerns selects what the primary monitor reports.
func (v AlarmView) SharedConcerns(all []Concern) []Concern {
	return slices.DeleteFunc(slices.Clone(all), v.leftToDeputy)
}

// reportsAsSecondary is OwnConcerns for a fault of the monitors. Only the primary monitor knows whether that alarm has been sent.
// If there is none, or its report lacks the fault, only the daemon with the fault reports it.
func (v AlarmView) reportsAsSecondary(c Concern, leaderless bool) bool {
	if v.leftToDeputy(c) {
		return v.daemons.IsDeputy
	}
	own := slices.ContainsFunc(v.daemons.Own, func(f FaultView) bool { return v.diagnoser().sentence(f.Text) == c.cause.Happened })
	return own && (leaderless || v.escapesPrimaryMonitor(c))
}
