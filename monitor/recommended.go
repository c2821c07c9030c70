package monitor

import (
	"time"

	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// RecommendedConfig returns the timing and the policy that lockstepctl init writes for three or more servers. A monitor
// with them replaces a crashed or frozen primary, repairs and rejoins it, and reopens the cluster after a restart.
//
// Add the servers, the two accounts, and the ClusterID and ClusterKey with which lockstepctl prepare has set the servers up.
// Set TLS to verify the servers. salvageDir is a persistent directory for the unconfirmed transactions that are undone on a
// former primary.
//
// A later release may recommend other values, whereas the defaults of [Config] do not change.
func RecommendedConfig(salvageDir string) Config {
	return Config{
		Interval: time.Second,
		Timeout:  2 * time.Second,
		Policy: operation.Policy{
			AutoFailover:       true,
			AutoRejoin:         true,
			AutoAckAfter:       2 * time.Minute,
			SilentPrimaryDelay: 3 * time.Second,
			AutoFlashback:      true,
			SalvageDir:         salvageDir,
			EnforceReadOnly:    true,
			EnforceWritable:    true,
			WriteProbe:         "lockstep.heartbeat",
		},
		KeepManualReadOnly: true,
	}
}
