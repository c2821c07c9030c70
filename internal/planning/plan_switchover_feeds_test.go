package planning

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// stoppedFeed adds an external channel that has received more than it has applied.
func stoppedFeed(name string, changes ...func(*topology.Replication)) change {
	return func(s *topology.Server) {
		external(name)(s)
		r := &s.Replication[len(s.Replication)-1]
		r.IO, r.SQL, r.ReadFile, r.ReadPos, r.Applied = "No", "No", "out.000003", 900, topology.LogPosition{File: "out.000002", Offset: 400}
		for _, change := range changes {
			change(r)
		}
	}
}

func TestRunningFeedRefusesOnlyASwitchover(t *testing.T) {
	t.Parallel()
	for _, state := range [][2]string{{"Yes", "Yes"}, {"Connecting", "Yes"}, {"No", "Yes"}, {"Yes", "No"}, {"Connecting", "No"}} {
		feed := stoppedFeed("it's", func(r *topology.Replication) { r.IO, r.SQL = state[0], state[1] })
		for _, r := range []Request{{}, {Force: true}, {Force: true, From: "s1"}, {Automatic: true}} {
			_, err := PlanSwitchover(cluster(server(1, feed), replica(2, 1)), policy(), r)
			var refused *operation.RefusedError
			require.ErrorAs(t, err, &refused, "%v %+v", state, r)
			require.Len(t, refused.Refusals, 1)
			require.Equal(t, "external_source", refused.Refusals[0].Code)
			require.False(t, refused.Refusals[0].Force)
			require.Contains(t, refused.Refusals[0].Remedy, "run STOP SLAVE 'it''s' on s1")
		}
		_, err := PlanFailover(cluster(server(1, feed, down), replica(2, 1, lost)), policy(), Request{Kind: operation.Failover})
		require.NoError(t, err)
	}
}

func TestUnloggedPositionOfAFeedRefusesASwitchover(t *testing.T) {
	t.Parallel()
	for applied, want := range map[string]string{"7-900-8": "gtid_domain_id=7;", "7-900-5,8-900-2": "gtid_domain_id=8;"} {
		positions := func(s *topology.Server) { s.SlavePos, s.BinlogPos = position(applied), position("0-1-100,7-900-5") }
		_, err := PlanSwitchover(cluster(server(1, stoppedFeed("feed"), positions), replica(2, 1)), policy(), Request{Force: true})
		var refused *operation.RefusedError
		require.ErrorAs(t, err, &refused, applied)
		require.Contains(t, refused.Refusals[0].Remedy, want)

		_, err = PlanSwitchover(cluster(server(1, positions), replica(2, 1)), policy(), Request{Force: true})
		require.NoError(t, err, "it has no external channel")
	}
}

func TestSwitchoverPrintsTheAppliedPositionOfAFeed(t *testing.T) {
	t.Parallel()
	const outside = "99999999-9999-9999-9999-999999999999"
	byGTID := func(received gtid.Position) func(*topology.Replication) {
		return func(r *topology.Replication) { r.UsesGTID, r.Received = true, received }
	}
	all, err := gtid.ParseSet(outside + ":1-20")
	require.NoError(t, err)
	maria := func(changes ...change) Cluster {
		return cluster(with(server(1, strong), changes...), replica(2, 1, acknowledges))
	}
	mysql := func(feed change) Cluster {
		set := oneUUID + ":1-9," + outside + ":1-5:7"
		return cluster(server(1, executed(oneUUID, set), strong, feed), myReplica(2, twoUUID, "", set, acknowledges))
	}
	for want, c := range map[string]Cluster{
		"it continues with MASTER_LOG_FILE='out.000002', MASTER_LOG_POS=400, MASTER_USE_GTID=no": maria(stoppedFeed("feed")),
		"it has applied 7-900-5,8-900-2, and continues with MASTER_USE_GTID=slave_pos": maria(
			stoppedFeed("feed", byGTID(position("0-2-50,7-900-9,8-900-2"))),
			func(s *topology.Server) {
				s.SlavePos, s.BinlogPos = position("0-2-50,7-900-5,8-900-2"), position("0-1-100,7-900-5,8-900-2")
			}),
		"it shows no applied position": maria(stoppedFeed("feed", func(r *topology.Replication) { r.Applied.File = "" })),
		"no other server has its rows": maria(stoppedFeed("feed"), func(s *topology.Server) { s.LogReplicaWrites = topology.No }),

		"it continues with SOURCE_LOG_FILE='out.000002', SOURCE_LOG_POS=400": mysql(stoppedFeed("feed")),
		"may have applied later transactions": mysql(
			stoppedFeed("feed", func(r *topology.Replication) { r.SQLErrno = 1062 })),
		"it has applied " + outside + ":1-5:7, and continues with SOURCE_AUTO_POSITION=1": mysql(
			stoppedFeed("feed", byGTID(gtid.PositionOfSet(all)))),
		"after gtid_executed with SOURCE_AUTO_POSITION=1": mysql(stoppedFeed("feed", byGTID(gtid.Position{}))),
	} {
		plan, err := PlanSwitchover(c, policy(), Request{To: "s2", Force: true})
		require.NoError(t, err, want)
		require.Contains(t, plan.warning, want)
		require.Contains(t, plan.Overrides[0], want, "the stored intent has the overrides")
		require.NotContains(t, plan.String(), "restart external channels")

		// Another monitor derives the steps from the intent.
		lanes, err := builder{planner: newPlanner(c.withPrimary("s2"), policy())}.lanes(plan.intent, plan.intent.Duties)
		require.NoError(t, err)
		for _, st := range slices.Concat(plan.Steps, slices.Concat(lanes...)) {
			require.NotContains(t, st.Statement, "'feed'")
		}
	}
}

func TestFeedThatStartsBeforeThePromotionUndoesTheSwitchover(t *testing.T) {
	t.Parallel()
	for name, interfere := range map[string]change{
		"started":             func(s *topology.Server) { s.Replication[0].SQL = "Yes" },
		"started and stopped": func(s *topology.Server) { s.Replication[0].Applied.Offset++ },
		"added":               external("other"),
	} {
		for _, step := range []string{"catch up", "promote"} {
			t.Run(name+" before "+step, func(t *testing.T) {
				f := newFake(t, server(1, stoppedFeed("feed")), replica(2, 1))
				run := f.start(policy(leaveEvents), Request{Kind: operation.Switchover, To: "s2", Force: true})
				seen := false
				interferes := func(Cluster, time.Duration) (bool, string) {
					if seen = !seen; seen {
						interfere(&f.servers[0])
					}
					return !seen, "the next probe shows it"
				}
				next := slices.IndexFunc(run.main.steps, func(st Step) bool { return st.Name == step })
				run.main.steps = slices.Insert(run.main.steps, next, waitStep("interfere", "s1", "", statementLimit, "", interferes))
				run.Plan.Steps = run.main.steps
				f.drive(run, nil)
				require.Equal(t, operation.Undone, run.Record.Outcome, run.Record.Detail)
				require.Contains(t, run.Record.Detail, "an external channel of s1 was started or changed")
				require.NotContains(t, run.Record.Detail, "took longer")
				require.Empty(t, run.Record.Warnings, "the position is out of date")
				require.Equal(t, topology.No, f.servers[0].ReadOnly)
				require.Equal(t, topology.Yes, f.servers[1].ReadOnly)
			})
		}
	}
}
