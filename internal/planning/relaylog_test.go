package planning

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// backlogged is a replica that has applied 0-1-100 and has received 0-1-110 from a source that is gone.
func backlogged(n, source int, changes ...change) topology.Server {
	return replica(n, source, append([]change{lost, received("0-1-110")}, changes...)...)
}

// keepRefusals are the refusals that keep received transactions, tables and suspect data from being lost or spread.
func keepRefusals() map[string]refused {
	suspect := func(s *topology.Server) { s.Suspect = true }
	mysqlBacklog := func(s *topology.Server) {
		set, _ := gtid.ParseSet(oneUUID + ":1-12") // it is valid
		s.Replication[0].Received = gtid.PositionOfSet(set)
	}
	lastServer := func(s topology.Server, text string) refused {
		return refused{kind: operation.ResetReplication, code: "relay_log", servers: list(s), primary: -1, to: "s2", text: text,
			forced: true, plan: true}
	}
	const unapplied = "s2 has received transactions that it does not apply"
	return map[string]refused{
		"reset to one whose SQL thread is stopped": lastServer(backlogged(2, 1, threads("No", "No")), unapplied),
		"reset to a delayed replica":               lastServer(backlogged(2, 1, link(func(l *topology.Replication) { l.Delay = 60 })), unapplied),
		"reset to a stopped MySQL replica":         lastServer(replica(2, 1, threads("No", "No"), executed(twoUUID, oneUUID+":1-9"), mysqlBacklog), unapplied),
		"reset to a stopped replica without GTIDs": lastServer(replica(2, 1, threads("No", "No"),
			link(func(l *topology.Replication) { l.UsesGTID, l.ReadAhead = false, true })), unapplied),
		"reset though another has received more": {kind: operation.ResetReplication, code: "relay_log",
			servers: list(replica(2, 1, lost), backlogged(3, 1)),
			primary: -1, to: "s2", text: "s3 has received 0-1-110, which s2 lacks", forced: true, plan: true},
		"reset though another has received less": {kind: operation.ResetReplication, code: "data_differ",
			servers: list(backlogged(2, 1), replica(3, 1, lost)),
			primary: -1, to: "s2", text: "s3 would lack 0-1-110", forced: true, plan: true},
		"reset to a suspect": {kind: operation.ResetReplication, code: "unfit", servers: list(server(1), replica(2, 1, suspect)), to: "s2",
			text: "the data of s2 may differ", forced: true, plan: true},
		"rejoin of one with more in its relay log": {kind: operation.Rejoin, code: "relay_log",
			servers: list(server(1), backlogged(2, 9, looked)), to: "s2",
			history: History{Known: true}, text: "s2 has received 0-1-110", forced: true, plan: true},
		"rebuild of one with more in its relay log": {kind: operation.Rebuild, code: "relay_log",
			servers: list(server(1), replica(2, 1), backlogged(3, 9, looked)),
			to:      "s3", text: "s3 has received 0-1-110", forced: true, plan: true},
		"rebuild from a suspect": {kind: operation.Rebuild, code: "no_donor",
			servers: list(server(1), replica(2, 1, suspect), replica(3, 1, looked)),
			to:      "s3", from: "s2", text: "the data of s2 may differ"},
		"failover through a suspect": {kind: operation.Failover, code: "replica_ahead",
			servers: list(server(1, down), backlogged(2, 1, suspect), replica(3, 1, lost)),
			text:    "the data of s2 may differ", forced: true, plan: true},
		"clone of a MyISAM table": {kind: operation.Rebuild, code: "not_innodb", to: "s2", policy: cloned,
			text:    "would be empty on s2: app.search (MyISAM)",
			servers: list(server(1, executed(oneUUID, oneUUID+":1-9")), server(2, executed(twoUUID, oneUUID+":1-9"), readOnly, looked)),
			facts:   func(f *RebuildFacts) { f.Unclonable = map[string][]string{"s1": {"app.search (MyISAM)"}} }},
	}
}

func TestWritableSuspectIsNotAdopted(t *testing.T) {
	t.Parallel()
	c := cluster(server(1, down), server(2, func(s *topology.Server) { s.Suspect = true }), replica(3, 1, lost))
	for _, intended := range []string{"", "s2"} {
		c.Successor = intended
		plan, err := PlanFailover(c, policy(), Request{})
		require.NoError(t, err)
		require.Equal(t, "s3", plan.To)
	}
}

// The primary is down, so the reset needs force.
func TestResetAppliesTheRelayLogFirst(t *testing.T) {
	t.Parallel()
	for _, applies := range []bool{true, false} {
		f := newFake(t, server(1, down), backlogged(2, 1))
		f.frozen = true
		run := f.start(policy(leaveEvents), Request{Kind: operation.ResetReplication, To: "s2", Force: true})
		deleted := func() bool {
			return slices.ContainsFunc(f.sent(0), func(sql string) bool { return strings.Contains(sql, "RESET") })
		}
		f.drive(run, func() bool { return applies && f.at > start+5*second })
		require.False(t, deleted())
		if !applies {
			require.Equal(t, operation.Undone, run.Record.Outcome)
			require.NotEqual(t, "No", f.server("s2").Replication[0].IO)
			continue
		}
		require.Equal(t, "No", f.server("s2").Replication[0].IO, "what it acknowledged from now on would be deleted")
		f.frozen = false
		f.drive(run, nil)
		require.Equal(t, operation.Done, run.Record.Outcome)
		require.True(t, deleted())
	}
}
