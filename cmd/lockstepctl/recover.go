package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockstep-ha/lockstep/internal/app/recovery"
)

// recoverFlags are the flags of recover.
type recoverFlags struct {
	yes, dryRun, force bool
	limit              time.Duration
}

// recoverAnswer is the JSON form of recover.
type recoverAnswer struct {
	recovery.Plan
	DryRun bool `json:"dry_run"`
}

func recoverCommand(a *app) *cobra.Command {
	var f recoverFlags
	cmd := &cobra.Command{
		Use: "recover SERVER", Short: "Make one server the primary after a lost site or a restore", Args: argsBetween(1, 1),
		Long: "Declare the data of SERVER to be the cluster's: the last survivor, the smaller of two sites, a\n" +
			"standby, or a restored backup. It needs no monitor and no majority. It shows what will be lost,\n" +
			"applies the relay log, stores a server list without the servers that do not answer, and makes\n" +
			"SERVER writable. Running monitors follow. It is safe to interrupt and repeat.\n\n" +
			"If the commits of a pair wait for a replica that is down, name the primary: it then goes on alone.\n" +
			"See docs/runbooks/majority-lost.md#a-site-is-lost and docs/special/point-in-time.md.",
		Example: "  lockstepctl recover db3 --config lockstep.toml --dry-run\n  lockstepctl recover db3 --config lockstep.toml",
	}
	cmd.Flags().BoolVarP(&f.yes, "yes", "y", false, "do not ask; you confirm that the servers which do not answer are down")
	cmd.Flags().BoolVar(&f.dryRun, "dry-run", false, "show the plan and change nothing")
	cmd.Flags().BoolVar(&f.force, "force", false, "go on although a majority, a live primary or a server with more data can be reached")
	cmd.Flags().DurationVar(&f.limit, "wait-timeout", time.Hour, "how long the recovery may take, including the relay log")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := a.runsOnce(cmd); err != nil {
			return err
		}
		if f.limit <= 0 {
			return usagef("--wait-timeout must be greater than zero")
		}
		return f.run(a, cmd, args[0])
	}
	return cmd
}

func (f *recoverFlags) connect(a *app, cmd *cobra.Command, server string) (*recovery.Connection, error) {
	file, err := a.configuredCluster(a.cluster)
	if err != nil {
		return nil, err
	}
	if file.Operations.Schema() == "" {
		return nil, refusef("recover stores a server list in state_schema, which is empty; set it in all monitors")
	}
	c, err := a.storedList(cmd, file, f.yes)
	if err != nil {
		return nil, err
	}
	return recovery.Connect(file, c.List.Value, server, a.timeout)
}

func (f *recoverFlags) run(a *app, cmd *cobra.Command, server string) error {
	conn, err := f.connect(a, cmd, server)
	if err != nil {
		return err
	}
	look := func() recovery.Sight { return conn.Survey(cmd.Context(), server) }
	request := recovery.Request{Server: server, Force: f.force, Now: time.Now()}
	plan, err := recovery.NewPlan(conn.Cluster, look(), request)
	switch {
	case err != nil:
		return refusef("%v", err)
	case plan.Done:
		return a.print(answer{data: recoverAnswer{plan, f.dryRun}, text: func(p *page) { p.line("%s is the primary already.", clean(server)) }})
	case f.dryRun:
		return a.print(answer{data: recoverAnswer{plan, true}, text: func(p *page) {
			for _, line := range describeRecovery(plan) {
				p.line("%s", line)
			}
		}})
	}
	fmt.Fprintln(a.stderr, strings.Join(describeRecovery(plan), "\n"))
	if err := f.ask(a, cmd, plan); err != nil {
		return err
	}
	if !f.yes {
		if err := plan.Recheck(look(), request); err != nil {
			return refusef("%v", err)
		}
	}
	ctx, cancel := context.WithTimeout(cmd.Context(), f.limit)
	defer cancel()
	if err := plan.Run(ctx, conn, func(text string) { fmt.Fprintln(a.stderr, clean(text)) }); err != nil {
		switch {
		case errors.Is(ctx.Err(), context.DeadlineExceeded):
			err = fmt.Errorf("gave up after %v (--wait-timeout)", f.limit)
		case ctx.Err() != nil:
			err = errors.New("interrupted")
		}
		return fmt.Errorf("%w; repeat the command to continue", err)
	}
	return a.print(answer{data: recoverAnswer{Plan: plan}, text: func(p *page) {
		p.line("%s is the primary and takes writes; %s.", clean(server), clean(plan.Durability))
		for _, name := range plan.NotReplicating {
			p.line("%s does not replicate yet; lockstepctl explain says why.", clean(name))
		}
		if plan.Next != "" {
			p.line("%s", clean(plan.Next))
		}
	}})
}

func (f *recoverFlags) ask(a *app, cmd *cobra.Command, plan recovery.Plan) error {
	if f.yes {
		return nil
	}
	if err := a.canAsk(cmd); err != nil {
		return err
	}
	switch {
	case len(plan.Silent) == 0:
		return a.confirm(cmd.Context(), "Make "+clean(plan.Server)+" the primary?")
	case plan.Waiting:
		return a.confirm(cmd.Context(),
			"Have you made sure that "+clean(plan.Silent[0])+" is down, and has not been promoted since the commits began to wait?")
	case len(plan.Silent) == 1:
		return a.confirm(cmd.Context(), "Have you made sure that "+clean(plan.Silent[0])+" is down, and not only cut off?")
	}
	return a.confirm(cmd.Context(), "Have you made sure that these servers are down, and not only cut off: "+clean(strings.Join(plan.Silent, ", "))+"?")
}

func describeRecovery(plan recovery.Plan) []string {
	lines := []string{fmt.Sprintf("%s has applied %s, and has %d more transactions in its relay log.", clean(plan.Server), clean(plan.Position), plan.Backlog)}
	section := func(title string, items ...string) {
		if len(items) > 0 {
			lines = append(lines, title+":")
		}
		for _, item := range items {
			lines = append(lines, "  - "+clean(item))
		}
	}
	section("Overridden by --force", plan.Overrides...)
	section("Will be lost", plan.Losses...)
	section("Cannot be known from here", plan.Unknowns...)
	section("Changes", plan.Changes...)
	section("Afterwards", plan.Durability)
	return lines
}
