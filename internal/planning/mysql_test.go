package planning

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/base/reconcile"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

const threeUUID = "33333333-3333-3333-3333-333333333333"

// myReplica is a MySQL replica of server 1 that has received and executed sets.
func myReplica(n int, uuid, received, done string, changes ...change) topology.Server {
	set, err := gtid.ParseSet(received)
	if err != nil {
		panic(err)
	}
	return replica(n, 1, append([]change{executed(uuid, done), link(func(r *topology.Replication) { r.Received = gtid.PositionOfSet(set) })}, changes...)...)
}

// semiSyncOn has a MySQL server be the primary side and never fall back.
func semiSyncOn(s *topology.Server) {
	strong(s)
	s.SemiSync.NewNames = true
}

func olderThan8023(s *topology.Server) { s.Version, _ = topology.ParseVersion("8.0.20") }

func TestMySQLPlans(t *testing.T) {
	t.Parallel()
	up := server(1, executed(oneUUID, oneUUID+":1-9"), semiSyncOn)
	dead := server(1, executed(oneUUID, oneUUID+":1-9"), semiSyncOn, down)
	plugin := func(s *topology.Server) { s.SemiSync = topology.SemiSync{Known: true, ReplicaOn: true, NewNames: true} }
	two := myReplica(2, twoUUID, oneUUID+":5-9", oneUUID+":1-9", plugin)
	three := myReplica(3, threeUUID, oneUUID+":5-9", oneUUID+":1-8", plugin)
	for name, x := range map[string]planCase{
		"mysql_switchover": {servers: list(up, two, three)},
		"mysql_failover":   {dead: true, servers: list(dead, with(two, lost), with(three, lost))},
		"mysql_feeds":      {dead: true, servers: list(dead, with(two, lost, external("feed")), with(three, lost, external("feed")))},
		"mysql_8_0_20": {servers: list(server(1, executed(oneUUID, oneUUID+":1-9"), down, olderThan8023), with(two, lost, olderThan8023, noPlugin), with(three, lost, olderThan8023, noPlugin)),
			policy: func(p *operation.Policy) { p.ReplicationTLS = true }},
		"mysql_rejoin": {servers: list(server(1, executed(oneUUID, oneUUID+":1-9,"+twoUUID+":1-3")),
			server(2, executed(twoUUID, oneUUID+":1-9,"+twoUUID+":1-3"), func(s *topology.Server) { s.DoneAt = 0 })),
			request: Request{Kind: operation.Rejoin, To: "s2"}},
		"mysql_reset": {servers: list(up, two), request: Request{Kind: operation.ResetReplication}},
	} {
		if name == "mysql_switchover" {
			x.request = Request{Kind: operation.Switchover}
		}
		t.Run(name, func(t *testing.T) { x.run(t, name) })
	}
}

func with(s topology.Server, changes ...change) topology.Server {
	s.Replication = slices.Clone(s.Replication)
	for _, f := range changes {
		f(&s)
	}
	return s
}

func noPlugin(s *topology.Server) { s.SemiSync = topology.SemiSync{} }

// TestMySQLSets compares servers by their GTID sets, received or executed.
func TestMySQLSets(t *testing.T) {
	t.Parallel()
	dead := server(1, executed(oneUUID, oneUUID+":1-9"), down)
	failover := func(servers ...topology.Server) (Plan, error) {
		return PlanFailover(cluster(servers...), policy(), Request{})
	}
	// s3 has received more, though it has executed less.
	plan, err := failover(dead, myReplica(2, twoUUID, oneUUID+":1-8", oneUUID+":1-8", lost), myReplica(3, threeUUID, oneUUID+":1-9", oneUUID+":1-4", lost))
	require.NoError(t, err)
	require.Equal(t, "s3", plan.To)
	require.Contains(t, plan.Reason, "it has yet to apply 5 transactions")

	// Numbers alone say nothing: each lacks what the other has.
	_, err = failover(dead, myReplica(2, twoUUID, "", oneUUID+":1-8", lost), myReplica(3, threeUUID, "", oneUUID+":1-7:9", lost))
	require.ErrorContains(t, err, "s2 and s3 each have transactions that the other lacks")

	// A replica that does not answer has more.
	_, err = failover(dead, myReplica(2, twoUUID, "", oneUUID+":1-8", lost), myReplica(3, threeUUID, "", oneUUID+":1-9", down))
	require.ErrorContains(t, err, "s3, which does not answer (connection refused), has received more from s1 than s2 has")

	// Its own transactions make a server unfit, and are named.
	_, err = failover(dead, myReplica(2, twoUUID, "", oneUUID+":1-9,"+twoUUID+":1-2", lost))
	require.ErrorContains(t, err, "it has errant transactions that the primary never had: "+twoUUID+":1-2")

	// What was written elsewhere, under another UUID, does not hide what is missing.
	_, err = failover(dead, myReplica(2, twoUUID, "", oneUUID+":1-8,"+threeUUID+":1-50", lost), myReplica(3, threeUUID, oneUUID+":9", oneUUID+":1-8", down))
	require.ErrorContains(t, err, "has received more")

	// A newer version is not put above an older one.
	plan, err = failover(dead, myReplica(2, twoUUID, "", oneUUID+":1-9", lost), myReplica(3, threeUUID, "", oneUUID+":1-9", lost, olderThan8023))
	require.NoError(t, err)
	require.Equal(t, "s3", plan.To)

	// gtid_mode is not ON.
	_, err = failover(dead, myReplica(2, twoUUID, "", oneUUID+":1-9", lost, func(s *topology.Server) { s.GTIDMode = "ON_PERMISSIVE" }))
	require.ErrorContains(t, err, "its gtid_mode is ON_PERMISSIVE")
}

// TestMySQLReplicaWithItsOwn: by auto-position a replica with transactions of its own
// would follow the new primary without a word.
func TestMySQLReplicaWithItsOwn(t *testing.T) {
	t.Parallel()
	dead := server(1, executed(oneUUID, oneUUID+":1-9"), down)
	two := myReplica(2, twoUUID, "", oneUUID+":1-9", lost)
	lane := func(primary, to, s topology.Server, kind operation.Kind) []Step {
		r, of := Request{Kind: kind, To: "s2", Force: true}, PlanFailover
		if kind == operation.Switchover {
			of = PlanSwitchover
		}
		plan, err := of(cluster(primary, to, s), policy(leaveEvents), r)
		require.NoError(t, err)
		require.Equal(t, "s2", plan.To)
		return plan.Then[len(plan.Then)-1]
	}
	st := lane(dead, two, myReplica(3, threeUUID, "", oneUUID+":1-9,"+threeUUID+":1", lost), operation.Failover)[0]
	require.Equal(t, "check for errant transactions", st.Name)
	require.Equal(t, "s3", st.Server)
	promoted := server(2, executed(twoUUID, oneUUID+":1-9"))
	look := func(set string) (bool, string) {
		s := myReplica(3, threeUUID, "", set)
		s.SentAt, s.DoneAt = start, start
		promoted.SentAt, promoted.DoneAt = start, start+1
		return conditionOf(t, st)(cluster(dead, promoted, s), start)
	}
	ok, why := look(oneUUID + ":1-9," + threeUUID + ":1")
	require.False(t, ok)
	require.Equal(t, "s3 has transactions that s2 never had, "+threeUUID+":1: it does not follow", why)
	ok, _ = look(oneUUID + ":1-9")
	require.True(t, ok)
	ok, _ = look(oneUUID + ":1-9," + twoUUID + ":1")
	require.True(t, ok, "the new primary has written that")

	// What only it has received of the old primary is as bad, where a person has chosen another server.
	require.Equal(t, "check for errant transactions", lane(dead, myReplica(2, twoUUID, "", oneUUID+":1-8", lost),
		myReplica(3, threeUUID, "", oneUUID+":1-9", lost), operation.Failover)[0].Name)
	require.NotEqual(t, "check for errant transactions",
		lane(dead, two, myReplica(3, threeUUID, "", oneUUID+":1-8", lost), operation.Failover)[0].Name)
	up := server(1, executed(oneUUID, oneUUID+":1-9"))
	require.Equal(t, "check for errant transactions", lane(up, myReplica(2, twoUUID, "", oneUUID+":1-9"),
		myReplica(3, threeUUID, "", oneUUID+":1-9,"+threeUUID+":1"), operation.Switchover)[0].Name)
	require.NotEqual(t, "check for errant transactions", lane(up, myReplica(2, twoUUID, "", oneUUID+":1-8"),
		myReplica(3, threeUUID, "", oneUUID+":1-9"), operation.Switchover)[0].Name, "it was looked at later")
}

// TestErrantTransactionsInARelayLog: a running applier will commit them, and a repointing discards those of a stopped one.
func TestErrantTransactionsInARelayLog(t *testing.T) {
	t.Parallel()
	primary := server(2, executed(twoUUID, oneUUID+":1-9"))
	errant := func(received string, changes ...change) string {
		s := myReplica(3, threeUUID, received, oneUUID+":1-8", changes...)
		return cluster(server(1, down), primary, s).errantSet(s, primary).String()
	}
	require.Empty(t, errant(oneUUID+":1-9"))
	require.Equal(t, oneUUID+":10-11", errant(oneUUID+":1-11"))
	require.Empty(t, errant(oneUUID+":1-11", link(func(r *topology.Replication) { r.IO, r.SQL = "No", "No" })))
}

// TestDelayedMySQLReplicaDiscardsWhatOnlyItReceived: if it were refused, it would apply that later and need a rebuild.
func TestDelayedMySQLReplicaDiscardsWhatOnlyItReceived(t *testing.T) {
	t.Parallel()
	primary := server(2, executed(twoUUID, oneUUID+":1-9"))
	s := myReplica(3, threeUUID, oneUUID+":1-10", oneUUID+":1-5", lost, link(func(r *topology.Replication) { r.Delay = 3600 }))
	primary.SentAt = s.DoneAt
	c := cluster(server(1, executed(oneUUID, oneUUID+":1-9"), down), primary, s)
	c.Primary = 1

	steps, err := builder{planner: newPlanner(c, policy())}.followAgain(repointing{server: 2, source: primary}, &s.Replication[0], reconcile.Duty{})
	require.NoError(t, err)
	require.Equal(t, "check for errant transactions", steps[0].Name)
	ok, why := conditionOf(t, steps[0])(c, start)
	require.True(t, ok, why)
	text, _ := steps[1].action.describe()
	require.Regexp(t, `STOP (REPLICA|SLAVE)( FOR CHANNEL '')?;`, text, "with a running applier the relay log would stay")

	_, err = PlanRejoin(c, policy(), Request{Kind: operation.Rejoin, To: "s3", Automatic: true}, History{})
	require.NoError(t, err)
}

// TestMySQLThrownAway refuses a server that is known to have had more.
func TestMySQLThrownAway(t *testing.T) {
	t.Parallel()
	c := cluster(server(1, executed(oneUUID, oneUUID+":1-9"), down), myReplica(2, twoUUID, "", oneUUID+":1-7", lost))
	had, err := gtid.ParseSet(oneUUID + ":1-8")
	require.NoError(t, err)
	c.Had = map[string]gtid.Position{"s2": gtid.PositionOfSet(had)}
	_, err = PlanFailover(c, policy(), Request{})
	require.ErrorContains(t, err, "s2 had received "+oneUUID+":8 from s1 and has discarded it")
}

// TestRejoinComparesAgain has somebody write on a MySQL server after it was looked at
// and before it is read-only: by auto-position it would replicate with that.
func TestRejoinComparesAgain(t *testing.T) {
	t.Parallel()
	primary := server(1, executed(oneUUID, oneUUID+":1-9"))
	at := func(set string, sent, primaryDone time.Duration) Cluster {
		s := server(2, executed(twoUUID, set))
		s.SentAt, s.DoneAt = sent, sent+time.Millisecond
		p := primary
		p.SentAt, p.DoneAt = sent, primaryDone
		return cluster(p, s)
	}
	c := at(oneUUID+":1-9", start-second, start)
	c.Servers[1].DoneAt = 0
	plan, err := PlanRejoin(c, policy(), Request{Kind: operation.Rejoin, To: "s2"}, History{})
	require.NoError(t, err)
	require.Equal(t, "set read-only", plan.Steps[0].Name)
	st := plan.Steps[1]
	require.Equal(t, "recheck for errant transactions", st.Name)
	for _, x := range []struct {
		c   Cluster
		ok  bool
		why string
	}{
		{at(oneUUID+":1-9", start-1, start+second), false, "s2 has not answered since"},
		{at(oneUUID+":1-9", start+second, start+second), true, ""},
		{at(oneUUID+":1-10", start+second, start+second), true, ""},
		{at(oneUUID+":1-9,"+twoUUID+":1", start+second, start+second), false, "s2 has transactions that s1 never had"},
		{at(oneUUID+":1-9,"+twoUUID+":1", start+second, start+2*second), false, "s2 has transactions that s1 never had, " + twoUUID + ":1: they were written after it was checked"},
		{at(oneUUID+":1-8", start+second, start+2*second), true, ""},
		{at(oneUUID+":1-10", start+second, start+2*second), true, ""},
	} {
		ok, why := conditionOf(t, st)(x.c, start)
		require.Equal(t, x.ok, ok)
		require.Contains(t, why, x.why)
	}
	sealed := at(oneUUID+":1-9", start-second, start)
	sealed.Servers[1].DoneAt = 0
	sealed.Servers[1].ReadOnly, sealed.Servers[1].SuperReadOnly = topology.Yes, topology.Yes
	plan, err = PlanRejoin(sealed, policy(), Request{Kind: operation.Rejoin, To: "s2"}, History{})
	require.NoError(t, err)
	require.NotEqual(t, "recheck for errant transactions", plan.Steps[0].Name)
}
