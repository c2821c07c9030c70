package planning

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

func noPathTo(name string) change {
	return func(s *topology.Server) { s.CannotReach = []string{name} }
}

func TestServerOutOfReachComesLast(t *testing.T) {
	t.Parallel()
	ahead, backlog := []change{oneAhead}, []change{received("0-1-101")}
	// s3 cannot connect to s2.
	for name, x := range map[string]struct {
		s2, s3      []change
		more        []topology.Server
		policy      func(*operation.Policy)
		named, want string
	}{
		"equal":                {want: "s3"},
		"preferred":            {s2: []change{prefer}, want: "s3"},
		"preferred and behind": {s2: []change{prefer}, s3: ahead, want: "s3"},
		"has applied more":     {s2: ahead, s3: backlog, want: "s3"},
		"has received more":    {s2: ahead, want: "s2"},
		"relay_log proceed": {s2: ahead, s3: backlog, policy: func(p *operation.Policy) { p.RelayLog = operation.RelayLogProceed },
			want: "s2"},
		"relay_log abort": {s2: ahead, s3: backlog, policy: func(p *operation.Policy) { p.RelayLog = operation.RelayLogAbort },
			want: "s2"},
		"both are cut off":   {s2: []change{noPathTo("s3")}, want: "s2"},
		"the only candidate": {s3: []change{mustNot}, want: "s2"},
		"s3 is not needed":   {more: list(replica(4, 1, lost, acknowledges)), want: "s2"},
		"named":              {named: "s2", want: "s2"},
	} {
		c := cluster(append(list(server(1, down, strong), replica(2, 1, append(x.s2, lost, acknowledges)...),
			replica(3, 1, append(x.s3, lost, acknowledges, noPathTo("s2"))...)), x.more...)...)
		c.PrimaryDead = true
		p := policy()
		if x.policy != nil {
			x.policy(&p)
		}
		plan, err := PlanFailover(c, p, Request{To: x.named})
		require.NoError(t, err, name)
		require.Equal(t, x.want, plan.To, name)
	}
}

func TestSwitchoverAvoidsAServerOutOfReach(t *testing.T) {
	t.Parallel()
	c := cluster(server(1, strong), replica(2, 1, acknowledges, prefer), replica(3, 1, acknowledges, noPathTo("s2")))
	for named, want := range map[string]string{"": "s3", "s2": "s2"} {
		plan, err := PlanSwitchover(c, policy(), Request{To: named})
		require.NoError(t, err)
		require.Equal(t, want, plan.To)
	}
}

func TestDryRunNamesStrandedPorts(t *testing.T) {
	t.Parallel()
	stranded := func(s *topology.Server) {
		s.Faults = []topology.Fault{{Code: "no_path", Text: "m3 is cut off", Remedy: "repair"}}
	}
	c := cluster(server(1), replica(2, 1, stranded), replica(3, 1))
	for to, want := range map[string][]string{"s2": {"m3 is cut off; repair"}, "s3": nil} {
		plan, err := PlanSwitchover(c, policy(), Request{To: to})
		require.NoError(t, err)
		require.Equal(t, want, plan.Notes)
	}
}

func TestForecastNeedsThePathToADonor(t *testing.T) {
	t.Parallel()
	c := cluster(server(1, strong), replica(2, 1, acknowledges, mustNot), replica(3, 1, acknowledges, noPathTo("s2")))
	f := ForecastFailover(Sight{Cluster: c, Policy: policy()})
	require.Len(t, f.Obstacles, 1)
	require.Equal(t, "s3 could not catch up in a failover, because s3 cannot connect to s2", f.Obstacles[0].Text)
}

func TestServerWithBrokenTLSComesLast(t *testing.T) {
	t.Parallel()
	for _, code := range []string{"certificate_expiry", "tls_not_offered"} {
		t.Run(code, func(t *testing.T) {
			t.Parallel()
			comesLast(t, code)
		})
	}
}

func comesLast(t *testing.T, code string) {
	t.Helper()
	broken := func(s *topology.Server) {
		s.Faults = []topology.Fault{{Code: code, Text: "its TLS fails"}}
	}
	for name, x := range map[string]struct {
		s2, s3 []change
		tls    bool
		want   string
	}{
		"equal":             {tls: true, want: "s3"},
		"preferred":         {s2: []change{prefer}, tls: true, want: "s3"},
		"has received more": {s2: []change{oneAhead}, tls: true, want: "s2"},
		"both":              {s3: []change{broken}, tls: true, want: "s2"},
		"no TLS":            {want: "s2"},
	} {
		c := cluster(server(1, down, strong), replica(2, 1, append(x.s2, lost, acknowledges, broken)...),
			replica(3, 1, append(x.s3, lost, acknowledges)...))
		c.PrimaryDead, c.TLS = true, x.tls
		plan, err := PlanFailover(c, policy(), Request{})
		require.NoError(t, err, name)
		require.Equal(t, x.want, plan.To, name)
	}
}
