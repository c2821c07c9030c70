package planning

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

var s3BelowS2 = Request{Kind: operation.Relocate, To: "s3", From: "s2"}

func relocateRefusals() map[string]refused {
	out := map[string]refused{}
	s1, s2, s3 := server(1), replica(2, 1), replica(3, 1)
	unlogged := func(s *topology.Server) { s.LogReplicaWrites = topology.No }
	for name, c := range map[string]Cluster{
		"no_such_server":         cluster(s1, s2),
		"no_primary":             cluster(server(1, readOnly), s2, s3),
		"cycle":                  cluster(s1, replica(2, 4), s3, replica(4, 3)),
		"target_down":            cluster(s1, s2, replica(3, 1, gone)),
		"not_a_replica":          cluster(s1, s2, replica(3, 1, alone)),
		"already_below":          cluster(s1, s2, replica(3, 2)),
		"not_applying":           cluster(s1, s2, replica(3, 1, threads("Yes", "No"))),
		"delayed":                cluster(s1, s2, replica(3, 1, link(func(r *topology.Replication) { r.Delay = 60 }))),
		"errant":                 cluster(s1, s2, replica(3, 1, logged("0-1-100,0-3-101"))),
		"source_not_replicating": cluster(s1, replica(2, 1, threads("No", "Yes")), s3),
		"unfit_relay above it":   cluster(s1, replica(2, 4), s3, replica(4, 1, unlogged)),
		"unfit_relay":            cluster(s1, replica(2, 1, link(func(r *topology.Replication) { r.Filtered = true })), s3),
		"newer_version":          cluster(s1, replica(2, 1, version("11.4.2-MariaDB")), s3),
		"no_acknowledger":        cluster(server(1, strong), s2, replica(3, 1, acknowledges)),
		"last_candidate":         cluster(s1, replica(2, 1, mustNot), s3),
		"no_gtid":                cluster(s1, s2, replica(3, 1, link(func(r *topology.Replication) { r.UsesGTID = false }))),
	} {
		code, _, _ := strings.Cut(name, " ")
		forced := code == "last_candidate"
		out["relocate: "+name] = refused{kind: operation.Relocate, code: code, servers: c.Servers, to: "s3", from: "s2", forced: forced,
			plan: forced}
	}
	out["relocate: login_refused"] = refused{
		kind: operation.Relocate, code: "login_refused", servers: list(s1, s2, s3), to: "s3", from: "s2",
		noLogin: map[string]string{"s2": "denied"},
	}
	return out
}

func TestRelocatePlans(t *testing.T) {
	t.Parallel()
	forced := Request{Kind: operation.Relocate, To: "s3", From: "s2", Force: true}
	mysql := executed(twoUUID, oneUUID+":1-100")
	for name, x := range map[string]planCase{
		"relocate_below_replica": {servers: list(server(1), replica(2, 1), replica(3, 1)), request: s3BelowS2},
		"relocate_below_primary": {servers: list(server(1), replica(2, 1), replica(3, 2)),
			request: Request{Kind: operation.Relocate, To: "s3", From: "s1"}},
		"relocate_semisync": {servers: list(server(1, strong), replica(2, 1, acknowledges), replica(3, 1, acknowledges)),
			request: s3BelowS2},
		"relocate_io_stopped": {servers: list(server(1), replica(2, 1), replica(3, 1, threads("No", "Yes"))), request: s3BelowS2},
		"relocate_dead_relay": {servers: list(server(1), replica(2, 1), replica(3, 4, lost, acknowledges), replica(4, 1, down)),
			request: s3BelowS2},
		"relocate_forced": {servers: list(server(1), replica(2, 1, mustNot), replica(3, 1)), request: forced},
		"relocate_mysql": {servers: list(server(1, executed(oneUUID, oneUUID+":1-100")), replica(2, 1, mysql),
			replica(3, 1, executed("33333333-3333-3333-3333-333333333333", oneUUID+":1-100"))), request: s3BelowS2},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			golden(t, name, printed(t, cluster(x.servers...), policy(), x.request))
		})
	}
}

func TestRelocateNeedsUnpurgedLogs(t *testing.T) {
	t.Parallel()
	c := cluster(server(1), replica(2, 1), replica(3, 1, applied("0-1-10")))
	c.Histories = map[string]History{"s2": {Oldest: position("0-1-50"), Known: true}}
	_, err := PlanRelocate(c, policy(), s3BelowS2)
	require.ErrorContains(t, err, "which s2 has purged")
}

func TestRelocateIsUndone(t *testing.T) {
	t.Parallel()
	for detail, happen := range map[string]func(*fake){
		"s3 has yet to apply":    func(f *fake) { applied("0-1-90")(f.server("s3")) },
		"behind s3":              func(f *fake) { applied("0-1-90")(f.server("s2")) },
		"0 replicas acknowledge": func(f *fake) { gone(f.server("s4")) },
	} {
		f := newFake(t, server(1, strong), replica(2, 1), replica(3, 1, acknowledges), replica(4, 1, acknowledges))
		plan, err := PlanRelocate(f.look(), policy(), s3BelowS2)
		require.NoError(t, err)
		requireNoSecret(t, plan.String())
		run := Start("op-1", plan, policy(), s3BelowS2, f)
		f.frozen = true
		happen(f)
		f.drive(run, nil)
		require.Equal(t, operation.Undone, run.Record.Outcome, detail)
		require.Contains(t, run.Record.Detail, detail)
		require.Equal(t, "10.0.0.1", f.server("s3").Replication[0].Host)
		require.NotEqual(t, "No", f.server("s3").Replication[0].IO)
	}
}

func TestRelocatedReplicaStaysWhileItsRelayWorks(t *testing.T) {
	t.Parallel()
	strays := func(relay, s3 topology.Server, placed ...Placement) bool {
		c := cluster(server(1), relay, s3)
		c.Former, c.Relocated = []string{"s2", "s3"}, placed
		reason, _ := Stray(c, 2)
		return reason != ""
	}
	placed := Placement{"s3", "s2"}
	require.False(t, strays(replica(2, 1), replica(3, 2), placed))
	require.True(t, strays(replica(2, 1), replica(3, 2)))
	require.True(t, strays(replica(2, 1, alone), replica(3, 2), placed))
	require.True(t, strays(replica(2, 1, gone), replica(3, 2, threads("Connecting", "Yes")), placed))
}
