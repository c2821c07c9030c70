// Package failover decides whether and when a failed primary is fenced or replaced.
package failover

import (
	"github.com/lockstep-ha/lockstep/internal/base/report"
	"github.com/lockstep-ha/lockstep/monitor/readiness"
)

const (
	pausedRemedy    = ": resume them with lockstepctl resume"
	cooldownRemedy  = ": acknowledge it with lockstepctl ack"
	rateLimitRemedy = "; acknowledge one of them with lockstepctl ack, or start the failover manually"
)

// Gate is the one rule for whether automatic failover may run. Fencing obeys it too, so a primary is not
// powered off for a failover that the gate then refuses.
type Gate struct {
	// Disabled is true if auto_failover is off.
	Disabled bool
	// StateUnknown is true until a new primary monitor has read the state table, which may hold a pause or a cooldown.
	StateUnknown bool
	Paused       bool
	// PauseTerms follows report.PausedText in messages: a space, and the time limit and the reason of the pause.
	PauseTerms string
	// Cooldown and RateLimit say why failover_block and max_failovers apply, without a remedy; "" if they do not.
	Cooldown, RateLimit string
}

// Open reports whether automatic failover may run.
func (g Gate) Open() bool { return g == Gate{} }

// Reason says why the gate is closed; "" if it is open.
func (g Gate) Reason() string {
	switch {
	case g.Disabled:
		return "auto_failover is off: an operator has to start the failover"
	case g.StateUnknown:
		return "the state table has not been read yet, so a pause or a recent failover cannot be ruled out"
	case g.Paused:
		return report.PausedText + g.PauseTerms + pausedRemedy
	case g.Cooldown != "":
		return g.Cooldown + cooldownRemedy
	case g.RateLimit != "":
		return g.RateLimit + rateLimitRemedy
	}
	return ""
}

// Blockers describes a pause, a cooldown and a rate limit for the readiness verdict.
func (g Gate) Blockers() (out []readiness.Blocker) {
	if g.Paused {
		out = append(out, readiness.Blocker{Code: readiness.CodePaused, Text: report.PausedText + g.PauseTerms,
			Remedy: "lockstepctl resume"})
	}
	if g.Cooldown != "" {
		out = append(out, readiness.Blocker{Code: readiness.CodeCooldown, Text: g.Cooldown, Remedy: "lockstepctl ack"})
	}
	if g.RateLimit != "" {
		out = append(out, readiness.Blocker{Code: readiness.CodeRateLimit, Text: g.RateLimit,
			Remedy: "lockstepctl ack, for one of those clusters"})
	}
	return out
}
