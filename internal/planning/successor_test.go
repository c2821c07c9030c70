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

var (
	oneAhead     = func(s *topology.Server) { received("0-1-101")(s); applied("0-1-101")(s) }
	prefer       = func(s *topology.Server) { s.Promotion = topology.Prefer }
	remoteSite   = func(s *topology.Server) { s.Site = "far" }
	domainFilter = link(func(r *topology.Replication) { r.Filtered, r.Filters = true, []string{"replicate_ignore_domain_ids=7"} })
)

func failOver(t *testing.T, p operation.Policy, servers ...topology.Server) (*fake, *Run) {
	t.Helper()
	f := newFake(t, servers...)
	run := f.start(p, Request{Kind: operation.Failover, Automatic: true})
	f.drive(run, nil)
	require.Equal(t, operation.Done, run.Record.Outcome, run.Record.Detail)
	return f, run
}

func TestSuccessorCatchesUp(t *testing.T) {
	t.Parallel()
	for name, replicas := range map[string][]topology.Server{
		"must_not":       {replica(2, 1, lost), replica(3, 1, lost, oneAhead, mustNot)},
		"maintenance":    {replica(2, 1, lost), replica(3, 1, lost, oneAhead, maintenance)},
		"prefer":         {replica(2, 1, lost, prefer), replica(3, 1, lost, oneAhead)},
		"same site":      {replica(2, 1, lost), replica(3, 1, lost, oneAhead, remoteSite)},
		"interrupted":    {replica(2, 3), replica(3, 1, threads("No", "Yes"), oneAhead, mustNot)},
		"ignores errors": {replica(2, 1, lost), replica(3, 1, lost, oneAhead, func(s *topology.Server) { s.Apply.Tolerances = []string{"slave_skip_errors=ALL"} })},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f, run := failOver(t, policy(), append(list(server(1, down)), replicas...)...)
			require.Equal(t, "s2", run.Record.To)
			require.True(t, f.server("s2").Writable())
			require.False(t, f.server("s3").Writable())
			require.Equal(t, "0-1-101", f.server("s2").CurrentPos.String())
		})
	}
}

func TestCatchUpThatDoesNotEnd(t *testing.T) {
	t.Parallel()
	stalled := func(p operation.Policy) (*fake, *Run) {
		f := newFake(t, server(1, down), replica(2, 1, lost), replica(3, 1, lost, oneAhead, remoteSite))
		f.frozen = true
		run := f.start(p, Request{Kind: operation.Failover})
		f.drive(run, run.Turned)
		require.False(t, f.server("s2").Writable())
		return f, run
	}
	f, run := stalled(policy())
	require.Equal(t, "s3", run.Record.To, "a preference gives way")
	require.True(t, f.server("s3").Writable())
	require.InDelta(t, PreferenceWait, f.at-start, float64(second/2))

	f, run = stalled(policy(func(p *operation.Policy) { p.SameSiteOnly = true }))
	require.Equal(t, operation.Undone, run.Record.Outcome, "a rule does not")
	require.False(t, f.server("s3").Writable())
	require.Equal(t, "10.0.0.1", f.server("s2").Replication[0].Host)
}

func TestUnusableReplicaComesLast(t *testing.T) {
	t.Parallel()
	for name, defect := range map[string]change{
		"disk full":  func(s *topology.Server) { s.NoSpace = true },
		"offline":    func(s *topology.Server) { s.Offline = topology.Yes },
		"one plugin": func(s *topology.Server) { s.SemiSync.Known = false },
		"filter":     domainFilter,
	} {
		c := cluster(server(1, down, strong), replica(2, 1, lost, acknowledges, prefer, defect), replica(3, 1, lost, acknowledges))
		c.PrimaryDead = true
		plan, err := PlanFailover(c, policy(), Request{})
		require.NoError(t, err, name)
		require.Equal(t, "s3", plan.To, name)
	}
}

func TestAcknowledgersAreEnlisted(t *testing.T) {
	t.Parallel()
	two := func(s *topology.Server) { s.SemiSync.WaitCount = 2 }
	standby := func() topology.Server { return replica(2, 1, lost, acknowledges) }
	for name, x := range map[string]struct {
		servers []topology.Server
		want    []string
	}{
		"a sibling":           {list(server(1, down, strong), standby(), replica(3, 1, lost), replica(4, 1, lost)), []string{"s3"}},
		"its own replica":     {list(server(1, down, strong), standby(), replica(3, 2)), []string{"s3"}},
		"a filtered one last": {list(server(1, down, strong), standby(), replica(3, 1, lost, domainFilter), replica(4, 1, lost)), []string{"s4"}},
		"two are needed":      {list(server(1, down, strong, two), standby(), replica(3, 1, lost), replica(4, 1, lost)), []string{"s3", "s4"}},
	} {
		f, run := failOver(t, policy(), x.servers...)
		var got []string
		for _, s := range f.servers[2:] {
			if s.SemiSync.ReplicaOn {
				got = append(got, s.Name)
			}
		}
		require.Equal(t, x.want, got, name)
		require.False(t, run.Record.CommitsHang, name)
	}
}

func TestNobodyIsLeftToAcknowledge(t *testing.T) {
	t.Parallel()
	pair := func() []topology.Server {
		return list(server(1, down, strong), replica(2, 1, lost, strong, func(s *topology.Server) { s.SemiSync.PrimaryOn = false }))
	}
	f, run := failOver(t, policy(), pair()...)
	require.True(t, f.server("s2").SemiSync.PrimaryOn)
	require.True(t, run.Record.CommitsHang)
	require.Contains(t, run.Record.Detail, "its commits hang")

	f, run = failOver(t, policy(func(p *operation.Policy) { p.NoAcknowledger = operation.NoAcknowledgerAsync }), pair()...)
	require.False(t, f.server("s2").SemiSync.PrimaryOn)
	require.False(t, run.Record.CommitsHang)
	require.Contains(t, strings.Join(run.Record.Warnings, ""), "semi-sync is off on s2")
}

// A filtered replica that is ahead is left behind only with proof that nobody was told of what it alone has.
func TestUnacknowledgedTransactionsAreGivenUp(t *testing.T) {
	t.Parallel()
	proven := func() Cluster {
		c := cluster(server(1, down, strong), replica(2, 1, lost, acknowledges), replica(3, 1, lost, acknowledges), replica(4, 1, lost, domainFilter, oneAhead))
		c.Servers[0].SeenAt, c.AsynchronousSince = start-second, map[string]gtid.Position{"s4": position("0-1-50")}
		return c
	}
	plan, err := PlanFailover(proven(), policy(), Request{})
	require.NoError(t, err)
	require.True(t, plan.Lossy)
	for name, doubt := range map[string]func(*Cluster){
		"status unknown":            func(c *Cluster) { c.AsynchronousSince = nil },
		"acknowledged until lately": func(c *Cluster) { c.AsynchronousSince["s4"] = position("0-1-101") },
		"acknowledges":              func(c *Cluster) { acknowledges(&c.Servers[3]) },
		"semi-sync falls back":      func(c *Cluster) { c.Servers[0].SemiSync.Timeout = second },
		"an acknowledger is down":   func(c *Cluster) { down(&c.Servers[2]) },
		"an acknowledger restarted": func(c *Cluster) { c.Servers[2].StartedAt = start },
	} {
		c := proven()
		doubt(&c)
		_, err := PlanFailover(c, policy(), Request{})
		var refused *operation.RefusedError
		require.ErrorAs(t, err, &refused, name)
		require.True(t, slices.ContainsFunc(refused.Refusals, func(r operation.Refusal) bool { return r.Code == "replica_ahead" }), name)
	}
}

func TestFullAndDuplicateServersAreAvoided(t *testing.T) {
	full, id2 := func(s *topology.Server) { s.Full = true }, func(s *topology.Server) { s.ServerID = 2 }
	for name, x := range map[string]struct {
		replicas            []topology.Server
		successor, obstacle string
	}{
		"one is full":       {[]topology.Server{replica(2, 1, full), replica(3, 1)}, "s3", "max_connections"}, // s2 may be ahead
		"all are full":      {[]topology.Server{replica(2, 1, full), replica(3, 1, full)}, "s2", "max_connections max_connections"},
		"two share an ID":   {[]topology.Server{replica(2, 1), replica(3, 1, id2), replica(4, 1)}, "s4", ""},
		"all share that ID": {[]topology.Server{replica(2, 1), replica(3, 1, id2)}, "s2", "duplicate_server_id"},
	} {
		t.Run(name, func(t *testing.T) {
			c := cluster(append([]topology.Server{server(1)}, x.replicas...)...)
			f := ForecastFailover(Sight{Cluster: c, Timing: timing(t), Policy: policy()})
			require.Equal(t, x.successor, f.Successor)
			codes := ""
			for _, o := range f.Obstacles {
				codes += " " + o.Code
			}
			require.Equal(t, x.obstacle, strings.TrimSpace(codes))
		})
	}
}
