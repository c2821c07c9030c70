package watch

import (
	"fmt"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/internal/base/members"
	"github.com/lockstep-ha/lockstep/monitor/internal/view"
)

// pairQuorum reports a cluster that has outgrown the quorum of its file. init writes majority_of_running only for two
// servers, so a file with that quorum and three votes is an operator's choice.
func pairQuorum(quorum election.Mode, file, current members.List) []view.FaultView {
	votes := len(current.Voters())
	if quorum != election.MajorityOfRunning || votes < 3 || len(file.Voters()) >= 3 {
		return nil
	}
	return []view.FaultView{{Code: "pair_quorum",
		Text: fmt.Sprintf("the cluster has %d votes, but still a pair's majority_of_running: both sides of a split network can act", votes),
		Remedy: "run lockstepctl pause, remove quorum from every monitor's file, restart the monitors, and run lockstepctl resume; " +
			"to keep it, see docs/special/server-list.md#adding-a-third-server-to-a-pair"}}
}
