package main

import (
	"context"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockstep-ha/lockstep/internal/app/apiclient"
	"github.com/lockstep-ha/lockstep/monitor"
)

func (a *app) switchoverCommand() *cobra.Command {
	return a.operationCommand(operationText{
		action: monitor.ActSwitchover, use: "switchover [SERVER]", short: "Move the primary to another server", vacates: true,
		long: "Make SERVER the primary, or by default the best candidate. No\n" +
			"acknowledged write is lost. While it runs, writes are refused for a moment.\n\n" +
			"--from is for the stop hook of a database server. If that server is not the primary, or during\n" +
			"a pause, the command succeeds and moves nothing. Otherwise it kills the backups, long writes,\n" +
			"schema changes and lock holders that are in its way, also on a replica that it needs, and retries\n" +
			"for half of --wait-timeout. Do not use it for a server that keeps running.\n" +
			"In a pair, the other server then confirms commits alone until that server is back.\n" +
			"See docs/operate/maintenance.md#restarting-or-rebooting-a-host.",
	})
}

// transactionCache is how long a server keeps the INNODB_TRX that a dry run has read. A switchover needs a fresh one.
const transactionCache = 100 * time.Millisecond

// warnBeforeSwitchover prints the notes of a dry run, because only a dry run lists the affected clients.
func (a *app) warnBeforeSwitchover(ctx context.Context, c *apiclient.Client, cluster string, command monitor.Command) {
	if plan := a.planOf(ctx, c, cluster, command); plan != nil {
		a.warnOf(plan)
		time.Sleep(transactionCache)
	}
}
