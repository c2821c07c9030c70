package events

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/readiness"
)

// earlyReturn is the return of a server that was not overdue.
const earlyReturn = "replica_returned s3 replica_down"

// restart takes s3 down for a time, and lets it run for a moment.
func (s *scene) restart(d time.Duration, want ...string) {
	s.t.Helper()
	s.state(3, "Down")
	s.expect(d, append([]string{"server_down s3", "replica_down s3"}, want...)...)
	s.state(3, "Replica", "Running")
	s.expect(5*time.Second, "server_up s3")
}

func TestAbsenceAndReturnAreReportedOnce(t *testing.T) {
	s := newScene(t)
	s.restart(50 * time.Second)
	s.expect(3*time.Minute, earlyReturn)
	s.state(3, "Down")
	s.v.Readiness = readiness.Blocked(readiness.Blocker{Text: "too few votes"})
	s.expect(time.Minute, "server_down s3", "replica_down s3")
	require.Contains(t, s.expect(3*time.Minute, "replica_overdue s3")[0].Reason, "not ready for an automatic failover: too few votes.")
	s.state(3, "Replica", "Running")
	s.v.Readiness = readiness.Verdict{Ready: true, State: readiness.Ready}
	mail := s.expect(3*time.Minute, "server_up s3", "replica_returned s3")[1]
	require.Equal(t, "s3 is running again. An automatic failover is possible.", mail.Reason)
}

func TestCrashLoopIsOneAbsence(t *testing.T) {
	s := newScene(t)
	s.restart(40 * time.Second)
	s.restart(40*time.Second, "replica_overdue s3")
	s.restart(2 * time.Minute)
	s.expect(3*time.Minute, "replica_returned s3")
}

// A program that keeps a pool of replicas needs the return, whatever happens to the server and the monitor in between.
func TestEveryReportedAbsenceEndsWithAReturn(t *testing.T) {
	states := [][]string{{"Down"}, {"Down", "Maintenance"}, {"Down", "Rebuilding"}, {"Running"}, {"Replica", "Running"}, {"Auth Error"}}
	returns := 0
	for seed := range uint64(30) {
		draw, s, out := rand.New(rand.NewPCG(seed, 0)), newScene(t), false
		pass := func(d time.Duration) {
			for end := s.v.TakenAt.Add(d); s.v.TakenAt.Before(end); s.v.TakenAt = s.v.TakenAt.Add(5 * time.Second) {
				s.v.Tick++
				for _, e := range s.d.Next(copyOf(t, s.v), nil) {
					switch e.Name {
					case ReplicaDown, ReplicaOverdue:
						out = true
					case ReplicaReturned:
						out, returns = false, returns+1
					}
				}
			}
		}
		for range 4 {
			s.state(3, states[draw.IntN(len(states))]...)
			s.v.Monitor.Primary, s.v.Servers[2].Restarting = draw.IntN(2) == 0, draw.IntN(4) == 0
			pass(time.Duration(1+draw.IntN(80)) * time.Second)
		}
		s.state(3, "Replica", "Running")
		pass(time.Minute)
		require.False(t, out, "seed %d", seed)
	}
	require.NotZero(t, returns)
}

func TestAbsenceThatWasNotReportedHasNoReturn(t *testing.T) {
	s := newScene(t)
	s.state(3, "Down", "Maintenance")
	s.expect(5 * time.Minute)
	s.state(3, "Replica", "Running")
	s.expect(3 * time.Minute)
}

func TestAnnouncedRestart(t *testing.T) {
	begin := func(t *testing.T) *scene {
		s := newScene(t)
		s.v.Servers[2].Restarting = true
		s.restart(5 * time.Minute)
		return s
	}
	t.Run("starts twice", func(t *testing.T) {
		s := begin(t)
		s.fault("state_not_kept", "")
		s.restart(10 * time.Second)
		s.v.Faults, s.v.Servers[2].Restarting = nil, false
		s.expect(3*time.Minute, earlyReturn)
	})
	t.Run("is announced again and again", func(t *testing.T) { begin(t).restart(5*time.Minute, "replica_overdue s3") })
	t.Run("leaves it stopped", func(t *testing.T) {
		s := begin(t)
		s.state(3, "Running")
		s.fault("not_replicating", "s3")
		s.expect(2*time.Minute, earlyReturn)
		s.v.Servers[2].Restarting = false
		s.expect(time.Second, "replication_stopped s3", "fault_raised s3 not_replicating")
	})
	t.Run("excuses no outage", func(t *testing.T) {
		s := newScene(t)
		s.v.Primary, s.v.Servers[0].Restarting = nil, true
		s.state(1, "Down")
		s.expect(21*time.Second, "server_down s1", "outage s1")
	})
}

// A hook with only_primary_monitor would otherwise miss what only this monitor sees, however long another one has led.
func TestAlarmsAreRepeatedOnceAfterATakeover(t *testing.T) {
	s := newScene(t)
	s.v.Monitor.Primary, s.v.Monitors = false, []monitor.PeerView{{Name: "m2", Primary: true}}
	s.state(3, "Down")
	s.fault("access_denied", "s2")
	s.expect(5*time.Minute, "server_down s3", "replica_down s3", "fault_raised s2 access_denied", "replica_overdue s3")
	s.v.Monitor.Primary = true
	s.expect(time.Minute, "replica_overdue s3", "fault_raised s2 access_denied")
	for _, leads := range []bool{false, true} {
		s.v.Monitor.Primary = leads
		s.expect(time.Minute)
	}
	s.state(3, "Replica", "Running")
	s.v.Faults = nil
	s.expect(time.Minute, "server_up s3", "fault_cleared s2 access_denied", "replica_returned s3")
}

func TestFaultThatEndsWithATakeoverIsClearedForTheHooksThatGotIt(t *testing.T) {
	for code, mailed := range map[string]bool{"too_few_servers": false, "state_not_kept": true} {
		s := newScene(t)
		s.v.Monitor.Primary = false
		s.fault(code, "")
		s.expect(time.Minute, "fault_raised "+code)
		s.v.Monitor.Primary, s.v.Faults = true, nil
		require.Equal(t, mailed, s.expect(time.Minute, "fault_cleared "+code)[0].PrimaryMonitor, code)
	}
}

func TestReturnAroundATakeover(t *testing.T) {
	down, reported := []string{"server_down s3", "replica_down s3"}, []string{"server_down s3", "replica_down s3", "replica_overdue s3"}
	returned, early := []string{"replica_returned s3"}, []string{earlyReturn}
	for name, tc := range map[string]struct {
		startsLate, announced             bool
		away, untilTakeover               time.Duration
		whileAway, asSecondary, asPrimary []string
	}{
		"the monitor missed the start": {startsLate: true, away: 25 * time.Second, asPrimary: returned},
		"it rebooted with the server":  {startsLate: true, announced: true, away: 25 * time.Second, asPrimary: early},
		"its grace had almost ended":   {away: 59 * time.Second, whileAway: down, asPrimary: returned},
		"a short absence":              {away: 25 * time.Second, whileAway: down, asPrimary: early},
		"no monitor led at an early return": {away: 25 * time.Second, untilTakeover: steadyAfter,
			whileAway: down, asSecondary: early, asPrimary: early},
		"a takeover long after an early return": {away: 25 * time.Second, untilTakeover: time.Minute, whileAway: down, asSecondary: early},
		"no monitor led at the return": {away: 2 * time.Minute, untilTakeover: steadyAfter,
			whileAway: reported, asSecondary: returned, asPrimary: returned},
		"a later takeover": {away: 2 * time.Minute, untilTakeover: time.Minute, whileAway: reported, asSecondary: returned},
	} {
		t.Run(name, func(t *testing.T) {
			s := newScene(t)
			if tc.startsLate {
				s.d = Deriver{}
			}
			s.v.Monitor.Primary, s.v.Monitors = false, []monitor.PeerView{{Name: "m2", Primary: true}}
			s.v.Servers[2].Restarting = tc.announced
			s.state(3, "Down")
			s.expect(tc.away, tc.whileAway...)
			s.state(3, "Replica", "Running")
			s.expect(time.Second, "server_up s3")
			s.expect(tc.untilTakeover, tc.asSecondary...)
			s.v.Monitor.Primary, s.v.Monitors = true, nil
			s.expect(3*time.Minute, tc.asPrimary...)
		})
	}
}
