package planning

import (
	"slices"

	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// Shown returns what an operator sees of the plan. The result shares nothing with the plan, which may be running.
func (p Plan) Shown() *operation.Plan {
	shown := &operation.Plan{
		Kind: p.Kind, From: p.From, To: p.To, Reason: p.Reason, Overrides: slices.Clone(p.Overrides), Notes: slices.Clone(p.Notes),
		Lossy: p.Lossy, Revokes: p.Revokes,
	}
	shown.Steps, shown.Then = shownSteps(p.Steps), mapped(p.Then, shownSteps)
	if last := shownSteps(p.last); len(last) > 0 && len(p.Then) > 0 {
		shown.Then = append(shown.Then, last)
	} else {
		shown.Steps = append(shown.Steps, last...)
	}
	return shown
}

// String formats the plan for an operator.
func (p Plan) String() string { return p.Shown().String() }

func shownSteps(steps []Step) []operation.Step {
	return mapped(steps, func(s Step) operation.Step { return s.Step })
}

// mapped keeps nil and empty apart, as JSON does.
func mapped[From, To any](list []From, f func(From) To) []To {
	if list == nil {
		return nil
	}
	out := make([]To, len(list))
	for i, e := range list {
		out[i] = f(e)
	}
	return out
}
