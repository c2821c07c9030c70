package life

import (
	"cmp"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/monitor/readiness"
)

// operatorsDelay is how long a remedy must stay the first before the operator follows it.
const operatorsDelay = 20 * time.Second

// awaitHealth waits until the cluster is ready. If a former primary has restarted with commits that it may have
// confirmed, the operator runs the flashback, which must be the first remedy. Any other help could hide a fault.
func (l *life) awaitHealth() {
	l.t.Helper()
	remedy, since := "", time.Now()
	_, v := l.leader("the cluster is ready, or a flashback is the remedy", func(v monitor.View) bool {
		if now := firstRemedy(v); now != remedy {
			remedy, since = now, time.Now()
		}
		due := strings.HasPrefix(remedy, "lockstepctl flashback ") && time.Since(since) > operatorsDelay
		return healthy(v) || l.mayNeedRemedy && due
	})
	if !healthy(v) {
		l.t.Logf("  REMEDY: %v", v.Diagnoses[0])
		l.awaitAgreement(remediedBy(remedy))
		l.ctl(append(strings.Fields(remedy)[1:], "--yes")...)
	}
	var primary string
	suite.Eventually(l.t, func(t testing.TB) bool {
		for _, d := range l.daemons {
			v := d.view(t)
			require.True(t, healthy(v), "%s: %v", d.name, v.Diagnoses)
			require.Len(t, v.Servers, len(l.members()))
			require.Equal(t, readiness.LossNone, v.Readiness.Loss, v.Readiness.LossDetail)
			primary = v.Primary.Name
		}
		require.Equal(t, l.status(t, l.daemons[0]), l.status(t, l.daemons[1]))
		return true
	}, patience, poll, "both daemons are ready, and give the same status")
	l.primary = l.server(primary)
}

func healthy(v monitor.View) bool {
	return v.Health == monitor.HealthOK && v.Primary != nil && v.Readiness.Ready && v.Monitor.SettlesInMS == 0 && idle(v)
}

func idle(v monitor.View) bool {
	return v.Operations.Running == nil && len(v.Operations.Joining)+len(v.Operations.Rebuilding) == 0
}

// Each daemon makes its own estimate of the outage.
var estimate = regexp.MustCompile(`about [0-9.ms]+`)

// status is what a daemon says about the cluster and each server.
func (l *life) status(t testing.TB, d *daemon) []string {
	t.Helper()
	out, err := l.ask(d, "status")
	require.NoError(t, err, out)
	lines := []string{estimate.ReplaceAllString(out, "")}
	for _, s := range d.view(t).Servers {
		lines = append(lines, fmt.Sprint(s.Name, s.State, s.Source))
	}
	return lines
}

var printedCommand = regexp.MustCompile(`lockstepctl (server )?[a-z]+( s\d+)?`)

// firstRemedy returns the first command under the first "What to do", or "".
func firstRemedy(v monitor.View) string {
	if len(v.Diagnoses) == 0 || !idle(v) {
		return ""
	}
	return commandOf(v.Diagnoses[0])
}

func commandOf(d monitor.Diagnosis) string {
	return printedCommand.FindString(cmp.Or(d.Command, d.Action))
}

// awaitFailover waits until another server is the primary, and the application writes there.
func (l *life) awaitFailover() {
	l.t.Helper()
	_, v := l.leader("a failover", func(v monitor.View) bool { return v.Primary != nil && v.Primary.Name != l.primary.Name() })
	l.primary, l.mayFailOver = l.server(v.Primary.Name), true
	l.awaitWrites()
}

// operationsSince lists the kind and outcome of each operation, oldest first.
func (l *life) operationsSince(began time.Time) (operations []string) {
	d, _ := l.anyLeader()
	out, err := l.ask(d, "history", "--output=json")
	require.NoError(l.t, err, out)
	var records []operation.Record
	require.NoError(l.t, json.Unmarshal([]byte(out), &records), out)
	for _, r := range slices.Backward(records) {
		if r.StartedAt.After(began) {
			operations = append(operations, string(r.Kind)+" "+r.Outcome)
		}
	}
	return operations
}
