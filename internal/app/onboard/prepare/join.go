package prepare

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-ha/lockstep/internal/app/config"
	"github.com/lockstep-ha/lockstep/internal/app/onboard/inspect"
	"github.com/lockstep-ha/lockstep/internal/base/acks"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// Newcomer is a server that is to be added to a running cluster.
type Newcomer struct {
	Facts
	// Empty is true if it is known to have no tables, routines or events of applications.
	Empty bool
	// Returning is true if lockstepctl recover has left it out, or if it is still joining.
	Returning bool
}

// GatherNewcomer reads the only server of the cluster's configuration.
func (c *Cluster) GatherNewcomer(ctx context.Context) (n Newcomer, err error) {
	facts, err := c.gather(ctx)
	if err != nil {
		return n, err
	}
	if n.Facts = facts[0]; !n.Up() {
		return n, fmt.Errorf("%s does not answer at %s; start it, or check the address", n.Name, n.Address)
	}
	if len(n.Replication) > 0 {
		return n, nil
	}
	if n.Contents == nil {
		return n, fmt.Errorf("%s is no replica, and this account cannot see whether it has data (SELECT ON *.*); %w", n.Name, ErrNoAdmin)
	}
	n.Empty = n.Contents.empty()
	return n, nil
}

// NewJoinPlan is NewPlan for one server, which gets the settings that the primary's replicas need. cfg lists only
// that server, and the others are the current members. An error means that it must not be added.
func NewJoinPlan(cfg config.Cluster, n Newcomer, primary inspect.Server, others []topology.Server, o Options) (Plan, error) {
	s := &n.Facts
	if cfg.Operations.CrossSiteSemiSync && s.Site == "" {
		return Plan{}, fmt.Errorf("%s has no site, which cross_site_semi_sync needs; add --site", s.Name)
	}
	// An empty server is about to get an ID of its own, after which nothing would show that it is a member.
	if i := slices.IndexFunc(others, func(o topology.Server) bool { return o.Up() && o.ServerID == s.ServerID }); i >= 0 && s.Monitored {
		return Plan{}, fmt.Errorf("%s and %s both have server_id %d, and a monitor uses both, so they may be one server; "+
			"check the address, or give %[2]s its own server_id", others[i].Name, s.Name, s.ServerID)
	}
	if err := checkNewcomerOwner(cfg, s); err != nil {
		return Plan{}, err
	}
	if s.Witness {
		return planWitness(cfg, n.Facts, append(slices.Clone(others), primary.Server), o)
	}
	if n.Empty {
		s.BinlogState, s.BinlogPos, s.CurrentPos = gtid.State{}, gtid.Position{}, gtid.Position{} // a copy replaces them
		assignID(cfg, s, others)
	}
	o.KeepFlushing = o.KeepFlushing || !primary.Durability.KeepsCommits()
	p := &planner{cfg: cfg, options: o, primary: &Facts{Server: primary}, members: []*Facts{s}, joining: true}
	s.amongOldNames = p.primary.runsOldPlugin()
	p.mayDiverge = n.Returning && len(n.Replication) == 0
	p.Plan = Plan{Cluster: cfg.Name, Primary: primary.Name, Flavor: primary.Flavor}
	p.servers = append(slices.Clone(others), s.Server.Server)
	if err := p.checkIdentities(); err != nil {
		return Plan{}, err
	}
	graph, lead := topology.NewGraph(p.servers), slices.IndexFunc(others, func(o topology.Server) bool { return o.Name == primary.Name })
	if err := checkUnattached(n, graph.Sources(len(others))); err != nil {
		return Plan{}, err
	}
	direct := topology.LinkTo(p.servers, graph, lead, len(others))
	if err := cmp.Or(checkIdleChannels(s, &primary.Server, direct), checkMarks(n, primary)); err != nil {
		return Plan{}, err
	}
	p.facts, p.servers = []Facts{*s, *p.primary}, []topology.Server{s.Server.Server, primary.Server}
	p.servers[0].Replication = nil // a connection that it has is left alone
	p.graph = topology.NewGraph(p.servers)
	if err := p.accounts(); err != nil {
		return Plan{}, err
	}
	if err := p.claim(); err != nil {
		return Plan{}, err
	}
	p.installClone()
	partial := acks.Partial(&primary.Server, &s.Server.Server)
	// A pair that gains a complete server no longer goes on alone, so that server must acknowledge.
	pair := acks.Partner(others, lead) >= 0
	if p.primary.waitsForReplicas() && !partial && (s.Promotion != topology.MustNot || cfg.Operations.CrossSiteSemiSync || pair) {
		p.acknowledgers = []*Facts{s, p.primary}
		p.installPlugins()
	}
	for _, name := range ownPlugins {
		if p.needsRow(s, name(s)) {
			p.neededRows = append(p.neededRows, name(s))
		}
	}
	p.members = append(p.members, p.primary)
	p.settings()
	p.Steps = slices.DeleteFunc(p.Steps, func(step Step) bool { return step.Server != s.Name })
	p.members = p.members[:1]
	p.resetPersisted()
	p.dropIns()
	err := p.startUpNewcomer(n)
	return p.Plan, err
}

// startUpNewcomer puts first what the server needs to replicate. If that is a restart, the other steps wait for a new plan.
// A server with a channel is not restarted: with its drop-in, it would acknowledge commits before it is a member.
func (p *planner) startUpNewcomer(n Newcomer) error {
	if restart := p.restartSteps(n.Name); len(restart) > 0 && len(n.Replication) == 0 {
		p.Steps, p.deferred, p.Restarts = append(restart, p.Steps...), len(p.Steps), nil
		return nil
	}
	if n.Empty {
		online, err := enableGTIDs(p.cfg, n.Facts, p.options)
		p.Steps = append(online.Steps, p.Steps...)
		return err
	}
	if n.mySQL() && n.GTIDMode != "ON" {
		p.Restarts = append(p.Restarts, Restart{Server: n.Name, Settings: []string{"gtid_mode"}})
	}
	return nil
}

// checkUnattached refuses a server that seems to be in use elsewhere, because the monitors would make it read-only.
// sources are the members from which it replicates.
func checkUnattached(n Newcomer, sources []int) error {
	switch {
	case len(n.Replication) > len(sources):
		return fmt.Errorf("%s replicates from %s, which is no member; check the address, or run STOP REPLICA and RESET REPLICA ALL there, "+
			"which deletes what it has not applied of its relay log", n.Name, n.Replication[0].Address())
	case len(sources) > 0:
	case len(n.ReaderHosts) > 0:
		return fmt.Errorf("%s has replicas of its own (%s), so it may be the primary of another cluster; check the address",
			n.Name, strings.Join(n.ReaderHosts, ", "))
	case !n.Empty && n.Writable():
		return fmt.Errorf("%s has data and is writable, so applications may be using it; if it is the right server, run SET GLOBAL read_only=1 there", n.Name)
	}
	return nil
}
