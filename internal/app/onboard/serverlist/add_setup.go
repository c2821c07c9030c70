package serverlist

import (
	"context"
	"slices"
	"strings"

	"github.com/lockstep-ha/lockstep/internal/app/cmderr"
	"github.com/lockstep-ha/lockstep/internal/app/config"
	"github.com/lockstep-ha/lockstep/internal/app/onboard/prepare"
	"github.com/lockstep-ha/lockstep/internal/base/members"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/topology"
)

// setUp changes the settings and the data of a server before the monitors use it.
type setUp struct {
	*addition
	access prepare.Access
	// survey is nil until the server has been read, and again after a step that outdates its plan.
	survey *survey
	// restarted and copied keep the operator's program and the copy from running twice.
	restarted, copied bool
}

// survey is one reading of the server, and the plan that follows from it.
type survey struct {
	// cfg and cluster have only this server.
	cfg     config.Cluster
	cluster *prepare.Cluster
	server  prepare.Newcomer
	plan    prepare.Plan
	// reinstalled is true if the server is empty although it has a vote.
	reinstalled bool
	// applied is set once the plan has been carried out.
	applied bool
}

// setUpSteps run in this order, each with a current survey, and only if that survey calls for it.
var setUpSteps = []struct {
	due func(*survey) bool
	do  func(*setUp, context.Context) error
}{
	{(*survey).needsRestart, (*setUp).restart},
	{(*survey).needsPluginRows, (*setUp).registerPlugins},
	{(*survey).needsRemoval, (*setUp).removeReinstalled},
	{(*survey).needsSettings, (*setUp).applyPlan},
	{(*survey).needsOwnCopy, (*setUp).copyData},
	// A copy can replace accounts and settings, so the server is set up again.
	{(*survey).needsRestart, (*setUp).restart},
	{(*survey).needsSettings, (*setUp).applyPlan},
	{(*survey).needsDropIn, (*setUp).adviseDropIn},
}

func (v *survey) needsRestart() bool  { return len(v.plan.Due()) < len(v.plan.Steps) }
func (v *survey) needsRemoval() bool  { return v.reinstalled }
func (v *survey) needsSettings() bool { return !v.applied }
func (v *survey) needsOwnCopy() bool {
	return v.attachAction() == members.Seed && !monitorCopies(v.cfg.Operations)
}
func (v *survey) needsDropIn() bool { return !v.plan.DropIns[0].Loaded }

// attachAction returns the request that makes the server a replica; nothing for a running replica or a witness.
func (v *survey) attachAction() members.Action {
	switch {
	case v.server.Witness:
	case v.server.Empty:
		return members.Seed
	case !prepare.Replicates(&v.server.Server.Server):
		return members.Attach
	}
	return ""
}

// describe lists what the set-up changes.
func (v *survey) describe() (steps []string) {
	if v.needsPluginRows() && !v.needsRestart() {
		steps = append(steps, "register the plugins on the members that load them only from my.cnf")
	}
	if v.reinstalled {
		steps = append(steps, "remove "+v.server.Name+", because it is empty")
	}
	for _, s := range v.plan.Steps {
		steps = append(steps, s.Server+": "+s.Purpose)
	}
	return steps
}

// setUpServer checks the server, changes it unless this is a dry run, and decides how it is attached.
func (a *addition) setUpServer(ctx context.Context) error {
	s := &setUp{addition: a}
	err := a.installer.AsAdmin(ctx, func(access prepare.Access) error {
		s.access, s.survey = access, nil
		return s.run(ctx)
	})
	if err == nil {
		a.attach, a.hadChannel = s.survey.attachAction(), len(s.survey.server.Replication) > 0
	}
	return err
}

func (s *setUp) run(ctx context.Context) (err error) {
	for _, step := range setUpSteps {
		if s.survey == nil {
			if s.survey, err = s.surveyServer(ctx); err != nil {
				return err
			}
		}
		if s.DryRun {
			s.setUpPlan = s.survey.describe()
			if s.survey.needsRemoval() {
				_, err = s.previewRemoval(s.member.Name)
			}
			return err
		}
		if step.due(s.survey) {
			if err := step.do(s, ctx); err != nil {
				return err
			}
		}
	}
	return nil
}

// surveyServer reads the server, and refuses it if it cannot join. It changes no server.
func (s *setUp) surveyServer(ctx context.Context) (*survey, error) {
	added := s.member
	added.Added = true
	cfg := s.Cluster().WithList(members.List{Version: 1, Servers: []members.Member{added}})
	cluster, err := prepare.NewCluster(cfg, s.access)
	if err != nil {
		return nil, err
	}
	cluster.Waiting = s.Report.Progress
	n, err := cluster.GatherNewcomer(ctx)
	if err != nil {
		return nil, err
	}
	if _, listed := s.List.Value.Find(n.Name); !listed {
		if err := s.CheckNewcomer(ctx, cfg.Servers[0], s.access.User, s.access.Password); err != nil {
			return nil, cmderr.Refusef("%v. No server was changed", err)
		}
		if err := s.checkAsSource(ctx, &n); err != nil {
			return nil, cmderr.Refusef("%v. No server was changed", err)
		}
	}
	n.Empty = n.Empty && !s.copied // the donor may have no tables
	n.Returning = returning(s.List.Value, s.member)
	primary, err := s.inspectPrimary(ctx)
	if err != nil {
		return nil, err
	}
	options := s.installer.Options
	if s.restarted {
		options.Restart = nil
	}
	plan, err := prepare.NewJoinPlan(cfg, n, primary, s.others(n.Name, primary.Flavor), options)
	if err != nil {
		return nil, cmderr.Refusef("%v. No server was changed", err)
	}
	m, _ := s.Members().Find(n.Name)
	v := &survey{cfg: cfg, cluster: cluster, server: n, plan: plan, reinstalled: n.Empty && m.Votes > 0}
	if err := s.checkCopy(ctx, v); err != nil {
		return nil, err
	}
	return v, s.checkStartup(&n, plan)
}

// checkStartup refuses a server that cannot join as it runs, unless the operator's program restarts it.
func (s *setUp) checkStartup(n *prepare.Newcomer, plan prepare.Plan) error {
	if err := s.saveDropIn(plan); err != nil {
		return err
	}
	switch {
	case len(plan.Restarts) > 0:
		s.Report.DropIn(plan.DropIns[0].Text)
		return cmderr.Refusef("%s needs a restart: %s", s.member.Name, n.RestartAdvice())
	case len(plan.Manual) > 0:
		return cmderr.Refusef("%s No server was changed", strings.Join(plan.Manual, " "))
	}
	return nil
}

func (s *setUp) saveDropIn(plan prepare.Plan) error {
	if s.DryRun {
		return nil
	}
	return s.installer.SaveDropIns(plan)
}

// restart runs the operator's program. That is all that is due in such a plan, so the other changes need a new survey.
func (s *setUp) restart(ctx context.Context) error {
	err := s.applyPlan(ctx)
	s.restarted, s.survey = err == nil, nil
	return err
}

// removeReinstalled comes before the monitors can log in again, because the member has lost what it had acknowledged and stored.
func (s *setUp) removeReinstalled(ctx context.Context) error {
	s.Report.Progress(s.member.Name + " is empty: it is removed, and added again")
	return s.remove(ctx, s.member.Name)
}

func (s *setUp) applyPlan(ctx context.Context) error {
	v := s.survey
	v.applied = true
	return v.cluster.Apply(ctx, []prepare.Facts{v.server.Facts}, v.plan, func(step prepare.Step) {
		s.Report.Progress(step.Server + ": " + step.Purpose)
	})
}

func (s *setUp) adviseDropIn(context.Context) error {
	if s.installer.Restart != nil && len(s.survey.server.Replication) > 0 {
		s.Report.Warn("the program is not run, because %s has a replication channel: after a restart with its drop-in, "+
			"it could acknowledge commits before it is a member", s.member.Name)
	}
	s.Report.Warn("add these lines to the my.cnf of %s, so that a restart keeps its settings:", s.member.Name)
	s.Report.DropIn(s.survey.plan.DropIns[0].Text)
	return nil
}

// others returns the identities of the members apart from one.
func (c *change) others(except string, flavor topology.Flavor) (out []topology.Server) {
	for _, s := range c.Cluster().Servers {
		i := slices.IndexFunc(c.view.Servers, func(v monitor.ServerView) bool { return v.Name == s.Name })
		if i < 0 || s.Name == except {
			continue
		}
		sv := topology.Server{Settings: topology.Settings{Name: s.Name, Address: s.Address, PrivateAddress: s.PrivateAddress}}
		if c.answered(s.Name) {
			sv.Evidence, sv.EverSeen, sv.ServerID, sv.Flavor = topology.Answered, true, c.view.Servers[i].ServerID, flavor
		}
		out = append(out, sv)
	}
	return out
}
