package prepare

import (
	"context"
	"errors"
	"fmt"

	"github.com/lockstep-ha/lockstep/internal/base/attach"
	"github.com/lockstep-ha/lockstep/topology"
)

// spareRelayLog comes before a change that discards a replica's relay log. Apart from the source, which may fail at any
// moment, that log can have the only copy of the commits that the replica has acknowledged.
func (p *planner) spareRelayLog(c channel, r *topology.Replication) []Action {
	if !c.replica.Acknowledges || !c.source.waitsForReplicas() {
		return nil
	}
	actions := []Action{ownStop(c.replica.dialect().StopReceiving(r.Name))}
	if r.UsesGTID && r.Delay == 0 {
		actions = append(actions, awaitApplied())
	} else {
		for _, other := range c.standIns {
			_, link := p.link(other)
			actions = append(actions, on(other, awaitReceived(c.source, link.Name)))
		}
	}
	return append(actions, c.verify(), verifyDraining())
}

var errRestarted = errors.New("its IO thread has been started again, probably by a monitor's auto_rejoin; " +
	"choose a moment when the replica does not lag, or turn auto_rejoin off meanwhile")

// draining fails unless a replica is as prepare has left it: it applies, and receives nothing.
func draining(planned, now *Facts) error {
	switch {
	case !sameSources(now.Replication, planned.Replication):
		return fmt.Errorf("its source has changed, so %w", errFailover)
	case now.Replication[0].SQL != "Yes":
		return errStopped
	case now.receives():
		return errRestarted
	}
	return nil
}

// drained goes by GTIDs, because the relay log may end with a part of a transaction.
func drained(ctx context.Context, s *session) (obstacle, error) {
	now, err := s.Read(ctx, s.facts.Settings)
	if err == nil {
		err = draining(s.facts, &Facts{Server: now})
	}
	if err != nil {
		return obstacle{}, err
	}
	left := now.Unapplied(&now.Replication[0])
	return unless(left == 0, "%s has yet to apply %d transactions of its relay log", s.facts.Name, left), nil
}

func awaitApplied() Action { return await("it has applied its relay log", drained) }

func verifyDraining() Action {
	return Action{"-- verify that nobody has started its IO thread", func(ctx context.Context, s *session) error {
		ctx, cancel := context.WithTimeout(ctx, s.cluster.Timeout)
		defer cancel()
		_, err := drained(ctx, s)
		return err
	}}
}

// restartDiscards reports whether a replica would lose transactions if it started after both threads had stopped.
func (f *Facts) restartDiscards() bool {
	return !f.mySQL() && len(f.Replication) == 1 && f.Replication[0].UsesGTID && f.Unapplied(&f.Replication[0]) > 0
}

// startRemedy tells an operator how to start a replica without discarding its relay log.
func startRemedy(s *Facts) string {
	for i := range s.Replication {
		if attach.StartDiscards(&s.Server.Server, &s.Replication[i]) {
			return "starting it would discard its relay log, so follow docs/runbooks/relay-log.md#applying-a-relay-log"
		}
	}
	return "start or repair its replication (SHOW REPLICA STATUS)"
}
