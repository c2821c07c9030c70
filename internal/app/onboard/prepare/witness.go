package prepare

import (
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/internal/app/config"
	"github.com/lockstep-ha/lockstep/internal/base/members"
	"github.com/lockstep-ha/lockstep/topology"
)

// addWitness extends the plan of the servers with data. A witness depends on none of their stages, so its steps come first.
func (p *Plan) addWitness(cfg config.Cluster, s Facts, servers []topology.Server, o Options) error {
	if !s.Up() {
		p.Manual = append(p.Manual, "The witness "+s.Name+" does not answer, and was left out. Start it.")
		return nil
	}
	others := slices.DeleteFunc(slices.Clone(servers), func(other topology.Server) bool { return other.Name == s.Name })
	own, err := planWitness(cfg, s, others, o)
	p.Steps, p.DropIns = append(own.Steps, p.Steps...), append(p.DropIns, own.DropIns...)
	p.Manual, p.Notes = append(p.Manual, own.Manual...), append(p.Notes, own.Notes...)
	return err
}

// planWitness gives a witness its ID, the accounts and read_only. None of that needs a restart.
func planWitness(cfg config.Cluster, facts Facts, others []topology.Server, o Options) (Plan, error) {
	if err := checkWitness(&facts, others); err != nil {
		return Plan{}, err
	}
	assignID(cfg, &facts, others)
	facts.Maintenance, facts.LacksSchema = false, false // it is to be changed, and has no replicas to create tables for
	gtids, err := enableGTIDs(cfg, facts, o)
	if err != nil {
		return Plan{}, err
	}
	p := plannerOfOne(cfg, facts, o)
	s := p.primary
	p.Steps = gtids.Steps
	p.separateWitness(s, others)
	for _, phase := range []func() error{p.accounts, p.claim} {
		if err := phase(); err != nil {
			return Plan{}, err
		}
	}
	if !s.Sealed() {
		p.step(s, "make the witness read-only", statements(s.dialect().SetReadOnly(2*time.Second)))
	}
	p.resetPersisted()
	if s.Contents == nil && len(p.Steps) > 0 {
		return Plan{}, fmt.Errorf("this account cannot see whether the witness %s is empty (SELECT ON *.*); %w", s.Name, ErrNoAdmin)
	}
	// No monitor sets read_only on a witness, so it shows where its value came from.
	p.DropIns = []DropIn{{Server: s.Name, Text: p.dropInText(s), Loaded: p.loaded(s) && slices.Contains(s.FromStartup, "read_only")}}
	if !s.Monitored { // otherwise only lockstepctl rolling knows whether its vote can be spared
		p.Steps = append(p.Steps, p.restartSteps(s.Name)...)
	}
	return p.Plan, nil
}

// checkWitness refuses a server that may be in use, because it is about to be made read-only.
func checkWitness(s *Facts, others []topology.Server) error {
	switch {
	case len(s.Replication)+len(s.Replicas)+len(s.ReaderHosts) > 0:
		return fmt.Errorf("%s cannot be a witness, because it has a source or replicas; check the address, or use an empty server", s.Name)
	case s.Contents != nil && !s.Contents.empty():
		return fmt.Errorf("%s cannot be a witness, because it has data (%s); check the address, or use an empty server",
			s.Name, someOf(s.Contents.Objects))
	}
	for _, other := range others {
		if other.Up() && other.Flavor != s.Flavor {
			return fmt.Errorf("the witness %s is %s and %s is %s; a cluster must be of one flavour", s.Name, s.Flavor, other.Name,
				other.Flavor)
		}
		if err := checkDistinct([]topology.Server{other, s.Server.Server}); err != nil {
			return err
		}
	}
	return nil
}

// separateWitness removes what a new server has in common with the cluster: the default server_id, and GTIDs that bear it.
func (p *planner) separateWitness(s *Facts, others []topology.Server) {
	for _, id := range s.assignedID() {
		if !s.mySQL() && s.lacks(id) {
			p.step(s, "set a server_id of its own", statements(s.set(id.name, id.value)))
		}
	}
	if !members.Unrelated(&s.Server.Server, others) {
		p.step(s, "delete the binary logs, whose GTIDs would pass for the cluster's", statements(s.dialect().ForgetHistory()...))
	}
}

func witnessSettings(s *Facts) []setting {
	list := append(s.assignedID(), setting{"read_only", "ON"})
	if s.mySQL() {
		list = append(append(list, setting{"super_read_only", "ON"}), gtidSettings...)
	}
	return list
}
