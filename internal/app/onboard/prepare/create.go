package prepare

import (
	"errors"
	"slices"

	"github.com/lockstep-ha/lockstep/internal/app/config"
	"github.com/lockstep-ha/lockstep/internal/base/attach"
	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/internal/util/syntax"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// Stages is the number of plans that a new cluster can take, each made from new facts: one for server IDs, logs and
// restarts, one to start replication, and the plan of any existing cluster.
const Stages = 3

// creation plans a cluster whose servers do not all replicate yet.
type creation struct {
	roles
	cfg     config.Cluster
	options Options
	facts   []Facts
}

func (c creation) plan() (Plan, error) {
	if err := checkDistinct(serversOf(c.facts)); err != nil {
		return Plan{}, err
	}
	if c.primary.LogFilter != "" { // the copies would be out of date at once
		return Plan{}, errors.New(filteredLog(c.primary, "restart it"))
	}
	if c.cfg.Operations.ReplicationTLS && attach.TLSNotOffered(c.primary.Variables) {
		return Plan{}, errors.New("replication_tls is set, but " + c.primary.Name + " does not offer TLS; " +
			"set ssl_cert and ssl_key in its my.cnf, and restart it")
	}
	for _, s := range c.replicas {
		if err := s.CheckAsSource(serversOf(c.facts)); err != nil {
			return Plan{}, err
		}
	}
	for _, s := range c.unconnected() {
		assignID(c.cfg, s, serversOf(c.facts))
	}
	p, err := c.forecast()
	if err != nil {
		return Plan{}, err
	}
	first, err := c.startUp(p)
	if err != nil {
		return Plan{}, err
	}
	second, err := c.replicate()
	if err != nil {
		return Plan{}, err
	}
	own := slices.Concat(first, second.Steps)
	p.Steps = slices.Concat(own, slices.DeleteFunc(p.Steps, func(later Step) bool {
		return slices.ContainsFunc(own, func(s Step) bool { return s.Server == later.Server && s.Purpose == later.Purpose })
	}))
	due, started := first, len(first) == 0 && !c.awaitsRestart(p.Restarts)
	if started {
		due = second.Steps
	}
	p.deferred = len(p.Steps) - len(due)
	for _, s := range c.replicas {
		p.NewReplicas = append(p.NewReplicas, s.Name)
	}
	p.roles, p.copies, p.Notes = c.roles, second.copies, append(p.Notes, second.Notes...)
	p.tlsTrials = c.tlsTrials()
	if !c.primary.Contents.empty() {
		if !started {
			p.trials = c.trials(p)
		}
		p.announceCreation(c.primary, c.restartsPrimary(p), c.serving)
	} else if p.partner != nil {
		p.announceSemiSync()
	}
	return p.Plan, nil
}

// unconnected are the servers that take no part in replication yet. The primary is last, so it keeps its ID, and restarts
// only when that has worked for the others.
func (c creation) unconnected() []*Facts {
	if c.serving {
		return c.replicas
	}
	return append(slices.Clone(c.replicas), c.primary)
}

// awaitsRestart leaves out a primary with a binary log, which lockstepctl rolling can restart later without an outage.
func (c creation) awaitsRestart(restarts []Restart) bool {
	return c.primary.LogBin != topology.Yes || slices.ContainsFunc(restarts, func(r Restart) bool {
		return slices.Contains(r.Settings, "server_id") ||
			slices.ContainsFunc(c.replicas, func(s *Facts) bool { return s.Name == r.Server })
	})
}

// restartsPrimary reports whether the program or the operator restarts the primary before it has replicas.
func (c creation) restartsPrimary(forecast *planner) bool {
	own := slices.DeleteFunc(slices.Clone(forecast.Restarts), func(r Restart) bool { return r.Server != c.primary.Name })
	byHand := len(own) > 0 && c.awaitsRestart(forecast.Restarts)
	return !c.serving && (byHand || len(forecast.restartSteps(c.primary.Name)) > 0)
}

// forecast plans for the cluster as it will be when it replicates. That gives the final drop-ins before the only
// restart, and any refusal before the first change.
func (c creation) forecast() (*planner, error) {
	host, port, err := syntax.HostPort(c.primary.peerAddress())
	if err != nil {
		return nil, errors.New("replicas cannot reach " + c.primary.Name + " at " + c.primary.peerAddress() + "; set its private_address")
	}
	future := slices.Clone(c.facts)
	for i := range future {
		now, s := &c.facts[i], &future[i]
		if s.mySQL() && slices.Contains(c.unconnected(), now) {
			s.GTIDMode = "ON"
		}
		switch {
		case now == c.primary:
			s.ReadOnly, s.SuperReadOnly = topology.No, topology.No
		case slices.Contains(c.replicas, now):
			s.BinlogState, s.ReplicaStatus = gtid.State{}, &sqlrows.Table{}
			link := topology.Replication{
				Host: host, Port: int(port), SourceServerID: c.primary.ServerID, IO: "Yes", SQL: "Yes", UsesGTID: true,
			}
			link.TLS, link.TLSOptions = c.tlsOf(now).On(&now.Server.Server, "")
			s.Replication = []topology.Replication{link}
		}
	}
	p := newPlanner(c.cfg, future, c.options)
	p.forecast, p.newReplicas = true, true
	return p, p.plan()
}

// startUp plans what replication depends on. GTIDs come before the restarts, because a drop-in would turn them on without a trial.
func (c creation) startUp(forecast *planner) ([]Step, error) {
	var online, restarts []Step
	for _, s := range c.unconnected() {
		plan, err := enableGTIDs(c.cfg, *s, c.options)
		if err != nil {
			return nil, err
		}
		online = append(online, plan.Steps...)
		if !s.Contents.empty() {
			forecast.Notes = append(forecast.Notes, plan.Notes...)
		}
		restart := forecast.restartSteps(s.Name)
		if len(restart) > 0 && s == c.primary && s.Writable() { // at once, because the next stage needs all servers
			restart = append(restart, writableStep(s))
		}
		restarts = append(restarts, restart...)
	}
	return append(online, restarts...), nil
}
