package view

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/base/report"
	"github.com/lockstep-ha/lockstep/monitor/readiness"
	"github.com/lockstep-ha/lockstep/topology"
)

// alarmScene gives an alarm the views of a cluster that is ready unless a test says otherwise.
type alarmScene struct {
	View
	t     *testing.T
	alarm report.Alarm
}

func newAlarmScene(t *testing.T) *alarmScene {
	t.Helper()
	s := &alarmScene{t: t, View: View{Primary: &Endpoint{Name: "s1"}, Readiness: readiness.Blocked(), Holder: HolderCanFailOver,
		TakenAt: time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC), Servers: []ServerView{{Name: "s1"}, {Name: "s2"}, {Name: "s3"}}}}
	s.Monitor.Primary, s.Operations.AutoFailover = true, true
	s.run("s1", topology.LabelPrimary)
	s.run("s2", topology.LabelReplica)
	s.run("s3", topology.LabelReplica)
	return s
}

func (s *alarmScene) run(name string, labels ...string) {
	*s.server(name) = ServerView{Name: name, Evidence: topology.Answered.String(), State: append(labels, topology.LabelRunning)}
}

func (s *alarmScene) stop(name string) {
	*s.server(name) = ServerView{Name: name, Evidence: topology.Refused.String(), State: []string{topology.LabelDown}}
}

func (s *alarmScene) addFault(code, server string) {
	s.Faults = append(s.Faults, FaultView{Code: code, Server: server, Text: server + " has " + code, Remedy: "repair " + server})
}

// expect lets time pass, requires messages with exactly these causes, and returns the last text.
func (s *alarmScene) expect(d time.Duration, want ...string) (text string) {
	s.t.Helper()
	const step = 5 * time.Second
	s.conclude()
	v := AlarmView{&s.View}
	concerns := v.ListConcerns()
	if !s.Monitor.Primary {
		concerns = v.OwnConcerns(concerns, false, s.alarm.Incident.Outage)
	}
	var got []string
	for range d / step {
		s.TakenAt = s.TakenAt.Add(step)
		s.alarm.Observe(v.SituationOf(concerns), step)
		if m, due := v.NextMessage(&s.alarm, concerns); due && m.AllClear {
			got = append(got, "all-clear")
		} else if due {
			got, text = append(got, strings.TrimSpace(m.Code+" "+m.Server)), m.Text
		}
	}
	require.Equal(s.t, want, got)
	return text
}

func TestAlarmIsRepeatedIfWorseAndDaily(t *testing.T) {
	s := newAlarmScene(t)
	s.addFault("disk_low", "s2")
	s.expect(30 * time.Second)
	s.addFault("disk_low", "s3")
	require.Contains(t, s.expect(23*time.Hour, "disk_low s2"), "Repair s3")
	require.Contains(t, s.expect(2*time.Hour, "disk_low s2"), "reminder")
	s.Readiness = readiness.Blocked(readiness.Blocker{Code: "login_unverified"})
	s.expect(time.Hour, "login_unverified")
	s.Readiness = s.Readiness.With(readiness.Blocker{Code: "long_statement", Server: "s2"})
	s.expect(time.Hour, "long_statement s2")
	s.Readiness = readiness.Blocked()
	for range 2 { // a lasting warning hides no later incident
		s.stop("s3")
		s.Faults = s.Faults[:1]
		s.expect(time.Hour, "down s3")
		s.run("s3", topology.LabelReplica)
		s.addFault("disk_low", "s3")
		s.expect(time.Hour)
	}
	s.Faults = nil
	s.expect(48*time.Hour, "all-clear")
}

func TestAlarmCoversAServersWayBack(t *testing.T) {
	s := newAlarmScene(t)
	s.stop("s3")
	s.expect(time.Hour, "down s3")
	s.run("s3")
	s.addFault("not_joined", "s3")
	s.expect(time.Hour)
	s.Faults = nil
	s.run("s3", topology.LabelRebuilding)
	s.expect(time.Hour)
	s.run("s3", topology.LabelReplica, topology.LabelLagging)
	s.expect(time.Hour)
	s.run("s3", topology.LabelReplica)
	s.expect(time.Hour, "all-clear")
}

func TestAlarmForACrashLoop(t *testing.T) {
	s := newAlarmScene(t)
	for _, want := range [][]string{nil, nil, {"down s3"}, nil, nil, nil} {
		s.stop("s3")
		s.expect(25*time.Second, want...)
		s.run("s3", topology.LabelReplica)
		s.expect(20 * time.Second)
	}
	s.expect(time.Minute, "all-clear")
}

func TestAlarmGraces(t *testing.T) {
	for cause, c := range map[string]struct {
		begin func(*alarmScene)
		grace time.Duration
	}{
		"maintenance s3": {func(s *alarmScene) { s.run("s3", topology.LabelMaintenance) }, 12 * time.Hour},
		"drained s3":     {func(s *alarmScene) { s.run("s3", topology.LabelReplica, topology.LabelDrained) }, 12 * time.Hour},
		"lagging s3":     {func(s *alarmScene) { s.run("s3", topology.LabelReplica, topology.LabelLagging) }, 10 * time.Minute},
		"down s3":        {func(s *alarmScene) { s.stop("s3"); s.server("s3").Restarting = true }, 10 * time.Minute},
		"failover_block": {func(s *alarmScene) {
			s.Readiness = readiness.Blocked(readiness.Blocker{Code: "failover_block"})
		}, 10 * time.Minute},
		"rebuild_unfinished s3": {func(s *alarmScene) {
			s.run("s3", topology.LabelRebuilding)
			s.addFault("rebuild_unfinished", "s3")
		}, time.Minute},
		"commits_wait s1":  {func(s *alarmScene) { s.addFault("commits_wait", "s1"); s.server("s3").Restarting = true }, 30 * time.Second},
		"writes_locked s1": {func(s *alarmScene) { s.addFault("writes_locked", "s1") }, 5 * time.Second},
	} {
		t.Run(cause, func(t *testing.T) {
			s := newAlarmScene(t)
			c.begin(s)
			s.expect(c.grace)
			s.expect(5*time.Second, cause)
		})
	}
}

func TestAlarmSaysWhatRemainsAfterAnOutage(t *testing.T) {
	s := newAlarmScene(t)
	s.addFault("disk_low", "s1")
	s.expect(time.Hour, "disk_low s1")
	s.addFault("disk_full", "s1")
	s.expect(time.Hour, "disk_full s1")
	s.Faults = s.Faults[:1]
	s.expect(2 * time.Minute)
	require.Contains(t, s.expect(5*time.Second, "disk_low s1"), "working primary again")
}

func TestAlarmOfASecondaryHasOnlyItsOwnFaults(t *testing.T) {
	s := newAlarmScene(t)
	s.Monitor.Primary, s.reported = false, &report.Report{Faults: []report.Problem{{Code: "disk_low", Server: "s2"}}}
	s.addFault("disk_low", "s2")
	s.stop("s3")
	s.expect(time.Hour)
	s.addFault("certificate_expiry", "")
	s.expect(time.Hour, "certificate_expiry")
}

func TestAlarmHidesNoLaterFailure(t *testing.T) {
	t.Run("after an outage", func(t *testing.T) {
		s := newAlarmScene(t)
		s.run("s3", topology.LabelMaintenance)
		s.addFault("writes_locked", "s1")
		s.expect(time.Minute, "writes_locked s1")
		s.Faults = nil
		s.expect(time.Minute)
		s.stop("s2")
		s.expect(70*time.Second, "down s2")
	})
	t.Run("of a primary that has stalled", func(t *testing.T) {
		s := newAlarmScene(t)
		s.addFault("writes_locked", "s1")
		s.expect(time.Minute, "writes_locked s1")
		s.Faults, s.Operations.Failed = nil, true
		s.stop("s1")
		s.expect(time.Minute, "primary_down s1")
	})
	t.Run("of a server whose maintenance it has named", func(t *testing.T) {
		s := newAlarmScene(t)
		s.run("s3", topology.LabelMaintenance)
		s.stop("s2")
		s.expect(time.Hour, "down s2")
		s.stop("s3")
		s.expect(70*time.Second, "down s3")
	})
}

func TestSecondaryOmitsOnlyWhatFollowsFromItsLostPath(t *testing.T) {
	t.Parallel()
	for name, x := range map[string]struct {
		change func(*View)
		want   []string
	}{
		"an announced monitor publishes": {func(*View) {}, nil},
		"an unknown program publishes": {func(v *View) { v.Servers[0].PrimaryLockOwner.Monitor = "" },
			[]string{"out:s3", keyBlocked, keyNotReady}},
		"an unknown holder": {func(v *View) { v.Holder = HolderUnknown }, []string{"out:s3", keyBlocked, keyNotReady}},
		"a fault of its own": {func(v *View) { v.Faults = []FaultView{{Code: "certificate_expiry", Text: "it expires"}} },
			[]string{"certificate_expiry:"}},
		"a denied login": {func(v *View) { v.Faults = []FaultView{{Code: CodeDenied, Server: "s3", Text: "denied"}} }, []string{"out:s3"}},
		"its replica looks like an unknown client": {
			func(v *View) { v.Readiness = v.Readiness.With(readiness.Blocker{Code: "unknown_acknowledger"}) }, nil},
		"another blocker": {func(v *View) { v.Readiness = v.Readiness.With(readiness.Blocker{Code: "purged"}) },
			[]string{keyBlocked, keyNotReady}},
	} {
		v := workingView()
		v.Monitor.Primary, v.Holder, v.Operations.AutoFailover = false, HolderNone, true
		v.Servers[0].PrimaryLockOwner = &OwnerView{Trusted: true, Monitor: "m1"}
		v.Servers[2].Evidence, v.Servers[2].State = topology.TimedOut.String(), []string{topology.LabelDown}
		v.Readiness = readiness.Blocked(readiness.Blocker{Code: readiness.CodeNoHolder}, readiness.Blocker{Code: codeNoQuorum})
		x.change(&v)
		v.conclude()
		var got []string
		for _, c := range (AlarmView{&v}).OwnConcerns(AlarmView{&v}.ListConcerns(), false, false) {
			got = append(got, c.Key)
		}
		require.Equal(t, x.want, got, name)
	}
}
