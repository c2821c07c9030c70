package main

import (
	"github.com/spf13/cobra"

	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

func (a *app) failoverCommand() *cobra.Command {
	return a.operationCommand(operationText{
		action: monitor.ActFailover, use: "failover [SERVER]", short: "Replace a primary that has failed",
		long: "Promote SERVER, or by default the most advanced replica, to replace a\n" +
			"primary that does not answer.\n\n" +
			"With --force it also replaces a primary that answers but does not serve clients.\n" +
			"The prompt then says whether confirmed commits can be lost. Under lossless\n" +
			"semi-sync none is. See docs/operate/failover.md#a-primary-that-answers-but-does-not-serve.",
		risk: "Transactions that only the failed primary has are lost.",
	})
}

// statesLoss reports whether a plan says itself what it can lose, as a failover from a running primary does.
func statesLoss(p *operation.Plan) bool {
	return p != nil && p.Kind == operation.Failover && len(p.Notes) > 0
}
