// The event in which an operator does without Lockstep.

package life

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/monitor"
)

// switchOverByHand promotes a replica in SQL, without a pause, and confirms that with a switchover, as the manual says.
func (l *life) switchOverByHand() {
	old, target := l.primary, l.pick(l.replicas())
	readOnly, position := "read_only", "SELECT @@gtid_binlog_pos"
	if old.MySQL() {
		readOnly, position = "super_read_only", "SELECT @@gtid_executed"
	}
	old.MustExec(l.t, "SET GLOBAL "+readOnly+"=1")
	l.awaitAgreement(outage(evidence.CodeReadOnlyPrimary))
	l.awaitAgreement(remediedBy("lockstepctl resume"))
	suite.Eventually(l.t, func(t testing.TB) bool { return target.MustQuery(t, position) == old.MustQuery(t, position) },
		patience, poll, "the target has caught up")
	target.MustExec(l.t, "STOP REPLICA", "RESET REPLICA ALL", "SET GLOBAL read_only=0")
	l.awaitAgreement(incident{"the unconfirmed successor", func(v monitor.View) bool {
		return len(v.Diagnoses) > 0 && strings.Contains(v.Diagnoses[0].Action, "lockstepctl switchover "+target.Name())
	}})
	l.ctl("switchover", target.Name())
	l.primary = target
	l.ctl("wait", "primary", target.Name())
	require.Contains(suite.Safety(l.t), []string{"1", "ON"}, old.MustQuery(l.t, "SELECT @@read_only"), "the former primary")
	l.awaitHealth()
}
