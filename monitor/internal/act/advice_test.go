package act

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

func TestRemedyNamesOnlyAcceptedCommands(t *testing.T) {
	t.Parallel()
	const flashback = "lockstepctl flashback db.1 undoes them" + evidence.IfRefused
	refusals := map[command][]operation.Refusal{
		{operation.Flashback, "db.1", false}: {{Code: "not_reversible", Text: "DDL"}},
		{operation.Rejoin, "db.1", false}: {
			{Code: "too_early"}, {Code: "errant", Text: "it is ahead", Remedy: flashback + "lockstepctl rebuild db.1 --force"},
		},
		{operation.Rebuild, "db.1", false}: {{Code: "only_there", Text: "it has more", Remedy: "lockstepctl rejoin db.1"}},
		{operation.Rejoin, "s2", false}:    {{Code: "too_early"}},
		{operation.Rejoin, "", false}:      {{Code: "no_such_server"}},
		{operation.Failover, "", true}:     {{Code: "no_candidate", Text: "no replica is eligible"}},
	}
	asked := map[command]int{}
	a := Adviser{
		servers: []topology.Server{{Settings: topology.Settings{Name: "db.1"}}, {Settings: topology.Settings{Name: "s2"}}},
		answers: map[command]operation.Refusal{},
		foresee: func(c command) error {
			if asked[c]++; refusals[c] == nil {
				return nil
			}
			return &operation.RefusedError{Kind: c.kind, Refusals: refusals[c]}
		},
	}
	for _, remedy := range []string{"start s2", "lockstepctl ack", "first lockstepctl rejoin", "lockstepctl switchover SERVER --force"} {
		require.Equal(t, remedy, a.Vet(remedy))
	}
	require.Empty(t, asked, "nothing is planned unless a remedy has a complete command")

	for remedy, want := range map[string]string{
		"lockstepctl rejoin s2":                         "lockstepctl rejoin s2",
		"lockstepctl flashback s2; if it refuses, wait": "lockstepctl flashback s2; if it refuses, wait",
		flashback + "lockstepctl rebuild db.1 --force":  "lockstepctl rebuild db.1 --force",
		"lockstepctl rejoin db.1": "a rejoin of db.1 is refused at present: it is ahead; " +
			"lockstepctl rebuild db.1 --force",
		"bring it back, or lockstepctl failover --force": "bring it back, or a forced failover " +
			"(refused at present: no replica is eligible)",
		"save it, then lockstepctl rebuild db.1.": "save it, then a rebuild of db.1 (refused at present: it has more; " +
			"a rejoin of db.1 is refused at present: it is ahead).",
	} {
		require.Equal(t, want, a.Vet(remedy))
	}
	require.False(t, a.OffersFailover())
	require.Equal(t, evidence.AcceptLoss, a.Vet(evidence.AcceptLoss, operation.Failover))
	for c, n := range asked {
		require.Equal(t, 1, n, "%v is planned once", c)
	}
}
