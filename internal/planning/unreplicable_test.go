package planning

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

const dumped = "44444444-4444-4444-4444-444444444444:1-27"

func closedLog(s *topology.Server) { s.BinlogClosed = true }

func withUnlogged(s *topology.Server) { s.Unlogged = []string{"the rows of noon"} }

// loaded is a MySQL server n that has the transactions of a dump, and has them in no binary log.
func loaded(n int, uuid string, changes ...change) topology.Server {
	s := server(n, executed(uuid, oneUUID+":1-9,"+dumped))
	if n > 1 {
		s = myReplica(n, uuid, oneUUID+":1-9", oneUUID+":1-9,"+dumped)
	}
	s.Purged, _ = gtid.ParseSet(dumped)
	return with(s, changes...)
}

func withoutDump(n int, uuid string, changes ...change) topology.Server {
	return myReplica(n, uuid, oneUUID+":1-9", oneUUID+":1-9", changes...)
}

func unreplicableRefusals() map[string]refused {
	const lacksRows, hasRows = "s2 may lack rows that the primary s1 has: the rows of noon", "s2 may have rows that the primary s1 lacks: the rows of noon"
	former := server(2, applied("0-1-100"), readOnly, looked, withUnlogged)
	unexamined := former
	unexamined.Unlogged, unexamined.Unexamined = nil, true
	return map[string]refused{
		"failover after a dump was loaded": {kind: operation.Failover, code: "purged",
			servers: list(loaded(1, oneUUID, down), withoutDump(2, twoUUID, lost)),
			text:    "s2 lacks " + dumped, forced: true, plan: true},
		"switchover after a dump was loaded": {kind: operation.Switchover, code: "purged",
			servers: list(loaded(1, oneUUID), withoutDump(2, twoUUID)),
			text:    "s2 lacks " + dumped},
		"failover to a closed binary log": {kind: operation.Failover, code: "no_candidate",
			servers: list(server(1, down), replica(2, 1, lost, closedLog)),
			text:    "s2 has turned its binary log off"},
		"failover from unlogged rows": {kind: operation.Failover, code: "no_candidate",
			servers: list(server(1, down, withUnlogged), replica(2, 1, lost)),
			text:    lacksRows},
		"failover by name from unlogged rows": {kind: operation.Failover, code: "unfit",
			servers: list(server(1, down, withUnlogged), replica(2, 1, lost)),
			to:      "s2", text: lacksRows, forced: true, plan: true},
		"rejoin before the search for unlogged rows": {kind: operation.Rejoin, code: "not_checked", to: "s2",
			servers: list(server(1), unexamined), text: "s2 is being searched", forced: true, plan: true},
		"rejoin with unlogged rows": {kind: operation.Rejoin, code: "unlogged_rows", servers: list(server(1), former), to: "s2",
			text: hasRows, forced: true, plan: true},
		"rebuild over unlogged rows": {kind: operation.Rebuild, code: "unlogged_rows", servers: list(server(1), former), to: "s2",
			policy: copied,
			text:   hasRows, forced: true, plan: true},
		"reset over unlogged rows": {kind: operation.ResetReplication, code: "unlogged_rows",
			servers: list(server(1), replica(2, 1, withUnlogged)),
			text:    hasRows, forced: true, plan: true},
		"flashback of unlogged rows": {kind: operation.Flashback, code: "unlogged_rows", servers: list(server(1), former), to: "s2",
			policy: func(p *operation.Policy) { p.SalvageDir = "/salvage" }, text: "s2 may have rows that are not in its binary log"},
	}
}

func TestOnlyACompleteReplicaIsPromotedOrCopied(t *testing.T) {
	t.Parallel()
	for name, servers := range map[string][]topology.Server{
		"unlogged rows": list(server(1, withUnlogged), replica(2, 1), replica(3, 1, withUnlogged), replica(4, 1, looked)),
		"a closed log":  list(server(1), replica(2, 1, closedLog), replica(3, 1), replica(4, 1, looked, mustNot)),
		"a dump":        list(loaded(1, oneUUID), withoutDump(2, twoUUID), loaded(3, threeUUID), withoutDump(4, "55555555-5555-5555-5555-555555555555", looked)),
	} {
		plan, err := PlanRebuild(cluster(servers...), policy(copied), Request{To: "s4"}, facts())
		require.NoError(t, err, name)
		require.Equal(t, "s3", plan.From, name)

		plan, err = PlanFailover(cluster(with(servers[0], down), with(servers[1], lost), with(servers[2], lost)), policy(), Request{})
		require.NoError(t, err, name)
		require.Equal(t, "s3", plan.To, name)
	}
}

func TestAFormerPrimaryWithoutUnloggedRowsIsNotAdopted(t *testing.T) {
	t.Parallel()
	c := cluster(server(1, down, withUnlogged), with(replica(2, 1), func(s *topology.Server) { s.ReadOnly, s.Replication = topology.No, nil }))
	c.Replaced = []string{"s2"}
	_, err := PlanFailover(c, policy(), Request{})
	require.ErrorContains(t, err, "s2 may lack rows")
	plan, err := PlanFailover(c, policy(), Request{Force: true})
	require.NoError(t, err)
	require.Equal(t, "s2", plan.To)
}

func TestWhatAReplicaNeverGets(t *testing.T) {
	t.Parallel()
	inRelayLog := myReplica(2, twoUUID, oneUUID+":1-9,"+dumped, oneUUID+":1-9")
	require.Empty(t, cluster(loaded(1, oneUUID), inRelayLog).neverGets(1))

	for want, s := range map[bool][]topology.Server{
		true:  {replica(2, 1, lost, applied("0-1-50"), received("0-1-60"))},
		false: {replica(2, 1, applied("0-1-50"), received("0-1-60")), replica(2, 1, lost, applied("0-1-50"), received("0-1-95"))},
	} {
		for _, s := range s {
			c := cluster(server(1), s)
			c.Histories = map[string]History{"s1": {Known: true, Oldest: position("0-1-90")}}
			require.Equal(t, want, c.neverGets(1) != "", "%+v", s.Replication)
		}
	}
}

func TestForecastNamesEachReplicaThatLacksADump(t *testing.T) {
	t.Parallel()
	c := cluster(loaded(1, oneUUID), withoutDump(2, twoUUID), loaded(3, threeUUID))
	f := ForecastFailover(Sight{Cluster: c, Policy: policy(), Timing: timing(t)})
	require.Contains(t, f.Obstacles, Obstacle{"s2", c.purgedFault(1)})
	require.Contains(t, c.purgedFault(1).Text, dumped)
	require.Zero(t, c.purgedFault(2))
}

func TestSwitchoverIsUndoneIfTheBinaryLogHasClosed(t *testing.T) {
	t.Parallel()
	f, run := switchover(t)
	f.server("s1").BinlogClosed = true
	f.drive(run, nil)
	require.NotEqual(t, operation.Done, run.Record.Outcome)
	require.Contains(t, run.Record.Detail, "s1 has turned its binary log off")
	require.Equal(t, topology.Yes, f.server("s2").ReadOnly)
}

// The history is read once a minute, and never again from a primary that has died.
func TestHistoryFromBeforeAResetDoesNotBlockAFailover(t *testing.T) {
	t.Parallel()
	oldest, err := gtid.ParsePosition("0-1-5000")
	require.NoError(t, err)
	c := cluster(server(1, down), replica(2, 1, lost))
	c.Histories = map[string]History{"s1": {Oldest: oldest, Known: true}}
	plan, err := PlanFailover(c, policy(), Request{})
	require.NoError(t, err)
	require.Equal(t, "s2", plan.To)
}
