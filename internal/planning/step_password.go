package planning

import (
	"github.com/lockstep-ha/lockstep/internal/base/attach"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// confirmLogin is the kind of step that confirms a repointing which has left the password out. It repeats the repointing with
// the password if the new primary refuses the one that the channel has kept. See package attach.
type confirmLogin struct {
	wait
	password resend
}

// resend is a repointing with the password. It is no step of a lane, and has a record only if it is sent.
type resend struct {
	step   Step
	change statement
}

// withPassword lets the confirmation with which the steps of a repointing end send the password.
func (b builder) withPassword(steps []Step, r repointing) ([]Step, error) {
	change, err := b.changeSource(repointing{server: r.server, channel: r.channel, source: r.source, receiveOnly: r.receiveOnly})
	if err != nil {
		return nil, err
	}
	change.async = true
	last := &steps[len(steps)-1]
	if _, follows := last.action.(checksConfirmation); follows {
		last = &steps[len(steps)-2]
	}
	confirmation, _ := last.action.(wait)
	confirmation.what += "; send the password if the login is refused"
	password := newStep("send password", last.Server, asyncLimit, last.Server+" logs in as configured", change)
	last.action = confirmLogin{confirmation, resend{password, change}}
	last.Statement, _ = last.action.describe()
	return steps, nil
}

// poll leaves a replica that has received something to a rejoin: the statement would discard its relay log.
func (c confirmLogin) poll(x *execution) result {
	s, a := x.server(), &x.lane.attempt
	link := x.c.linkFrom(x.c.Index(s.Name), x.c.Index(x.run.Plan.To))
	refused := s.Up() && s.SentAt >= x.lane.sent && link != nil && attach.AccountFails(link)
	if refused && s.Unapplied(link) == 0 && a.failures < maxAttempts && x.s.Now() >= x.run.resendAt[key(c.password.step)] {
		return c.password.change.poll(x)
	}
	return c.wait.poll(x)
}

// send gives the replica its time to connect again. Only a statement without a good answer is repeated.
func (c confirmLogin) send(x *execution) result {
	return c.password.request(x, func(a Answer) {
		at, now := &x.lane.attempt, x.s.Now()
		if at.failures == 0 {
			at.began = now
		}
		if a.Err == nil {
			at.failures = maxAttempts
			return
		}
		pause := asyncLimit // the server may still be executing it
		if a.Known {
			pause = retryPause
		}
		at.failures, x.run.resendAt[key(c.password.step)] = at.failures+1, now+pause
		x.run.repoints.note(x.step.Server, c.password.change.receiveOnly, a, now)
	})
}

// request sends the statement for a step that continues afterwards.
func (p resend) request(x *execution, note func(Answer)) result {
	own := *x
	own.step = p.step
	x.run.journal.begin(x.s, p.step)
	return p.change.request(&own, func(x *execution, a Answer) result {
		note(a)
		if a.Err != nil {
			x.run.journal.finish(x.s, p.step, operation.Warned, a.Err.Error())
		} else {
			x.run.journal.finish(x.s, p.step, operation.Done, "")
		}
		return result{status: busy}
	})
}
