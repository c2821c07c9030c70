package planning

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

// formerPrimary is a former primary, s2, with a transaction that s1 lacks.
func formerPrimary(changes ...change) []topology.Server {
	return list(server(1), server(2, append([]change{readOnly, func(s *topology.Server) {
		s.BinlogState, s.CurrentPos = state("0-1-90,0-2-91"), position("0-2-91")
		s.Durability = topology.Durability{SyncBinlog: topology.Yes, FlushLog: topology.FlushAtPrepare}
	}}, changes...)...))
}

func planFlashback(c Cluster, p operation.Policy, r Request, changed func(*FlashbackFacts)) (Plan, error) {
	f := FlashbackFacts{Deposed: true, Inspected: &Findings{Transactions: 1}}
	if changed != nil {
		changed(&f)
	}
	return PlanFlashback(c, p, r, f)
}

func salvaging(p *operation.Policy) { p.SalvageDir = "/salvage" }

func flashbackRefusals() map[string]refused {
	unsynced := func(s *topology.Server) { s.Durability.SyncBinlog = topology.No }
	unlogged := func(s *topology.Server) { s.LogReplicaWrites = topology.No }
	out := map[string]refused{
		"no salvage_dir": {code: "no_salvage_dir", servers: formerPrimary(), policy: func(*operation.Policy) {}},
		"no table":       {code: "state_not_kept", servers: formerPrimary(), undo: func(f *FlashbackFacts) { f.Unkept = "no table" }},
		"replica":        {code: "is_replica", servers: list(server(1), replica(2, 1))},
		"has a replica":  {code: "has_replicas", servers: append(formerPrimary(), replica(3, 2))},
		"no failover":    {code: "not_deposed", servers: formerPrimary(), forced: true, plan: true, undo: func(f *FlashbackFacts) { f.Deposed = false }},
		"no file":        {code: CodeFlashbackLost, servers: formerPrimary(), undo: func(f *FlashbackFacts) { f.Lost = "no file" }},
		"half reset": {code: CodeFlashbackLost, servers: formerPrimary(), text: "GTIDs have changed",
			undo: func(f *FlashbackFacts) { f.Begun = FlashbackMark{Stage: StageUndoing, History: "other"} }},
		"no privileges": {code: "cannot_operate", servers: formerPrimary(), text: "BINLOG REPLAY", undo: func(f *FlashbackFacts) {
			f.Grants = map[string][][]*string{"s2": {{new("GRANT USAGE ON *.* TO `m`@`%`")}}}
		}},
		"DDL":         {servers: formerPrimary(), text: "DDL", undo: func(f *FlashbackFacts) { f.Inspected.Obstacle = "DDL" }},
		"interleaved": {servers: formerPrimary(), text: "followed by", undo: func(f *FlashbackFacts) { f.Inspected.Interleaved = true }},
		"reused":      {servers: formerPrimary(), text: "same GTIDs", undo: func(f *FlashbackFacts) { f.Reused = true }},
		"lost end":    {servers: formerPrimary(unsynced), text: "sync_binlog", undo: func(f *FlashbackFacts) { f.Inspected.Restarted = true }},
		"restarted":   {servers: formerPrimary(unsynced), text: "sync_binlog", undo: func(f *FlashbackFacts) { f.Restarted = true }},
		"filtered":    {servers: formerPrimary(func(s *topology.Server) { s.LogFilter = "x" }), text: "filtered"},
		"no relaying": {servers: formerPrimary(unlogged), text: "log_slave_updates"},
	}
	named := map[string]refused{}
	for name, x := range out {
		if x.kind, x.to = operation.Flashback, "s2"; x.code == "" {
			x.code = "not_reversible"
		}
		if x.policy == nil {
			x.policy = salvaging
		}
		named["flashback: "+name] = x
	}
	return named
}

func TestFlashbackKeepsAWaitingCommitThatThePrimaryHas(t *testing.T) {
	t.Parallel()
	primary, old := server(1, executed(oneUUID, oneUUID+":1-9,"+twoUUID+":1-4")), server(2, executed(twoUUID, twoUUID+":1-3"))
	old.Committing = server(2, executed(twoUUID, twoUUID+":4-5")).BinlogState.Set()
	require.Equal(t, twoUUID+":1-4", rewound(old, primary).BinlogState.Set().String())
}

func TestRejoinCountsWaitingCommits(t *testing.T) {
	t.Parallel()
	primary, old := server(1, executed(oneUUID, oneUUID+":1-9,"+twoUUID+":1-4")), server(2, executed(twoUUID, twoUUID+":1-3"))
	old.ReadOnly = topology.No
	rejoin := func(waiting string) error {
		old.Committing, old.DoneAt = server(2, executed(twoUUID, twoUUID+waiting)).BinlogState.Set(), 0
		_, err := PlanRejoin(cluster(primary, old), policy(), Request{Kind: operation.Rejoin, To: "s2"}, History{})
		return err
	}
	require.ErrorContains(t, rejoin(":4-5"), "s2 has transactions that s1 never had, "+twoUUID+":5")
	require.NoError(t, rejoin(":4"), "it does not lack that transaction, and needs no rebuild")
}

func TestFlashbackRewindsToTheCommonHistory(t *testing.T) {
	t.Parallel()
	s := rewound(server(2, func(s *topology.Server) { s.BinlogState = state("0-3-20,0-1-50,0-2-60,1-2-4") }),
		server(1, func(s *topology.Server) { s.BinlogState = state("0-3-20,0-2-55,0-1-70") }))
	require.True(t, s.BinlogState.Equal(state("0-3-20,0-1-50,0-2-55")), s.BinlogState)
	require.Equal(t, "0-2-55", s.CurrentPos.String())
}

// A flashback has deleted the binary logs of s2, and s4 is delayed.
func TestShortBinaryLogLosesATie(t *testing.T) {
	t.Parallel()
	for position4, want := range map[string]string{"0-1-50": "s3", "0-1-95": "s2"} {
		c := cluster(server(1, down), replica(2, 1, lost), replica(3, 1, lost),
			replica(4, 1, lost, applied(position4), link(func(r *topology.Replication) { r.Delay = 3600 })))
		c.Histories = map[string]History{"s2": {Oldest: position("0-1-90"), Known: true}}
		plan, err := PlanFailover(c, policy(), Request{Kind: operation.Failover})
		require.NoError(t, err)
		require.Equal(t, want, plan.To)
	}
}

func TestFlashbackNamesWhatOtherReadersMayKeep(t *testing.T) {
	t.Parallel()
	primary := server(1, func(s *topology.Server) { s.BinlogState = state("0-2-55,1-2-4,0-1-70") })
	old := server(2, func(s *topology.Server) { s.BinlogState = state("0-2-60,1-2-5") })
	require.Empty(t, exposure(old, rewound(old, primary), nil))
	text := exposure(old, rewound(old, primary), []string{"server_id 4"})
	require.Contains(t, text, "0-2-56 to 0-2-60, 1-2-5 from s2")
	require.Contains(t, text, "server_id 4")

	primary, old = server(1, executed(oneUUID, oneUUID+":1-9,"+twoUUID+":1-4")), server(2, executed(twoUUID, twoUUID+":1-6"))
	require.Contains(t, exposure(old, rewound(old, primary), []string{"server_id 4"}), twoUUID+":5-6 from s2")
}

func TestFlashbackWaitsForTheSearchForUnloggedRows(t *testing.T) {
	t.Parallel()
	c := cluster(formerPrimary()...)
	c.Servers[1] = rewound(c.Servers[1], c.Servers[0])
	x := &flashbackPlanner{p: policy(salvaging), t: c.Servers[1]}
	rejoin, ok := x.rejoin(nil).action.(replan)
	require.True(t, ok)
	for _, searching := range []bool{true, false} {
		c.Servers[1].Unexamined = searching
		steps, missing, err := rejoin.plan(c, 0, position(""))
		require.NoError(t, err)
		require.Equal(t, searching, missing != "")
		require.Equal(t, searching, len(steps) == 0)
	}
}

// The first attempt ends with a warning if the server is cut off just then, and the flashback goes on when it returns.
func TestFlashbackDisablesEventsAgainWhenItRejoins(t *testing.T) {
	t.Parallel()
	for _, leave := range []bool{false, true} {
		p := policy()
		salvaging(&p)
		p.LeaveEvents = leave
		plan, err := planFlashback(cluster(formerPrimary()...), p, Request{Kind: operation.Flashback, To: "s2"}, nil)
		require.NoError(t, err)
		rejoin := plan.Steps[slices.IndexFunc(plan.Steps, func(st Step) bool { return st.Name == "plan the rejoin" }):]
		require.Equal(t, !leave, slices.ContainsFunc(rejoin, func(st Step) bool { return st.Name == "disable events" }))
	}
}
