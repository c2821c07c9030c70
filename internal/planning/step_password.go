package planning

import (
	"slices"

	"github.com/lockstep-ha/lockstep/internal/base/attach"
	"github.com/lockstep-ha/lockstep/topology"
)

// sendPassword is the kind of step that repeats a repointing with the password, if the new primary refuses the one that
// the channel has kept. See package attach.
type sendPassword struct{ statement }

// withSendPassword inserts that step before the confirmation with which the steps of a repointing end.
func (b builder) withSendPassword(steps []Step, r repointing) ([]Step, error) {
	change, err := b.changeSource(repointing{server: r.server, channel: r.channel, source: r.source, receiveOnly: r.receiveOnly})
	if err != nil {
		return nil, err
	}
	started := change.tookEffect
	change.async = true
	change.tookEffect = func(s topology.Server) bool {
		return started(s) && !slices.ContainsFunc(s.Replication, func(link topology.Replication) bool { return attach.AccountFails(&link) })
	}
	name := b.c.Servers[r.server].Name
	step := newStep("send password if refused", name, asyncLimit, name+" logs in as configured", sendPassword{change})
	return slices.Insert(steps, len(steps)-1, step.asOptional()), nil
}

// poll leaves every other error to the confirmation, and a replica that has received something to a rejoin: the statement would
// discard its relay log.
func (p sendPassword) poll(x *execution) result {
	if a := &x.lane.attempt; a.unsure || a.failures > 0 {
		return p.statement.poll(x)
	}
	s, to := x.server(), x.run.Plan.To
	link := x.c.linkFrom(x.c.Index(s.Name), x.c.Index(to))
	fresh := s.Up() && s.SentAt >= x.lane.sent
	switch {
	case fresh && link != nil && attach.AccountFails(link) && s.Unapplied(link) == 0:
		return p.statement.poll(x)
	case !x.late && (!fresh || link != nil && link.IO == "Connecting" && link.IOErrno == 0):
		return waitFor(s.Name + " has not logged in to " + to + " yet")
	}
	x.run.journal.detail(x.step, "not sent")
	return done("")
}
