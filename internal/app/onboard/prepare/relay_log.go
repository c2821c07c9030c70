package prepare

import (
	"context"

	"github.com/lockstep-ha/lockstep/topology"
)

// spareRelayLog comes before a change that discards a replica's relay log. Apart from the source, which may fail at any
// moment, that log can have the only copy of the commits that the replica has acknowledged.
func (p *planner) spareRelayLog(s, source *Facts, r *topology.Replication) []Action {
	if !s.Acknowledges || !source.waitsForReplicas() {
		return nil
	}
	actions := statements(s.dialect().StopReceiving(r.Name))
	if r.UsesGTID && r.Delay == 0 {
		return append(actions, awaitApplied())
	}
	for _, other := range p.standIns(s) {
		_, link := p.link(other)
		actions = append(actions, on(other, awaitReceived(source, link.Name)))
	}
	return actions
}

// awaitApplied goes by GTIDs, because the relay log may end with a part of a transaction.
func awaitApplied() Action {
	return await("it has applied its relay log", func(ctx context.Context, s *session) (bool, error) {
		now, err := s.Read(ctx, s.facts.Settings)
		if err != nil {
			return false, err
		}
		if len(now.Replication) != 1 || now.Replication[0].SQL != "Yes" {
			return false, errStopped
		}
		return now.Replication[0].IO == "No" && now.Unapplied(&now.Replication[0]) == 0, nil
	})
}
