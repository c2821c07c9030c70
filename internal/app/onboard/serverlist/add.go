package serverlist

import (
	"context"

	"github.com/lockstep-ha/lockstep/internal/app/onboard/prepare"
	"github.com/lockstep-ha/lockstep/internal/base/members"
)

// Installer has what it takes to change the settings and the data of a new server.
type Installer struct {
	prepare.Options
	// AsAdmin calls do with a login. After prepare.ErrNoAdmin, it may call do again with another.
	AsAdmin func(ctx context.Context, do func(prepare.Access) error) error
	// SaveDropIns is called with each plan, except in a dry run.
	SaveDropIns func(prepare.Plan) error
}

// addition is one run of Add. Nothing of it is stored: a repeated command finds the progress on the servers.
type addition struct {
	*change
	installer Installer
	// member is the entry that the server is to have. was is the one that it has, and is zero for a new server.
	member, was members.Member
	// drain is that of the Candidate.
	drain bool

	// attach is the request that makes the server a replica, or empty if it needs none.
	attach members.Action
	// hadChannel is true if the server came with a replication channel.
	hadChannel bool
	// sighting is the server at the address to which a member moves.
	sighting members.Sighting
	// workingWitness is true if the server is a witness that needs no set-up.
	workingWitness bool
	// setUpPlan has the changes to the server that a dry run has left out.
	setUpPlan []string
	copy      checkedCopy

	// outcome ends the run.
	outcome *Outcome
}

// An addStep ends the run by returning an error or by setting the outcome.
type addStep func(*addition, context.Context) error

var (
	replicaSteps = []addStep{
		(*addition).checkDrain,
		(*addition).endIfReplicating,
		(*addition).begin,
		(*addition).endIfNoSourceIsNeeded,
		(*addition).awaitFence,
		(*addition).setUpReplica,
		(*addition).previewReplica,
		(*addition).listReplica,
		(*addition).join,
		(*addition).confirmReplication,
		(*addition).startAcknowledging,
		finish(func(m members.Member) string { return m.Name + " was added" }),
	}
	witnessSteps = []addStep{
		(*addition).endIfWorkingWitness,
		(*addition).begin,
		(*addition).setUpWitness,
		(*addition).previewWitness,
		(*addition).listWitness,
		(*addition).join,
		finish(func(m members.Member) string { return m.Name + " is a witness" }),
	}
	moveSteps = []addStep{
		(*addition).checkDrain,
		(*addition).begin,
		(*addition).identifyMoved,
		(*addition).previewMove,
		(*addition).listMove,
		(*addition).join,
		finish(func(m members.Member) string { return m.Name + " has moved to " + m.Address }),
	}
)

// Add adds a server to the list that Read has found, moves a member to another address, or sets a member up again.
// It is safe to interrupt and repeat.
func (c *Client) Add(ctx context.Context, server Candidate, in Installer, o Options) (*Outcome, error) {
	current := c.Members()
	member, err := server.resolve(current, c.List.Value)
	if err != nil {
		return nil, err
	}
	was, listed := current.Find(member.Name)
	steps := replicaSteps
	switch {
	case listed && (was.Address != member.Address || was.PrivateAddress != member.PrivateAddress):
		steps = moveSteps
	case member.Witness:
		steps = witnessSteps
	}
	a := &addition{change: &change{Client: c, Options: o}, installer: in, member: member, was: was, drain: server.Drain}
	for _, step := range steps {
		if err = step(a, ctx); err != nil || a.outcome != nil {
			break
		}
	}
	if err == nil && a.drain {
		err = a.completeDrain(ctx)
	}
	return a.outcome, err
}

// wasVoter reports whether a stored list gave the server a vote before this run.
func (a *addition) wasVoter() bool { return a.was.Votes > 0 && a.List.Version > 0 }

// endWithPreview ends a dry run with the changes to the server, and the steps after those.
func (a *addition) endWithPreview(action members.Action, steps ...string) (err error) {
	a.outcome, err = a.preview(members.Request{Action: action, Server: a.member, Found: a.sighting}, append(a.setUpPlan, steps...)...)
	return err
}

func (a *addition) endAsMember() { a.outcome = a.done(a.member.Name + " is a member already") }
