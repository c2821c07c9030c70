package planning

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/base/processlist"
	"github.com/lockstep-ha/lockstep/internal/base/reconcile"
	"github.com/lockstep-ha/lockstep/internal/util/sqlcode"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

// withoutGTIDs are three MySQL servers with equal GTID sets, whose replicas have applied binlog.999999 up to 500. s1 is down.
func withoutGTIDs(mode string) []topology.Server {
	servers := []topology.Server{server(1, down), replica(2, 1), replica(3, 1)}
	for i := range servers {
		s := &servers[i]
		executed(strings.ReplaceAll(oneUUID, "1", s.Name[1:]), oneUUID+":1-9")(s)
		if s.GTIDMode = mode; i > 0 {
			l := &s.Replication[0]
			l.IO, l.UsesGTID, l.ReadFile, l.ReadPos = "Connecting", false, "binlog.999999", 500
			l.Applied = topology.LogPosition{File: l.ReadFile, Offset: l.ReadPos}
		}
	}
	return servers
}

func TestForcedFailoverComparesCoordinates(t *testing.T) {
	t.Parallel()
	const less, unknown = "s2 has received less than s3", "cannot tell whether s3 has transactions that s2 lacks: "
	for name, x := range map[string]struct {
		s3   change
		want string
	}{
		"level":         {func(*topology.Server) {}, ""},
		"behind":        {link(func(l *topology.Replication) { l.ReadPos = 499 }), ""},
		"ahead":         {link(func(l *topology.Replication) { l.ReadPos = 501 }), less},
		"another digit": {link(func(l *topology.Replication) { l.ReadFile, l.ReadPos = "binlog.1000000", 4 }), less},
		"another log":   {link(func(l *topology.Replication) { l.ReadFile = "bin.000001" }), unknown + "they have read different"},
		"another id":    {link(func(l *topology.Replication) { l.SourceServerID = 9 }), unknown},
		"restarted":     {link(func(l *topology.Replication) { l.SourceServerID = 0 }), unknown + "s3 has not reached its source"},
		"reset":         {link(func(l *topology.Replication) { l.ReadFile = "" }), unknown + "the coordinates of s3 have been reset"},
		"refused": {link(func(l *topology.Replication) { l.IOErrno = sqlcode.ServerSourceFatalErrorReadingBinlog }),
			unknown + "the source has refused"},
		"down":       {down, unknown + "s3 does not answer"},
		"no replica": {alone, unknown + "s3 is not a direct replica"},
	} {
		for _, mode := range []string{"OFF", "OFF_PERMISSIVE", "ON_PERMISSIVE"} {
			servers := withoutGTIDs(mode)
			x.s3(&servers[2])
			_, err := PlanFailover(cluster(servers...), policy(), Request{To: "s2"})
			require.ErrorContains(t, err, x.want, name)
			plan, err := PlanFailover(cluster(servers...), policy(), Request{To: "s2", Force: true})
			require.NoError(t, err, name)
			require.Contains(t, strings.Join(plan.Overrides[1:], "\n"), x.want, name)
			require.Equal(t, x.want != "", plan.Lossy, name)
		}
	}
}

func TestGTIDModeHidesNoOtherDefect(t *testing.T) {
	t.Parallel()
	servers := withoutGTIDs("OFF")
	servers[1].Replication[0].Filtered = true
	plan, err := PlanFailover(cluster(servers...), policy(), Request{To: "s2", Force: true})
	require.NoError(t, err)
	require.Contains(t, strings.Join(plan.Overrides, "\n"), "replication filters are set")
}

func TestAutomaticFailoverNeedsGTIDs(t *testing.T) {
	t.Parallel()
	servers := withoutGTIDs("ON_PERMISSIVE")
	servers[2].Replication[0].ReadPos++
	_, err := PlanFailover(cluster(servers...), policy(), Request{Automatic: true})
	require.ErrorContains(t, err, "no server can replace s1")
	require.ErrorContains(t, err, ": lockstepctl failover s3 --force")
	require.NotContains(t, err.Error(), "prepare")
}

func TestOtherMovesNeedGTIDs(t *testing.T) {
	t.Parallel()
	servers := withoutGTIDs("OFF")
	servers[0].Evidence, servers[1].Replication[0].IO, servers[2].Replication[0].IO = topology.Answered, "Yes", "Yes"
	_, err := PlanSwitchover(cluster(servers...), policy(), Request{To: "s2", Force: true})
	require.ErrorContains(t, err, "s1 has gtid_mode OFF, and a switchover requires GTIDs")
	_, err = PlanRelocate(cluster(servers...), policy(), Request{To: "s3", From: "s2", Force: true})
	require.ErrorContains(t, err, "lockstepctl relocate s3 --below s2 --config FILE")
	servers[0].GTIDMode = "ON"
	_, err = PlanSwitchover(cluster(servers...), policy(), Request{To: "s2", Force: true})
	require.ErrorContains(t, err, "s2 has gtid_mode OFF, and a switchover requires GTIDs")
}

func TestReplicasWithoutGTIDsAreLeftForRelocate(t *testing.T) {
	t.Parallel()
	plan, err := PlanFailover(cluster(withoutGTIDs("OFF")...), policy(), Request{To: "s2", Force: true})
	require.NoError(t, err)
	require.Contains(t, plan.intent.Duties, reconcile.Duty{Server: "s3", Task: reconcile.Hold})
	require.NotContains(t, plan.String(), "CHANGE")

	servers := withoutGTIDs("OFF")
	servers[1].Replication, servers[1].ReadOnly = nil, topology.No
	r := Start("op-1", plan, policy(), Request{}, newFake(t))
	require.Empty(t, r.closingWords(cluster(servers...)))
	require.Regexp(t, ": lockstepctl relocate s3 --below s2 --config FILE$", strings.Join(r.Record.Warnings, ""))
	strong(&servers[1])
	require.Regexp(t, "commits wait until .*: lockstepctl relocate s3 --below s2 --config FILE$", r.closingWords(cluster(servers...)))
}

func TestBacklogIsNoPartialTransaction(t *testing.T) {
	t.Parallel()
	servers := withoutGTIDs("OFF")
	l := &servers[1].Replication[0]
	l.IO, l.ReadPos, l.ReadAhead = "No", 900, true
	require.False(t, servers[1].HasPart())
	f := newFake(t, servers...)
	f.frozen = true
	r := f.start(policy(), Request{To: "s2", Force: true})
	r.main.next = slices.IndexFunc(r.main.steps, func(st Step) bool { return st.Name == "apply relay log" })
	idle := func(answer string, times int) {
		tables := text([]string{"idle"}, []string{answer})
		f.rule(rule{sql: processlist.ApplierIdle(servers[1].Version), times: times, answer: Answer{Known: true, Tables: tables}})
	}
	for range 10 { // each time, the applier goes on before it has been idle for long enough
		idle("1", processlist.IdleAnswers-1)
		idle("0", 1)
	}
	idle("1", 0)
	var rolledBackAt time.Duration
	f.rule(rule{sql: "KILL CONNECTION", answer: Answer{Known: true}, before: func() { rolledBackAt, l.SQL = f.at, "No" }})
	f.rule(rule{sql: "PROCESSLIST", answer: Answer{Known: true}})
	began := f.at
	f.drive(r, func() bool { return rolledBackAt != 0 })
	require.Greater(t, rolledBackAt-began, 10*processlist.IdleAnswers*processlist.IdlePause)
}

func TestOneServerWithoutGTIDsChangesNothingForTheOthers(t *testing.T) {
	t.Parallel()
	withGTIDs := func() []topology.Server {
		servers := withoutGTIDs("ON")
		servers[1].Replication[0].UsesGTID, servers[2].Replication[0].UsesGTID = true, true
		return servers
	}
	voter := server(4)
	executed(strings.ReplaceAll(oneUUID, "1", "4"), "")(&voter)
	voter.GTIDMode, voter.ReadOnly, voter.Maintenance = "OFF", topology.Yes, true
	servers := append(withGTIDs(), voter)
	servers[0].EverSeen, servers[0].GTIDMode = false, ""
	_, err := PlanFailover(cluster(servers...), policy(), Request{Automatic: true})
	require.NoError(t, err, "an empty voter")

	servers = withGTIDs()
	servers[0].GTIDMode, servers[2].Replication[0].SourceServerID = "ON_PERMISSIVE", 0
	_, err = PlanFailover(cluster(servers...), policy(), Request{Automatic: true})
	require.NoError(t, err, "the replicas accept only transactions with GTIDs")

	servers = withGTIDs()
	servers[2].GTIDMode, servers[2].Replication[0].UsesGTID = "ON_PERMISSIVE", false
	c := cluster(servers...)
	duties := builder{planner: planner{c: c, p: policy()}}.replicaDuties(operation.Switchover, servers[1], true)
	require.Len(t, duties, 1)
	require.Equal(t, reconcile.Follow, duties[0].Task, "its source has GTIDs")
}

func TestReplicaFromBeforeTheConversionDoesNotRejoin(t *testing.T) {
	t.Parallel()
	servers := withoutGTIDs("ON")
	alone(&servers[1])
	servers[1].ReadOnly = topology.No
	executed(strings.ReplaceAll(oneUUID, "1", "3"), "")(&servers[2])
	c := cluster(servers...)
	c.Primary = 1
	_, err := PlanRejoin(c, policy(), Request{To: "s3"}, History{})
	require.ErrorContains(t, err, "s3 has no transactions at all")
}
