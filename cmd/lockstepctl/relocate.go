package main

import (
	"context"
	"errors"
	"fmt"
	"os/signal"
	"slices"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockstep-ha/lockstep/internal/app/apiclient"
	"github.com/lockstep-ha/lockstep/internal/app/config"
	"github.com/lockstep-ha/lockstep/internal/app/onboard/serverlist"
	"github.com/lockstep-ha/lockstep/internal/app/relocate"
	"github.com/lockstep-ha/lockstep/internal/app/wiring"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

func (a *app) relocateCommand() *cobra.Command {
	return a.operationCommand(operationText{
		action: monitor.ActRelocate, use: "relocate SERVER --below OTHER", short: "Move a replica below another server",
		least: 1, below: true, around: a.relocate,
		long: "Make SERVER replicate from OTHER, which is another replica or the primary. Its own\n" +
			"replicas move with it. See docs/special/moving-replicas.md#moving-a-replica.\n\n" +
			"On MySQL without GTIDs, give --config. The command then connects to the servers itself, and\n" +
			"finds the position in their binary logs. See docs/operate/without-gtids.md.",
	})
}

// relocate leaves the command to lockstepd unless the replica is known to lack GTIDs. Scripts also pass --config only to find
// the daemon, and may be unable to read the file's secrets or to reach the servers.
func (a *app) relocate(cmd *cobra.Command, replica string, f operationFlags, byDaemon func() error) error {
	if a.config == "" || a.direct || f.below == "" || f.limit <= 0 || a.runsOnce(cmd) != nil {
		return byDaemon()
	}
	var cluster relocate.Cluster
	var lacks bool
	file, unknown := a.configuredCluster(a.cluster)
	if unknown == nil {
		cluster, unknown = movable(file, a.timeout)
	}
	if unknown == nil {
		lacks, unknown = cluster.LacksGTIDs(cmd.Context(), replica)
	}
	if lacks {
		return a.relocateWithoutGTIDs(cmd, file, cluster, replica, f)
	}
	err := byDaemon()
	noGTID := func(r operation.Refusal) bool { return r.Code == "no_gtid" }
	if p, ok := errors.AsType[*apiclient.Problem](err); ok && unknown != nil && slices.ContainsFunc(p.Refusals, noGTID) {
		a.warn("this command cannot log in to %s itself, so it has asked lockstepd: %v", replica, unknown)
	}
	return err
}

func (a *app) relocateWithoutGTIDs(cmd *cobra.Command, file config.Cluster, cluster relocate.Cluster, replica string,
	f operationFlags) error {
	if !f.wait {
		return usagef("without GTIDs this command makes the move itself, so it takes no --wait=false")
	}
	if f.force {
		a.warn("--force has no effect without GTIDs")
	}
	if file.Operations.Schema() != "" {
		list, err := a.storedList(cmd, file, f.yes)
		if err != nil {
			return err
		}
		if cluster, err = movable(list.Cluster(), a.timeout); err != nil {
			return err
		}
	}
	ctx, stop := signal.NotifyContext(cmd.Context(), syscall.SIGHUP) // a lost terminal must not leave the replica stopped
	defer stop()
	ctx, cancel := context.WithTimeout(ctx, f.limit)
	defer cancel()
	say := func(text string) { fmt.Fprintln(a.stderr, clean(text)) }
	result, err := cluster.Move(ctx, relocate.Request{Replica: replica, Below: f.below, DryRun: f.dryRun, Say: say})
	if err != nil {
		if errors.Is(ctx.Err(), context.DeadlineExceeded) {
			say(fmt.Sprintf("gave up after %v (--wait-timeout)", f.limit))
		}
		return err
	}
	return a.print(answer{data: result, text: func(p *page) { p.line("%s", clean(describeMove(result))) }})
}

func movable(c config.Cluster, timeout time.Duration) (relocate.Cluster, error) {
	wired, err := wiring.Config(c, "")
	return relocate.Cluster{Servers: wired.Servers, Timeout: timeout}, err
}

// storedList reads the stored server list. The members of the newest list may all be gone.
func (a *app) storedList(cmd *cobra.Command, file config.Cluster, yes bool) (*serverlist.Client, error) {
	c, err := serverlist.New(file)
	if err != nil {
		return nil, err
	}
	c.Confirm = a.confirmStrangers(cmd, yes)
	if err := c.Read(cmd.Context()); err != nil && (c.List.Version == 0 || !errors.Is(err, serverlist.ErrUnreadable)) {
		return nil, err
	}
	if len(c.Objections) > 0 {
		return nil, refusef("%v", c.Objections[0])
	}
	return c, nil
}

func describeMove(r relocate.Result) string {
	switch {
	case r.Already:
		return fmt.Sprintf("%s replicates from %s already.", r.Replica, r.Below)
	case r.DryRun:
		return fmt.Sprintf("The settings allow %s to move below %s. Only the move shows whether a position fits. "+
			"It first applies the whole relay log of %[1]s, even if the SQL thread is stopped.", r.Replica, r.Below)
	}
	return fmt.Sprintf("%s replicates from %s, and has continued at %s:%d.", r.Replica, r.Below, r.Position.File, r.Position.Offset)
}
