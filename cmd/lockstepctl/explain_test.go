package main

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/readiness"
)

func TestProseWraps(t *testing.T) {
	const message = "s2 has applied 0-1-100,1-2-200 so far"
	for width, want := range map[int]string{0: message, 14: "s2 has applied\n  0-1-100,1-2-200\n  so far"} {
		var out strings.Builder
		(&page{out: &out, width: width}).prose(message)
		require.Equal(t, want+"\n", out.String())
	}
}

func TestExplainSaysEachProblemOnce(t *testing.T) {
	v := monitor.View{Primary: &monitor.Endpoint{Name: "s1"}}
	v.Readiness = readiness.Blocked(readiness.Blocker{Text: "auto_failover is off"},
		readiness.Blocker{Code: "no_candidate", Text: "no candidate: s2 is delayed"})
	v.Operations = monitor.OperationsView{Why: "no candidate", Rejected: map[string]string{"s2": "is delayed", "s3": "is down"}}
	v.Servers = []monitor.ServerView{{Name: "s3", Detail: "is down"}}
	for _, faults := range [][]monitor.FaultView{nil, {{Code: "no_candidate", Text: "no candidate: s2 is delayed"}}} {
		v.Faults = faults
		var out strings.Builder
		writeExplanation(&page{out: &out}, explain(v))
		for _, problem := range []string{"auto_failover is off", "no candidate", "is delayed", "is down"} {
			require.Equal(t, 1, strings.Count(out.String(), problem), "%s in %s", problem, &out)
		}
		require.NotContains(t, out.String(), "All servers are healthy")
	}
}

func TestWaitForMonitorRole(t *testing.T) {
	for _, role := range []election.Role{election.Primary, election.Settling, election.Secondary} {
		v := monitor.View{Monitor: monitor.MonitorView{Role: role}, Holder: monitor.HolderCanFailOver}
		require.Equal(t, role == election.Primary, lacksRole(election.Primary)(v, "") == "", role)
		require.Equal(t, role == election.Secondary, lacksRole(election.Secondary)(v, "") == "", role)
		v.Holder = monitor.HolderNone
		require.NotEmpty(t, lacksRole(election.Secondary)(v, ""), role)
	}
	address := daemon(t, shop(t))
	require.Equal(t, exitOK, ctl(t, "wait", "primary-monitor", "--server", address).code)
	require.Equal(t, exitError, ctl(t, "wait", "secondary-monitor", "--wait-timeout", "100ms", "--server", address).code)
}

func TestExpiringCertificateHoldsUpNoWait(t *testing.T) {
	v := well(t)
	v.Servers = shop(t).Servers[:2]
	v.Faults = []monitor.FaultView{{Code: "certificate_expiry", Server: "s2", Text: "it expires"}}
	url := daemon(t, v)
	require.Equal(t, exitOK, ctl(t, "wait", "healthy", "--server", url).code)
	require.Equal(t, exitOK, ctl(t, "wait", "replica", "s2", "--server", url).code)
}

func TestHealthyExplainHasThreeLines(t *testing.T) {
	v := well(t)
	v.Notes = []string{"a note"}
	v.Readiness = readiness.Verdict{State: readiness.Ready, Ready: true, Successor: "s2", CrashOutageMS: 700, HangOutageMS: 4400,
		LossDetail: "no acknowledged write"}
	url := daemon(t, v)
	golden(t, "explain_healthy.txt", ctl(t, "explain", "--server", url).stdout)
	require.Contains(t, ctl(t, "explain", "--verbose", "--server", url).stdout, "Note: a note.")
}
