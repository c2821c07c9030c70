package members

import "github.com/lockstep-ha/lockstep/election"

// Vote is what one server adds to a tally.
type Vote struct {
	Weight int
	// Running is true if the server answers, and Held if the tally counts its lock as held.
	Running, Held bool
}

// Majority is a forecast of a monitor's votes.
type Majority struct{ Held, Needed int }

// Kept reports whether the monitor would go on leading.
func (m Majority) Kept() bool { return m.Held >= m.Needed }

// MajorityOf is the forecast for a tally whose Needed is not known yet. A server at max_connections counts as running.
// The election lets a leader go on with half of the votes then, but no other monitor could take over from it.
func MajorityOf(t election.Tally) Majority {
	if t.Mode == election.None {
		return Majority{Held: t.Held}
	}
	voters := t.Total
	if t.Mode == election.MajorityOfRunning {
		voters = t.Running + t.Full
	}
	return Majority{Held: t.Held, Needed: voters/2 + 1}
}

// MajorityWithout is the forecast for the time in which some members are stopped.
func MajorityWithout(t election.Tally, stopped ...Vote) Majority {
	for _, v := range stopped {
		if v.Running {
			t.Running -= v.Weight
		}
		if v.Held {
			t.Held = max(t.Held-v.Weight, 0)
		}
	}
	return MajorityOf(t)
}
