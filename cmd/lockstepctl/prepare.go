package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockstep-ha/lockstep/internal/app/config"
	"github.com/lockstep-ha/lockstep/internal/app/onboard/prepare"
	"github.com/lockstep-ha/lockstep/internal/util/redact"
)

// prepareFlags are the flags of prepare.
type prepareFlags struct {
	prepare.Options
	prepare.Access
	login      loginFlags
	apply, yes bool
	dropIns    string
}

// prepareAnswer is the JSON form of prepare: what was done, and the plan for what is left.
type prepareAnswer struct {
	prepare.Plan
	Applied  []prepare.Step `json:"applied"`
	Complete bool           `json:"complete"`
	// awaitsRestarts is true if the servers of a new cluster have to restart before any step.
	awaitsRestarts bool
}

func prepareCommand(a *app) *cobra.Command {
	var f prepareFlags
	cmd := &cobra.Command{
		Use: "prepare [flags] [-- PROGRAM [ARG...]]", Short: "Make the servers of a cluster ready for failover", Args: thenProgram(0),
		Long: "Print what the servers need for failover: accounts, the heartbeat table, read_only on\n" +
			"replicas, GTID replication, lossless semi-sync and durable commits. With --apply,\n" +
			"make those changes while applications keep writing. It is safe to interrupt and repeat.\n\n" +
			"Empty servers become replicas of the server that has data, or of the first. Each server needs a\n" +
			"my.cnf drop-in. For a server that is not yet a source or replica, PROGRAM installs the file\n" +
			"$LOCKSTEP_DROP_IN on $LOCKSTEP_SERVER ($LOCKSTEP_ADDRESS) and restarts it. For the others,\n" +
			"prepare prints a lockstepctl rolling command. See docs/setup/servers.md.",
		Example: "  lockstepctl prepare --config lockstep.toml -u admin -p\n" +
			"  lockstepctl prepare --config lockstep.toml --user admin --password-file admin.password --apply\n" +
			"  lockstepctl prepare --config lockstep.toml -u admin -p --apply -- sh install-and-restart.sh",
	}
	flags := cmd.Flags()
	flags.BoolVar(&f.apply, "apply", false, "make the changes instead of printing them")
	flags.BoolVar(&a.dryRun, "dry-run", false, "print the changes, which is the default")
	flags.BoolVarP(&f.yes, "yes", "y", false, "log in without asking to servers that only the stored server list names")
	f.login.add(cmd, "administrator's account on every server (default: the monitor's account, then that of ~/.my.cnf)")
	for _, refused := range []string{"host", "port", "socket"} {
		flags.Lookup(refused).Hidden = true
	}
	flags.StringVar(&f.dropIns, "drop-ins", "", "also write each drop-in to `DIR`/lockstep-SERVER.cnf")
	flags.StringSliceVar(&f.AccountHosts, "account-host", []string{"%"}, "host patterns of new accounts; must cover all monitors and servers")
	flags.BoolVar(&f.Async, "async", false,
		"leave semi-sync as it is, but make a pair asynchronous; its servers remember that until --async=false")
	flags.BoolVar(&f.KeepFlushing, "keep-flushing", false,
		"leave sync_binlog and innodb_flush_log_at_trx_commit as they are; a power failure may then lose commits")
	flags.BoolVar(&f.ReplaceIdentity, "replace-identity", false,
		"take over servers that belong to another cluster, and erase its server list, history, pauses and marks")
	flags.DurationVar(&f.GTIDTrial, "gtid-trial", time.Minute, "MySQL: how long to watch for statements that GTIDs forbid; 0 to skip")
	flags.DurationVar(&f.Patience, "wait-timeout", defaultWaitTimeout, "how long to wait for a replica to catch up or reconnect")
	cmd.RunE = func(cmd *cobra.Command, program []string) error {
		if err := a.runsOnce(cmd); err != nil {
			return err
		}
		if a.dryRun && (f.apply || f.dropIns != "") {
			return usagef("--dry-run changes nothing; leave it out, or leave out --apply and --drop-ins")
		}
		f.Timeout, f.AddHosts = a.timeout, flags.Changed("account-host")
		f.EndAsync = flags.Changed("async") && !f.Async
		if err := f.validate(); err != nil {
			return err
		}
		cfg, err := a.currentCluster(cmd, a.cluster, f.yes)
		if err != nil {
			return err
		}
		f.Restart = a.restarter(program, cfg.Name)
		result, err := a.prepareAs(cmd.Context(), cfg, &f)
		if err != nil {
			return err
		}
		in := invocation{config: a.config, cluster: a.cluster, dropIns: f.dropIns, writePort: cfg.Ports.Write, restarts: f.Restart != nil}
		return a.print(answer{data: result, text: func(p *page) { showPreparation(p, result, in) }})
	}
	return cmd
}

func (f *prepareFlags) validate() error {
	switch {
	case f.Patience <= 0 || f.GTIDTrial < 0:
		return usagef("--wait-timeout must be greater than zero, and --gtid-trial must not be negative")
	case len(f.AccountHosts) == 0 || slices.Contains(f.AccountHosts, ""):
		return usagef("--account-host is empty; give a host pattern such as 10.0.%%")
	}
	return nil
}

// configuredCluster returns the named cluster of --config, or the only one.
func (a *app) configuredCluster(name string) (config.Cluster, error) {
	d, err := a.openConfig()
	if err != nil {
		return config.Cluster{}, err
	}
	for _, c := range d.file.Clusters {
		if c.Name == name || name == "" && len(d.file.Clusters) == 1 {
			return c, nil
		}
	}
	return config.Cluster{}, usagef("--cluster must name a cluster of %s: %s", a.config, strings.Join(configured(d.file), ", "))
}

func (a *app) prepare(ctx context.Context, cfg config.Cluster, f prepareFlags) (prepareAnswer, error) {
	result := prepareAnswer{Applied: []prepare.Step{}}
	cluster, err := prepare.NewCluster(cfg, f.Access)
	if err != nil {
		return result, err
	}
	cluster.CopyProgress = a.copyProgress()
	cluster.Waiting = func(text string) { fmt.Fprintln(a.stderr, clean(text)) }
	facts, first, err := f.firstPlan(ctx, cluster, cfg)
	changed := "No server was changed"
	if err == nil && f.apply && first.Resumes() {
		result.Plan = first
		if err := a.applyStages(ctx, cluster, cfg, f, facts, &result); err != nil {
			return result, err
		}
		changed = "Earlier steps remain in effect"
		facts, first, err = f.firstPlan(ctx, cluster, cfg)
	}
	if err == nil && f.apply && cluster.TryTLS(ctx, first) {
		facts, first, err = f.firstPlan(ctx, cluster, cfg)
	}
	if err != nil {
		return result, withSentence(fmt.Errorf("%w. %s", err, changed), prepare.LeftReadOnly(facts))
	}
	if result.Plan = first; f.apply {
		if err := a.applyStages(ctx, cluster, cfg, f, facts, &result); errors.Is(err, prepare.ErrNoAdmin) {
			return result, err
		} else if err != nil {
			return result, withSentence(err, cluster.Writes(ctx, first))
		}
	}
	result.awaitsRestarts = len(result.NewReplicas) > 0 && len(result.Due()) == 0
	result.Impact, result.Notes, result.Complete = first.Impact, append(result.Notes, cluster.Warnings...), result.Plan.Complete()
	return result, nil
}

func withSentence(err error, sentence string) error {
	if sentence == "" {
		return err
	}
	return fmt.Errorf("%w. %s", err, sentence)
}

// applyStages carries out the plan in result, and the plans that follow from it.
func (a *app) applyStages(ctx context.Context, cluster *prepare.Cluster, cfg config.Cluster, f prepareFlags, facts []prepare.Facts,
	result *prepareAnswer,
) (err error) {
	// Progress goes to standard error: a closed pipe on standard output would end the process midway.
	begin := func(s prepare.Step) { fmt.Fprintf(a.stderr, "%s: %s\n", s.Server, clean(s.Purpose)) }
	if len(result.Due()) > 0 {
		showImpact(&page{out: a.stderr}, result.Impact)
	}
	if err := cluster.Try(ctx, result.Plan, begin); err != nil {
		return fmt.Errorf("%w. No server was restarted", redact.Error(err))
	}
	for stage := 1; len(result.Due()) > 0; stage++ {
		due, said := result.Due(), result.Notes // about changes that a later stage finds made
		err = cluster.Apply(ctx, facts, result.Plan, begin)
		result.Applied, result.Steps = append(result.Applied, due...), result.Steps[len(due):]
		if err != nil || len(result.NewReplicas) == 0 || stage == prepare.Stages {
			return err
		}
		f.Restart = nil // all restarts are in the first stage
		if facts, result.Plan, err = f.plan(ctx, cluster, cfg); err == nil {
			err = f.writeDropIns(result.Plan)
		}
		if err != nil {
			return fmt.Errorf("%w. Earlier steps remain in effect; run prepare again to continue", err)
		}
		result.Notes = slices.Insert(slices.DeleteFunc(result.Notes, func(n string) bool { return slices.Contains(said, n) }), 0, said...)
	}
	return nil
}

func (f *prepareFlags) plan(ctx context.Context, cluster *prepare.Cluster, cfg config.Cluster) ([]prepare.Facts, prepare.Plan, error) {
	facts, err := cluster.Gather(ctx)
	if err != nil {
		return facts, prepare.Plan{}, err
	}
	plan, err := prepare.NewPlan(cfg, facts, f.Options)
	return facts, plan, err
}

// firstPlan also measures and checks the copies of a new cluster, before anybody gets a drop-in to restart with.
func (f *prepareFlags) firstPlan(ctx context.Context, cluster *prepare.Cluster, cfg config.Cluster) ([]prepare.Facts, prepare.Plan, error) {
	facts, plan, err := f.plan(ctx, cluster, cfg)
	if err != nil {
		return facts, plan, err
	}
	if len(plan.NewReplicas) > 0 {
		if err := cluster.Measure(ctx, facts, plan); err != nil {
			return facts, plan, err
		}
		if plan, err = prepare.NewPlan(cfg, facts, f.Options); err != nil {
			return facts, plan, err
		}
		if err := cluster.Check(ctx, &plan); err != nil {
			return facts, plan, err
		}
	}
	return facts, plan, f.writeDropIns(plan)
}

// copyProgress prints a line when the phase changes, and now and then in between.
func (a *app) copyProgress() func(phase string, percent float64, text string) {
	const every = 10 * time.Second
	var shown string
	var at time.Time
	return func(phase string, percent float64, text string) {
		if phase == "" || phase == shown && time.Since(at) < every {
			return
		}
		if shown, at = phase, time.Now(); percent >= 0 {
			phase += fmt.Sprintf(" %.0f%%", percent)
		}
		fmt.Fprintln(a.stderr, "    "+clean(strings.TrimSuffix(phase+": "+text, ": ")))
	}
}

func (f *prepareFlags) writeDropIns(plan prepare.Plan) error {
	if f.dropIns == "" {
		return nil
	}
	for _, d := range plan.DropIns {
		//nolint:gosec // the server's user must be able to read a copy
		if err := os.WriteFile(filepath.Join(f.dropIns, "lockstep-"+d.Server+".cnf"), []byte(d.Text), 0o644); err != nil {
			return fmt.Errorf("--drop-ins: %w; give a directory that you may write to", err)
		}
	}
	return nil
}
