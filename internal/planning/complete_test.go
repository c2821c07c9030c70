package planning

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/internal/base/report"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

func gapOf(server string, cause evidence.Cause, upTo string) map[string]evidence.Gap {
	return map[string]evidence.Gap{server: {Cause: cause, UpTo: position(upTo), Acknowledges: true}}
}

func neverSeen(s *topology.Server) {
	*s = topology.Server{Settings: s.Settings, Evidence: topology.Refused}
}

func TestFailoverNeedsProofOfEveryAcknowledgedCommit(t *testing.T) {
	t.Parallel()
	twoCopies := func(s *topology.Server) { s.SemiSync.WaitCount = 2 }
	fallsBack := func(s *topology.Server) { s.SemiSync.Timeout = 10 * second }
	bothLost := map[string]evidence.Gap{"s2": {Cause: evidence.Discarded, Acknowledges: true},
		"s3": {Cause: evidence.Discarded, Acknowledges: true}}
	asynchronous := func(s *topology.Server) { s.SemiSync.ReplicaOn = false }
	for name, x := range map[string]struct {
		primary, replicas []change
		gaps              map[string]evidence.Gap
		refusal           string
	}{
		"no gap":                         {primary: []change{strong}},
		"the successor has the bound":    {primary: []change{strong}, gaps: gapOf("s3", evidence.Bounded, "0-1-100")},
		"the successor lacks the bound":  {primary: []change{strong}, gaps: gapOf("s3", evidence.Bounded, "0-1-101"), refusal: "relay_log_lost"},
		"the successor itself restarted": {primary: []change{strong}, gaps: gapOf("s2", evidence.Discarded, ""), refusal: "relay_log_lost"},
		"never seen to catch up":         {primary: []change{strong}, gaps: gapOf("s3", evidence.Unproven, ""), refusal: "relay_log_lost"},
		"it acknowledged nothing":        {primary: []change{strong}, gaps: map[string]evidence.Gap{"s3": {Cause: evidence.Discarded}}},
		"one of two copies is left":      {primary: []change{strong, twoCopies}, gaps: gapOf("s3", evidence.Discarded, "")},
		"neither copy is left":           {primary: []change{strong, twoCopies}, gaps: bothLost, refusal: "relay_log_lost"},
		"semi-sync that falls back":      {primary: []change{strong, fallsBack}, gaps: bothLost},
		"unknown settings":               {primary: []change{neverSeen}, gaps: gapOf("s3", evidence.Discarded, ""), refusal: "relay_log_lost"},
		"asynchronous, one restarted":    {primary: []change{neverSeen}, replicas: []change{asynchronous}, gaps: gapOf("s2", evidence.Discarded, "")},
		"asynchronous, all restarted":    {primary: []change{neverSeen}, replicas: []change{asynchronous}, gaps: bothLost, refusal: "relay_log_lost"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			changes := append([]change{lost, acknowledges}, x.replicas...)
			c := cluster(server(1, append(x.primary, down)...), replica(2, 1, changes...), replica(3, 1, changes...), replica(4, 2, changes...))
			c.Gaps = x.gaps
			_, err := PlanFailover(c, policy(), Request{})
			if x.refusal == "" {
				require.NoError(t, err)
				return
			}
			var refused *operation.RefusedError
			require.ErrorAs(t, err, &refused)
			require.Equal(t, x.refusal, refused.Refusals[0].Code)
			require.Contains(t, refused.Refusals[0].Remedy, "s1")
			require.True(t, refused.Refusals[0].Force)
			require.Equal(t, x.refusal != "elsewhere_ahead", len(report.Lookup(x.refusal).Offers) > 0)
		})
	}
}

func TestAcknowledgerThatFailsDuringAFailoverStopsIt(t *testing.T) {
	t.Parallel()
	c := cluster(server(1, down, strong), replica(2, 1, lost, acknowledges), replica(3, 1, lost, acknowledges))
	pl := newPlanner(c, policy())
	ok, _ := pl.stillComplete("s2", "s1")(c, 0)
	require.True(t, ok)

	c.Gaps = gapOf("s3", evidence.Discarded, "")
	ok, why := pl.stillComplete("s2", "s1")(c, 0)
	require.False(t, ok)
	require.Contains(t, why, "s3 has restarted")

	pl.forced = true
	ok, _ = pl.stillComplete("s2", "s1")(c, 0)
	require.True(t, ok)
}

func TestSwitchoverFromARestartedPrimary(t *testing.T) {
	t.Parallel()
	c := cluster(server(1, readOnly, acknowledges), replica(2, 1, acknowledges), replica(3, 1, silent, acknowledges))
	c.SemiSync = server(1, strong).SemiSync
	plan, err := PlanSwitchover(c, policy(), Request{Kind: operation.Switchover})
	require.NoError(t, err)
	require.Contains(t, plan.String(), "rpl_semi_sync_master_enabled=1", "the successor gets the recorded settings")
	for _, st := range plan.Steps {
		require.NotContains(t, st.Undo, "read_only=0", "a failure leaves the primary read-only")
	}

	c.Gaps = map[string]evidence.Gap{"s3": {Cause: evidence.Unreachable}, "s4": {Cause: evidence.Unreachable}}
	_, err = PlanSwitchover(c, policy(), Request{Kind: operation.Switchover})
	require.ErrorContains(t, err, "s3 and s4 do not answer")
}

func TestRestartedPrimaryProvesWhatWasConfirmed(t *testing.T) {
	t.Parallel()
	for name, x := range map[string]struct {
		flush   topology.FlushLevel
		running time.Duration
		refused bool
	}{
		"durable":            {topology.FlushAtCommit, 10 * time.Minute, false},
		"only just returned": {topology.FlushAtCommit, second, true},
		"not durable":        {topology.FlushAtPrepare, 10 * time.Minute, true},
	} {
		restarted := func(s *topology.Server) {
			s.StartedAt, s.Durability = start-x.running, topology.Durability{SyncBinlog: topology.Yes, FlushLog: x.flush, Truncates: topology.Yes}
		}
		c := cluster(server(1, probedAs(topology.Outdated), readOnly, strong, restarted),
			replica(2, 1, lost, acknowledges, applied("0-1-101"), received("0-1-101")), replica(3, 1, silent, acknowledges))
		c.Gaps = gapOf("s3", evidence.Unreachable, "")
		_, err := PlanFailover(c, policy(), Request{})
		if x.refused {
			require.ErrorContains(t, err, "bring s3 back", name)
		} else {
			require.NoError(t, err, name)
		}

		delayed := link(func(r *topology.Replication) { r.Delay = 3600 })
		c = cluster(c.Servers[0], replica(2, 1, acknowledges), replica(3, 1, acknowledges), replica(4, 1, lost, delayed, received("0-1-101")))
		_, err = PlanFailover(c, policy(), Request{})
		require.Equal(t, x.refused, err != nil, "%s, and only a delayed replica has more: %v", name, err)
	}
}

func TestReplicaThatStartsWritableIsNotAdopted(t *testing.T) {
	t.Parallel()
	writable := func(s *topology.Server) { s.ReadOnly = topology.No }
	c := cluster(server(1, down, strong), replica(2, 1, threads("No", "No"), acknowledges, writable), replica(3, 1, lost, acknowledges))
	c.Gaps = gapOf("s2", evidence.Discarded, "")
	_, err := PlanFailover(c, policy(), Request{})
	require.ErrorContains(t, err, "s2 has restarted")
}

func TestPrimaryThatStayedWritableNeedsTheSameProof(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		change  func(*Cluster)
		refused bool
	}{
		"its replacement was never recorded": {func(c *Cluster) { c.RecordedPrimary = "s2" }, true},
		"it has not rejoined":                {func(c *Cluster) { c.Deposed = []string{"s2"} }, true},
		"it has rejoined since":              {func(c *Cluster) { c.Replaced = []string{"s2"} }, false},
		"an operation has chosen it":         {func(c *Cluster) { c.Deposed, c.Successor = []string{"s2"}, "s2" }, false},
		// A second failover may have adopted s1, and its record may be in the lost relay log.
		"it once replaced the failed primary": {func(c *Cluster) { c.RecordedPrimary, c.Deposed = "s2", []string{"s1"} }, true},
	} {
		c := cluster(server(1, down, strong), server(2), replica(3, 1, lost, acknowledges))
		c.Gaps = gapOf("s3", evidence.Discarded, "")
		tc.change(&c)
		if _, err := PlanFailover(c, policy(), Request{}); tc.refused {
			require.ErrorContains(t, err, "s3 has restarted", name)
		} else {
			require.NoError(t, err, name)
		}
	}
}

func TestForecastCountsAReplicaThatIsStillFetching(t *testing.T) {
	t.Parallel()
	c := cluster(server(1, strong), replica(2, 1, acknowledges), replica(3, 1, acknowledges))
	for at, successor := range map[time.Duration]string{start: "s2", start - 2*second: ""} {
		c.Gaps = map[string]evidence.Gap{"s3": {UpTo: position("0-1-150"), At: at, Acknowledges: true}}
		require.Equal(t, successor, ForecastFailover(Sight{Cluster: c, Timing: timing(t), Policy: policy()}).Successor)
	}
}
