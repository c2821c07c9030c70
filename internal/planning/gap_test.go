package planning

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

func logsOnlyItsOwn(s *topology.Server) { s.LogReplicaWrites = topology.No }

func gapRefusals(probedFirst change) map[string]refused {
	former := func(s *topology.Server) { s.BinlogState, s.CurrentPos = state("0-1-90"), position("0-1-90") }
	return map[string]refused{
		"rejoin that would leave a gap": {kind: operation.Rejoin, code: "no_binlog", to: "s2", text: "would leave a gap", forced: true,
			plan:    true,
			servers: list(server(1), server(2, readOnly, probedFirst, former, logsOnlyItsOwn))},
		"rejoin to unread logs": {kind: operation.Rejoin, code: "binlogs_unread", to: "s2", text: "have not all been read", forced: true,
			plan:    true,
			servers: list(server(1), server(2, readOnly, probedFirst, former)), history: History{Known: true, Unread: true, Start: position("0-1-91")}},
		"rejoin to unknown logs": {kind: operation.Rejoin, code: "binlogs_unread", to: "s2", text: "have not all been read", forced: true,
			plan:    true,
			servers: list(server(1), server(2, readOnly, probedFirst, former)), history: History{Start: position("0-1-91")}},
		"rejoin from before a gap": {kind: operation.Rejoin, code: "gtid", to: "s2", text: "up to sequence number 91",
			servers: list(server(1), server(2, readOnly, probedFirst, former)), history: History{Known: true, Oldest: position("0-0-91")}},
		"switchover that needs a gap": {kind: operation.Switchover, code: "no_binlog", text: "only it could acknowledge", forced: true,
			plan:    true,
			servers: list(server(1, strong, logsOnlyItsOwn), replica(2, 1, acknowledges))},
	}
}

func TestWhoFollowsWithoutLogging(t *testing.T) {
	t.Parallel()
	repointed := func(force bool, servers ...topology.Server) (names []string) {
		plan, err := PlanSwitchover(cluster(servers...), policy(), Request{Kind: operation.Switchover, To: "s2", Force: force})
		require.NoError(t, err)
		for _, step := range slices.Concat(plan.Then...) {
			if step.Name == "replicate from s2" {
				names = append(names, step.Server)
			}
		}
		return names
	}
	s1, s2 := server(1, strong, logsOnlyItsOwn), replica(2, 1, acknowledges)
	require.Equal(t, []string{"s3"}, repointed(false, s1, s2, replica(3, 1, acknowledges, logsOnlyItsOwn)))
	require.Equal(t, []string{"s3"}, repointed(true, s1, s2, replica(3, 1, acknowledges)))
	require.Equal(t, []string{"s1"}, repointed(true, s1, s2))

	hasGap := server(2, logsOnlyItsOwn, func(s *topology.Server) { s.BinlogState, s.CurrentPos = state("0-2-50"), position("0-1-90") })
	require.Zero(t, opensGap(hasGap))
}

func TestUnreadLogsStopOnlyReplicasBehindTheStart(t *testing.T) {
	t.Parallel()
	for name, x := range map[string]struct {
		history History
		safe    bool
	}{
		"searched":                 {History{Known: true, Start: position("0-1-96")}, true},
		"unknown, at the start":    {History{Start: position("0-1-95")}, true},
		"unread, past the start":   {History{Known: true, Unread: true, Start: position("0-1-20")}, true},
		"a former source's domain": {History{Start: position("0-1-95,7-9-3")}, true},
		"unknown, behind":          {History{Start: position("0-1-96")}, false},
		"unread, behind":           {History{Known: true, Unread: true, Start: position("0-1-96")}, false},
	} {
		c := cluster(server(1, down), replica(2, 1, lost), replica(3, 1, lost, received("0-1-95"), applied("0-1-95")))
		c.Histories = map[string]History{"s2": x.history}
		plan, err := PlanFailover(c, policy(), Request{Kind: operation.Failover})
		require.NoError(t, err, name)
		repointed := slices.ContainsFunc(slices.Concat(plan.Then...), func(s Step) bool { return s.Name == "replicate from s2" })
		require.Equal(t, x.safe, repointed, name)
		require.Equal(t, x.safe, selector{planner: newPlanner(c, policy())}.cannotCatchUp(2, 1).Code == "", name)

		c = cluster(server(1), server(2, readOnly, applied("0-1-95"), probedEarlier))
		_, err = PlanRejoin(c, policy(), Request{Kind: operation.Rejoin, To: "s2"}, x.history)
		require.Equal(t, x.safe, err == nil, "%s: %v", name, err)
	}
}

func probedEarlier(s *topology.Server) { s.SentAt, s.DoneAt = s.SentAt-second, s.DoneAt-second }

func TestOnlyAcknowledgerRejoinsWithoutLogging(t *testing.T) {
	t.Parallel()
	rejoin := func(servers ...topology.Server) error {
		_, err := PlanRejoin(cluster(servers...), policy(), Request{Kind: operation.Rejoin, To: "s2", Automatic: true},
			History{Known: true})
		return err
	}
	former := server(2, readOnly, probedEarlier, logsOnlyItsOwn, acknowledges, applied("0-1-100"))
	require.NoError(t, rejoin(server(1, strong), former))
	require.ErrorContains(t, rejoin(server(1, strong), former, replica(3, 1, acknowledges)), "would leave a gap")
}
