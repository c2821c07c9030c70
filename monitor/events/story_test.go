package events

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/monitor/readiness"
)

func TestLossIsDeniedOnlyByTheCheck(t *testing.T) {
	at := new(time.Now())
	checked := func(outcome, check, detail string) operation.Record {
		return operation.Record{To: "s2", Outcome: outcome, TurnedAt: at, EndedAt: at,
			Steps: []operation.StepRecord{{Name: evidence.LossStep, Outcome: check, Detail: detail}}}
	}
	for want, r := range map[string]operation.Record{
		"No confirmed commit was lost, unless x.":    checked(operation.Done, operation.Done, "none, unless x; proof"),
		"Up to the promotion of s2, no confirmed":    checked(operation.Abandoned, operation.Done, "none, unless x; proof"),
		"Confirmed commits MAY HAVE BEEN LOST: why.": checked(operation.Done, operation.Warned, "possible: why"),
		"It is not known whether confirmed commits":  {Outcome: operation.Done, TurnedAt: at, EndedAt: at},
		"It is not known whether confirmed commits were lost: the record shows no promotion": {
			Outcome: operation.Undone, EndedAt: at},
	} {
		require.True(t, strings.HasPrefix(lossText(r), want), lossText(r))
		r.From = "s1"
		inDoubt := strings.HasPrefix(want, "Confirmed") || strings.HasSuffix(want, "whether confirmed commits")
		require.Equal(t, inDoubt, strings.Contains(lossText(r), "Keep the data of s1"), want)
	}
}

func TestFailoverMailIgnoresAnEarlierVerdict(t *testing.T) {
	begin := func() *scene {
		s := newScene(t)
		s.v.Health, s.v.Readiness = monitor.HealthOK, readiness.Blocked()
		s.ops = []operation.Record{{ID: "1", Kind: operation.Failover, From: "s2", To: "s1", Outcome: operation.Done,
			EndedAt: new(s.v.TakenAt.Add(time.Millisecond))}}
		s.expect(time.Second)
		return s
	}
	s := begin()
	require.Contains(t, s.expect(time.Second, "failover_done s1 s2>s1 done")[0].Reason, "is ready to fail over again")

	s = begin()
	s.v.Readiness = readiness.Blocked(readiness.Blocker{Code: readiness.CodeCooldown})
	require.Contains(t, s.expect(time.Second, "failover_done s1 s2>s1 done")[0].Reason, "is not ready to fail over again")

	s = begin()
	s.v.Tick = 0 // the monitor stops
	require.Contains(t, s.d.Next(s.v, s.ops)[0].Reason, "not known whether the cluster can fail over again")
}

func TestFailoverEndsAsPrimaryMonitorDespiteTheWait(t *testing.T) {
	for name, stops := range map[string]bool{"the monitor stops": true, "it loses the majority": false} {
		s := newScene(t)
		s.v.Monitor.Primary = true
		s.ops = []operation.Record{{ID: "1", Kind: operation.Failover, From: "s2", To: "s1", Outcome: operation.Done,
			EndedAt: new(s.v.TakenAt.Add(time.Millisecond))}}
		s.expect(time.Second)
		if s.v.Monitor.Primary = false; stops {
			s.v.Tick = 0
		}
		all := s.d.Next(s.v, s.ops)
		i := slices.IndexFunc(all, func(e Event) bool { return e.Name == "failover_done" })
		require.True(t, i >= 0 && all[i].PrimaryMonitor, name)
	}
}

func TestMailKeepsTheCauseAndTheWarnings(t *testing.T) {
	const tie = "s2 ranks first by promotion rule and site among 2 equally advanced servers"
	for reason, want := range map[string]string{
		"s1 is silent, so its acknowledgements are revoked; " + tie: "s1 is silent",
		tie:                              "",
		tie + "; a backup has locked it": tie + "; a backup has locked it",
		"s1 is dead; attach s3 by hand":  "s1 is dead; attach s3 by hand",
	} {
		require.Equal(t, want, withoutMechanism(reason))
	}
}
