package main

import (
	"github.com/spf13/cobra"

	"github.com/lockstep-ha/lockstep/monitor"
)

func (a *app) failoverCommand() *cobra.Command {
	return a.operationCommand(operationText{
		action: monitor.ActFailover, use: "failover [SERVER]", short: "Replace a primary that has failed",
		long: "Promote SERVER, or by default the most advanced replica, to replace a\n" +
			"primary that does not answer.",
		risk: "Transactions that only the failed primary has are lost.",
	})
}
