package prepare

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/lockstep-ha/lockstep/internal/base/attach"
	"github.com/lockstep-ha/lockstep/topology"
)

var errFailover = errors.New("a failover or switchover may have begun")

// channel is a replica's connection that a step stops. It decides whether prepare may still change or start it:
// a failover takes the stopped receiver for fenced, and starting it would let the old primary confirm commits again.
type channel struct {
	name            string
	replica, source *Facts
	// writable is true if the source is the primary, and takes writes.
	writable bool
	// standIns are stopped by a failover too. That shows one even if the old primary has woken up, and is not fenced yet.
	standIns []*Facts
}

func (p *planner) channel(s *Facts) channel {
	source, r := p.link(s)
	c := channel{name: r.Name, replica: s, source: source, writable: source == p.primary && source.Writable()}
	if source.waitsForReplicas() {
		c.standIns = p.standIns(s)
	}
	return c
}

func sameSources(a, b []topology.Replication) bool {
	return slices.EqualFunc(a, b, func(a, b topology.Replication) bool { return a.Address() == b.Address() })
}

// objection says why the channel must be left alone, or nothing. It reads the source first, whose answer may come late.
func (c channel) objection(read func(*Facts) (*Facts, error)) string {
	switch now, err := read(c.source); {
	case err != nil:
		return fmt.Sprintf("%s does not answer (%v)", c.source.Name, err)
	case !sameSources(now.Replication, c.source.Replication), c.writable && !now.Writable():
		return "the role of " + c.source.Name + " has changed"
	}
	for i, other := range c.standIns {
		switch now, err := read(other); {
		case err != nil: // commits need this replica all the more, but the source's answer is old by now
			c.standIns = slices.Concat(c.standIns[:i], c.standIns[i+1:])
			return c.objection(read)
		case !sameSources(now.Replication, other.Replication), !now.receives():
			return other.Name + " no longer receives from " + c.source.Name
		}
	}
	switch now, err := read(c.replica); {
	case err != nil:
		return fmt.Sprintf("%s does not answer (%v)", c.replica.Name, err)
	case !sameSources(now.Replication, c.replica.Replication):
		return "the source of " + c.replica.Name + " has changed"
	}
	return ""
}

func (f *Facts) receives() bool {
	return slices.ContainsFunc(f.Replication, func(r topology.Replication) bool { return r.IO != "No" })
}

func (c channel) verify() Action {
	return Action{"-- verify that " + c.source.Name + " answers and still has its role", func(ctx context.Context, s *session) error {
		ctx = context.WithoutCancel(ctx) // an interrupt says nothing about the source
		if why := c.objection(func(f *Facts) (*Facts, error) { return s.cluster.read(ctx, f.Settings) }); why != "" {
			return fmt.Errorf("%s, so %w", why, errFailover)
		}
		return nil
	}}
}

// guarded is for every action that changes or starts the stopped channel.
func (c channel) guarded(a Action) Action {
	return Action{a.text, func(ctx context.Context, s *session) error { return s.run(ctx, c.verify(), a) }}
}

func (c channel) start() Action {
	return c.guarded(statement(c.replica.dialect().StartReplica(c.name)))
}

// resume is the recovery of a step that failed with the channel stopped. A refusal is final.
func (c channel) resume(ctx context.Context, s *session, failure error) error {
	var err error
	if !errors.Is(failure, errFailover) {
		if err = on(c.replica, c.start()).run(ctx, s); err == nil {
			return nil
		}
	}
	return errors.Join(err, c.keepApplying(ctx, s), fmt.Errorf("(prepare leaves the IO thread of %s as it is. See lockstepctl status: "+
		"if no operation is running, %s has kept its role and the thread is still stopped, run %s on %[1]s)",
		c.replica.Name, c.source.Name, c.replica.dialect().StartReplica(c.name)))
}

// keepApplying starts the applier, which a failover needs. A channel that has been repointed is no longer prepare's.
func (c channel) keepApplying(ctx context.Context, s *session) error {
	now, err := s.cluster.read(ctx, c.replica.Settings)
	switch {
	case err != nil, !sameSources(now.Replication, c.replica.Replication), now.Replication[0].SQL != "No":
		return err
	case attach.StartDiscards(&now.Server.Server, &now.Replication[0]):
		return errKeepsRelayLog
	}
	return on(c.replica, statement(c.replica.dialect().StartApplying(c.name))).run(ctx, s)
}

var errKeepsRelayLog = errors.New("(its SQL thread stays stopped, because starting it would discard the relay log)")

// restartApplier starts an SQL thread that prepare has stopped. A failover may have stopped the IO thread since.
func restartApplier(f *Facts, channel string) Action {
	start := statement(f.dialect().StartApplying(channel))
	return Action{start.text, func(ctx context.Context, s *session) error {
		now, err := s.cluster.read(context.WithoutCancel(ctx), f.Settings)
		if err != nil {
			return err
		}
		if may, err := mayRestartApplier(now, channel); !may {
			return err
		}
		return start.run(ctx, s)
	}}
}

func mayRestartApplier(now *Facts, channel string) (bool, error) {
	switch k := slices.IndexFunc(now.Replication, func(r topology.Replication) bool { return r.Name == channel }); {
	case k < 0: // it has been promoted, which its next step notices
		return false, nil
	case attach.StartDiscards(&now.Server.Server, &now.Replication[k]):
		return false, errKeepsRelayLog
	}
	return true, nil
}
