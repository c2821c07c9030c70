package prepare

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

func TestAStoppedChannelIsLeftToAFailover(t *testing.T) {
	c := stock().needsTLS()
	plan, err := NewPlan(c.cfg, c.s, c.options)
	require.NoError(t, err)
	var stopped *channel
	for _, step := range plan.Steps {
		if step.Server == "s2" && step.stops != nil {
			stopped = step.stops
		}
	}
	type servers map[string]*Facts
	for name, test := range map[string]struct {
		change func(servers)
		want   string
	}{
		"as planned":              {func(servers) {}, "^$"},
		"the stand-in is down":    {func(s servers) { delete(s, "s3") }, "^$"},
		"frozen":                  {func(s servers) { delete(s, "s1") }, "s1 does not answer"},
		"fenced":                  {func(s servers) { s["s1"].ReadOnly = topology.Yes }, "role of s1"},
		"rejoined":                {func(s servers) { s["s1"].Replication = from(3) }, "role of s1"},
		"awake during a failover": {func(s servers) { s["s3"].Replication[0].IO = "No" }, "s3 no longer receives"},
		"awake after a failover":  {func(s servers) { s["s3"].Replication = nil }, "s3 no longer receives"},
		"promoted":                {func(s servers) { s["s2"].Replication = nil }, "source of s2"},
		"repointed":               {func(s servers) { s["s2"].Replication = from(3) }, "source of s2"},
	} {
		s := stock().needsTLS().s
		now := servers{"s1": &s[0], "s2": &s[1], "s3": &s[2]}
		test.change(now)
		require.Regexp(t, test.want, stopped.objection(func(f *Facts) (*Facts, error) {
			if now[f.Name] == nil {
				return nil, errDenied
			}
			return now[f.Name], nil
		}), name)
	}
}

func TestTheWaitForTheApplierEndsWhenSomebodyInterferes(t *testing.T) {
	planned, now := &stock().s[1], &stock().s[1]
	for io, want := range map[string]error{"No": nil, "Yes": errRestarted, "Connecting": errRestarted} {
		now.Replication[0].IO = io
		require.Equal(t, want, draining(planned, now))
	}
	now.Replication[0].SQL = "No"
	require.ErrorIs(t, draining(planned, now), errStopped)
	now.Replication = nil
	require.ErrorIs(t, draining(planned, now), errFailover)
}

func TestTheTLSRollbackDiscardsNothing(t *testing.T) {
	now := &stock().needsTLS().s[1]
	require.ErrorContains(t, mayRollBack(now), "has connected")
	now.Replication[0].IO = "Connecting"
	require.NoError(t, mayRollBack(now))
	received, err := gtid.ParsePosition("0-1-7")
	require.NoError(t, err)
	now.Replication[0].Received = received
	require.ErrorContains(t, mayRollBack(now), "would discard")
	now.Flavor = topology.MySQL
	require.NoError(t, mayRollBack(now))
}
