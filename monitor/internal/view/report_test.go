package view

import (
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/base/report"
	"github.com/lockstep-ha/lockstep/monitor/readiness"
)

func secondaryWith(r *report.Report, err error) View {
	return View{Primary: &Endpoint{Name: "s1"}, Tick: 1, Readiness: readiness.Blocked(), Holder: HolderCanFailOver,
		Monitors: []PeerView{{Name: "m2", Self: true}, {Name: "m1", Primary: true}},
		facts:    Facts{Deadline: time.Hour, Received: Received{Report: r, Err: err, Until: time.Minute}}}
}

func TestWithReport(t *testing.T) {
	t.Parallel()
	outage := report.Outage{Problem: report.Problem{Code: "from_a_newer_release", Text: "Writes hang."}}
	refusal := &report.Report{Primary: "s1", Faults: []report.Problem{{Code: "not_joined", Server: "s2", Text: "refused"}}}
	for name, c := range map[string]struct {
		view   View
		age    time.Duration
		health Health
		known  bool
	}{
		"nothing to tell":     {secondaryWith(&report.Report{}, nil), 0, HealthOK, true},
		"a refusal":           {secondaryWith(refusal, nil), 0, HealthWarning, true},
		"an expired report":   {secondaryWith(refusal, nil), time.Minute, HealthOK, false},
		"an outage":           {secondaryWith(&report.Report{Primary: "s1", Outage: outage}, nil), 0, HealthCritical, true},
		"a finished failover": {secondaryWith(&report.Report{Outage: outage}, nil), 0, HealthOK, false},
		"an older leader":     {secondaryWith(nil, report.ErrAbsent), 0, HealthOK, false},
		"unreadable":          {secondaryWith(nil, errors.New("timeout")), 0, HealthWarning, false},
	} {
		own := c.view.at(c.age)
		shown := own.WithReport()
		require.Equal(t, HealthOK, own.Health, name)
		require.Equal(t, c.health, shown.Health, name)
		require.Equal(t, c.known, shown.Report.Known, name)
		require.Equal(t, c.known, shown.Report.Reason == "", name)
		require.Equal(t, c.health != HealthCritical && name != "unreadable", shown.Readiness.Ready, name)
		require.Equal(t, shown, shown.WithReport(), name)
	}
}

func TestOperationsReachTheSecondary(t *testing.T) {
	t.Parallel()
	leader := secondaryWith(nil, nil)
	leader.Operations = OperationsView{Joining: []string{"s3"},
		Running:    &RunningView{ID: "1", Kind: "switchover", From: "s1", To: "s2", Step: "catch up", Detail: "a lock", Remedy: "KILL 7"},
		Rebuilding: []RebuildView{{Server: "s3", Running: true, Step: "copy", Doing: "rows", Percent: new(12.5), ElapsedMS: 9}}}
	r, err := report.Unpack(report.Pack(OwnReport(&leader)))
	require.NoError(t, err)
	v := secondaryWith(&r, nil)
	v.Operations.Rebuilding = []RebuildView{{Server: "s3"}}
	require.Equal(t, leader.Operations, v.WithReport().Operations)
	require.False(t, v.Operations.Rebuilding[0].Running, "the monitor's own view is unchanged")
}

// A secondary reads the state table only every ten seconds, and would report "Ready" until then.
func TestPauseAndFailoverBlockReachTheSecondary(t *testing.T) {
	t.Parallel()
	for _, b := range []readiness.Blocker{
		{Code: readiness.CodePaused, Text: "automatic operations are paused", Remedy: "lockstepctl resume"},
		{Code: readiness.CodeCooldown, Text: "there was a failover from s2 to s1 1s ago", Remedy: "lockstepctl ack"},
	} {
		leader := secondaryWith(nil, nil)
		leader.Readiness = readiness.Blocked(b)
		r, err := report.Unpack(report.Pack(OwnReport(&leader)))
		require.NoError(t, err)
		v := secondaryWith(&r, nil)
		require.Equal(t, leader.Readiness, v.at(0).WithReport().Readiness, "before the secondary has read the table")
		v.Readiness = leader.Readiness
		require.Equal(t, leader.Readiness, v.at(0).WithReport().Readiness, "afterwards, the blocker is listed once")
	}
}

func TestUninformedSecondaryDoesNotGuess(t *testing.T) {
	t.Parallel()
	v := secondaryWith(nil, report.ErrAbsent)
	v.Primary, v.Operations.Failed = nil, true
	outage := v.at(0).WithReport().Outage
	require.True(t, outage.Unconfirmed)
	require.Contains(t, outage.Text, "an older release")
	require.NotContains(t, outage.Text, "pending")
	require.Contains(t, outage.Remedy, "m1")
}

func TestReportedOutageDoesNotBeginInTheFuture(t *testing.T) {
	t.Parallel()
	v := secondaryWith(&report.Report{Primary: "s1", Outage: report.Outage{Problem: report.Problem{Code: "writes_locked"}}}, nil)
	DateOutage(&v, &View{}, 0, 0)
	outage := v.at(0).WithReport().Outage
	require.Zero(t, outage.Since)
	require.NotContains(t, outage.Text, "since")
}

func TestUnreadableReportLeavesReadinessUnknown(t *testing.T) {
	t.Parallel()
	v := secondaryWith(nil, errors.New("timeout"))
	shown := v.at(0).WithReport().Readiness
	require.Equal(t, readiness.Unknown, shown.State)
	require.Len(t, shown.Blockers, 1)
	require.Equal(t, codeReportUnreadable, shown.Blockers[0].Code)
	require.True(t, v.Readiness.Ready, "the engine uses the view without the report")
}

func TestVerdictAdmitsTheLossThatAFaultAllows(t *testing.T) {
	for code, want := range map[string]readiness.Loss{"proxysql_unsafe": readiness.LossUnreplicated, "disk_low": readiness.LossNone} {
		v := View{Primary: &Endpoint{Name: "s1"}, Readiness: readiness.Blocked(),
			facts: Facts{Received: Received{Report: &report.Report{Primary: "s1", Faults: []report.Problem{{Code: code}}}}}}
		v.Readiness.Loss, v.Readiness.PowerLoss = readiness.LossNone, readiness.LossNone
		verdict := v.WithReport().Readiness
		require.Equal(t, want, verdict.Loss, code)
		require.Equal(t, want, verdict.PowerLoss, code)
		require.True(t, verdict.Ready)
	}
}
