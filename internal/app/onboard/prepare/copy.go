package prepare

import (
	"context"
	"fmt"
	"slices"

	"github.com/lockstep-ha/lockstep/internal/base/copymethod"
	"github.com/lockstep-ha/lockstep/internal/base/datacopy"
	"github.com/lockstep-ha/lockstep/internal/base/statetable"
	"github.com/lockstep-ha/lockstep/internal/util/sqlquote"
	"github.com/lockstep-ha/lockstep/topology"
)

// seeding is the copy that fills a new replica.
type seeding struct {
	method        copymethod.Method
	donor, target *Facts
	// original has the data when the plan is made. It is the donor, unless that is a new replica too.
	original *Facts
}

// seeding spares the primary if a replica can be copied. started are the new replicas that replicate by then.
func (c creation) seeding(target *Facts, started []*Facts) (seeding, error) {
	k := seeding{method: c.method(), donor: c.primary, original: c.primary, target: target}
	donors := slices.DeleteFunc(slices.Concat(c.healthyReplicas(), started), func(s *Facts) bool {
		return !s.keepsEverything() || !k.method.CanCopy(s.Version, target.Version)
	})
	if len(donors) == 0 {
		return k, k.method.CheckVersions(c.primary.Server.Server, target.Server.Server)
	}
	k.donor = donors[max(slices.IndexFunc(donors, func(s *Facts) bool { return s.Site == target.Site }), 0)]
	if !slices.Contains(started, k.donor) {
		k.original = k.donor
	}
	return k, nil
}

func (c creation) method() copymethod.Method {
	return copymethod.Choose(c.primary.Flavor, c.cfg.Operations.RebuildCommand)
}

// healthyReplicas follow the primary by GTID, log what they apply, and have no transactions of their own.
func (c creation) healthyReplicas() (healthy []*Facts) {
	p := newPlanner(c.cfg, c.facts, c.options)
	p.primary = c.primary
	for i := range c.facts {
		s := &c.facts[i]
		source, r := p.link(s)
		if source != c.primary || s.Maintenance || len(s.Replication) > 1 {
			continue
		}
		follows := r.Running() && r.UsesGTID && r.Delay == 0 && !r.Filtered
		if follows && s.LogBin == topology.Yes && s.LogReplicaWrites == topology.Yes && p.errant(s) == "" {
			healthy = append(healthy, s)
		}
	}
	return healthy
}

// keepsEverything reports whether a replica with these settings has all data, and a position that matches it.
func (f *Facts) keepsEverything() bool {
	a := f.Apply
	return len(a.Filters)+len(a.Omissions)+len(a.Tolerances) == 0 && !a.BinlogFiltered && f.BinlogFormat != "STATEMENT"
}

func (k seeding) replaces() string {
	return k.method.Replaces(k.target.Name, k.target.Contents.HostAccounts)
}

func (p *planner) copy(k seeding) {
	p.copies = append(p.copies, k)
	if table := stateTable(p.cfg); table.Schema != "" {
		row := statetable.Row{Name: copyRow + k.target.Name, Value: "true", Version: 1, Writer: "prepare"}
		p.localStep(p.primary, "record that "+k.target.Name+" gets a copy", statements(append(table.Create(), table.Upsert(row))...))
	}
	seed := Action{"-- copy all databases and accounts", func(ctx context.Context, s *session) error {
		_, err := datacopy.Seed(ctx, s.cluster.job(k.donor, k.target))
		return err
	}}
	if k.method == copymethod.Command {
		seed = runCommand(k, p.primary)
	}
	p.step(k.target, "copy the data of "+k.donor.Name, []Action{verifyUnused(k.target, p.primary), seed})
	if text := k.replaces(); text != "" {
		p.note("%s.", text)
	}
}

// verifyUnused fails if a copy would replace anything that the primary lacks.
func verifyUnused(target, primary *Facts) Action {
	if !target.leftByCommand(primary) {
		return verifyEmpty(primary)
	}
	return Action{"-- verify that it has only the unfinished copy", func(ctx context.Context, s *session) error {
		now, err := s.cluster.read(ctx, target.Settings)
		if err == nil && !now.leftByCommand(primary) {
			return fmt.Errorf("%s has been used since the plan was made", target.Name)
		}
		return err
	}}
}

// forgetCopy includes the replica, because the rows may have been copied too.
func (p *planner) forgetCopy(replica *Facts) {
	table := stateTable(p.cfg)
	if table.Schema == "" {
		return
	}
	forget := append(table.Create(), deleteRow(table, commandRow+replica.Name), deleteRow(table, copyRow+replica.Name))
	for _, s := range []*Facts{replica, p.primary} {
		p.localStep(s, "record that "+replica.Name+" has its copy", statements(forget...))
	}
}

func deleteRow(table statetable.Table, name string) string {
	return "DELETE FROM " + table.String() + " WHERE cluster=" + sqlquote.OneLine(table.Cluster) + " AND name=" + sqlquote.OneLine(name)
}

func (c *Cluster) job(donor, target *Facts) datacopy.Job {
	return datacopy.Job{
		Donor: c.forCopy(donor), Target: c.forCopy(target), StateSchema: c.cfg.Operations.Schema(), Progress: c.CopyProgress,
	}
}

func (c *Cluster) forCopy(f *Facts) datacopy.Server {
	l := c.logins[f.Name]
	login := datacopy.Login(l.Address, l.User, l.Password.Reveal(), l.TLS, l.TLSOptional)
	return datacopy.Server{Name: f.Name, Config: login, PeerAddress: f.peerAddress()}
}

func finishClone() Action {
	return Action{"-- remove the copied channels, and disable the copied events", func(ctx context.Context, s *session) error {
		s.facts.Replication = nil // which verifyRole expects from now on
		return datacopy.FinishSeed(ctx, s.cluster.forCopy(s.facts), s.facts.Flavor, s.facts.Version)
	}}
}
