package prepare

import (
	"context"
	"errors"
	"slices"

	"github.com/lockstep-ha/lockstep/internal/base/acks"
	"github.com/lockstep-ha/lockstep/internal/base/report"
	"github.com/lockstep-ha/lockstep/topology"
)

// StartAcknowledging reconnects a replica that has got semi-sync while it was connected. It must be a member by now, because no failover
// would look for commits on another server. The monitor's account is sufficient.
func (c *Cluster) StartAcknowledging(ctx context.Context, name string, begin func(Step)) error {
	if c.cfg.Operations.CrossSiteSemiSync { // the monitors choose the acknowledgers
		return nil
	}
	s, err := c.readMember(ctx, name, true)
	if err != nil || !s.SemiSync.ReplicaOn {
		return err
	}
	if len(s.Replication) == 1 && s.Replication[0].IO == "No" { // as after an interrupted command
		return errors.New("its IO thread is stopped; unless you intend that, run " + report.CommandLine("rejoin", name))
	}
	return c.with(ctx, s, func(on *session) error {
		if status, err := on.status(ctx, s.semiSync("slave_status")); err != nil || status != "OFF" {
			return err
		}
		filtered := slices.ContainsFunc(s.Replication, func(r topology.Replication) bool { return r.Filtered })
		var others []*Facts
		for _, member := range c.cfg.Servers {
			if f, err := c.readMember(ctx, member.Name, filtered); err == nil && f.Name != name {
				others = append(others, f)
			}
		}
		step, due := acknowledgeStep(s, others)
		if !due {
			return nil
		}
		begin(step)
		return on.apply(ctx, step)
	})
}

// readMember reads the filters only on request, because that can wait behind a primary's hanging commits.
func (c *Cluster) readMember(ctx context.Context, name string, filters bool) (*Facts, error) {
	f, err := c.read(ctx, topology.Settings{Name: name})
	if err != nil || !filters {
		return f, err
	}
	ctx, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	return f, c.with(ctx, f, func(s *session) error { return s.readFilters(ctx) })
}

// acknowledgeStep restarts only the IO thread. The relay log survives that while the SQL thread runs.
func acknowledgeStep(s *Facts, others []*Facts) (step Step, due bool) {
	if len(s.Replication) != 1 || !s.Replication[0].Running() {
		return step, false
	}
	link := s.Replication[0]
	i := slices.IndexFunc(others, func(f *Facts) bool { return f.ServerID == link.SourceServerID && f.Writable() && f.waitsForReplicas() })
	if i < 0 || acks.Partial(&others[i].Server.Server, &s.Server.Server) {
		return step, false
	}
	c := channel{name: link.Name, replica: s, source: others[i], writable: true}
	for _, f := range others {
		if f.SemiSync.ReplicaOn && f.receives() && f.Replication[0].SourceServerID == link.SourceServerID {
			c.standIns = append(c.standIns, f)
		}
	}
	checks, d := []Action{c.verify(), verifyNotStopped()}, s.dialect()
	actions := append(slices.Clone(checks), statement(d.StopReceiving(link.Name)), c.guarded(statement(d.StartReceiving(link.Name))),
		awaitReplication(), awaitStatus(s.semiSync("slave_status"), "ON"))
	const purpose = "reconnect, so that it acknowledges commits"
	return Step{Server: s.Name, Purpose: purpose, Actions: actions, stops: &c, checks: len(checks)}, true
}
