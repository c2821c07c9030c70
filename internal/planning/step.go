package planning

import (
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/reconcile"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// Step is one thing to do on one server.
type Step struct {
	operation.Step

	action    action
	milestone milestone
	// optional steps may fail: the run continues with a warning.
	optional bool
	// withNext is set if the step is sent in one round trip with the next one.
	withNext bool
	// survivesPromotion is set if the primary may be moved while the step runs.
	survivesPromotion bool
	// fulfils is the duty that ends with this step, or nil.
	fulfils *reconcile.Duty
}

// action is a kind of step. Each kind has a file step_<kind>.go. Actions are immutable: the state of a
// running step is in its attempt.
type action interface {
	// describe returns the texts for Step.Statement and Step.Undo.
	describe() (statement, undo string)
	// poll continues the step with the newest observation. It is called until the result ends the step.
	poll(x *execution) result
}

// sender is an action whose poll can return due. The interpreter then verifies the majority and calls send.
type sender interface {
	send(x *execution) result
}

// reversible is an action that can be rolled back. The majority is verified before rollBack is called.
type reversible interface {
	rollBack(x *execution) error
}

// milestone is what the completion of a step means for the run.
type milestone uint8

const (
	_            milestone = iota
	promotes               // Plan.To is the primary
	opens                  // Plan.To is writable, and is the primary once its replicas follow
	irreversible           // the earlier steps are no longer rolled back
	deletesAll             // no server of a reset has a history
	restoresData           // the target of a rebuild has complete data and its position
)

// Time limits of steps.
const (
	statementLimit = 3 * time.Second
	asyncLimit     = 8 * time.Second
	resetLimit     = 60 * time.Second
	sqlFileLimit   = 3 * time.Second
	eventsLimit    = 5 * time.Minute
	confirmLimit   = 30 * time.Second
)

// newStep makes a step. after says what is true once it is done.
func newStep(name, server string, limit time.Duration, after string, a action) Step {
	st := Step{Step: operation.Step{Name: name, Server: server, LimitMS: limit.Milliseconds(), After: after}, action: a}
	st.Statement, st.Undo = a.describe()
	return st
}

func (s Step) asOptional() Step {
	s.optional = true
	return s
}

// sentWithNext makes an optional step of an asynchronous statement, which any answer ends, and a lost answer too.
func (s Step) sentWithNext() Step {
	s.optional, s.withNext = true, true
	return s
}

func (s Step) reaching(m milestone) Step {
	s.milestone = m
	return s
}

func (s Step) partOfPromotion() bool { return s.milestone == promotes || s.milestone == opens }

func (s Step) limit() time.Duration { return time.Duration(s.LimitMS) * time.Millisecond }
