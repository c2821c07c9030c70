package topology

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestLagFromPositions(t *testing.T) {
	const s = time.Second
	var k LagTracker
	k.Note("s1", position("0-1-10"), 10*s)
	k.Note("s1", position("0-1-10"), 12*s) // nothing new
	k.Note("s1", position("0-1-20"), 14*s)
	k.Note("s1", position("0-1-30,1-1-1"), 16*s)
	for pos, want := range map[string]time.Duration{
		"0-1-30,1-1-1": 0,
		"0-2-99,1-7-5": 0,
		"0-1-30":       4 * s, // a domain is lacking
		"0-1-29,1-1-1": 4 * s,
		"0-1-20":       4 * s,
		"0-1-19":       6 * s,
		"0-1-10":       6 * s,
		"0-1-9":        10 * s,
		"1-1-1":        10 * s,
	} {
		least := want == 10*s
		require.Equal(t, Lag{Known: true, Behind: want, Least: least, Source: "gtid", unbounded: least},
			k.Measure(probed(pos, 20*s, 0), 20*s), pos)
	}
	require.Zero(t, k.Measure(replica(2, 1, at("0-1-9")), 5*s).Behind, "never less than nothing")

	k.Note("", position("0-3-40"), 21*s)
	require.Equal(t, "seconds_behind", k.Measure(replica(2, 1, at("0-1-30")), 21*s).Source)
}

// probed is a replica that was asked at an instant, and reports a lag in seconds; a negative one is NULL.
func probed(pos string, when time.Duration, seconds int) Server {
	s := replica(2, 1, at(pos))
	s.SentAt, s.Replication[0].SecondsBehind = when, Unknown
	if seconds >= 0 {
		s.Replication[0].SecondsBehind, s.Replication[0].Seconds = Yes, uint64(seconds)
	}
	return s
}

func lagging(s Server, lag Lag) bool {
	alone := []Server{s}
	return slices.Contains(Labels(alone, NewGraph(alone), 0, -1, lag, 10*time.Second), LabelLagging)
}

func TestLagAfterTheMonitorsStart(t *testing.T) {
	const s, start = time.Second, 100 * time.Second
	for name, x := range map[string]struct {
		replica Server
		behind  time.Duration
		lagging bool
	}{
		"idle":                          {probed("0-1-50", start+time.Hour, 0), 0, false},
		"caught up, with a wrong clock": {probed("0-1-50", start, 3600), 0, false},
		"a commit is on its way":        {probed("0-1-49", start, 0), 0, false},
		"within the limit":              {probed("0-1-40", start+2*s, 3), 3 * s, false},
		"far behind":                    {probed("0-1-10", start, 30), 30 * s, true},
		"it has not received the rest":  {probed("0-1-10", start+2*s, 0), 2 * s, true},
		"it reports no lag":             {probed("0-1-10", start, -1), 0, true},
	} {
		var k LagTracker
		k.Note("s1", position("0-1-50"), start)
		lag := k.Measure(x.replica, x.replica.SentAt)
		require.Equal(t, x.behind, lag.Behind, name)
		require.Equal(t, x.lagging, lagging(x.replica, lag), name)
	}
}

func TestBacklogWithoutAPrimaryIsAnUnknownLag(t *testing.T) {
	for received, want := range map[string]bool{"0-1-10": false, "0-1-90": true} {
		s := probed("0-1-10", 0, -1)
		s.SlavePos, s.Replication[0].Received = position("0-1-10"), position(received)
		require.Equal(t, want, lagging(s, new(LagTracker).Measure(s, 0)), received)
	}
}

func TestLagOutlastsAChangeOfPrimary(t *testing.T) {
	const s = time.Second
	var k LagTracker
	k.Note("s1", position("0-1-10"), 10*s)
	k.Note("s1", position("0-1-20"), 12*s)
	k.Note("s1", position("0-1-30"), 40*s)
	k.Note("s1", position("0-1-39"), 41*s) // lost in the failover
	k.Note("s3", position("0-3-32"), 60*s)
	for pos, want := range map[string]Lag{
		"0-1-10": {Known: true, Behind: 49 * s, Source: "gtid"},
		// It is being repointed. What it lacks may be from before the outage, so a router must not take it for fresh.
		"0-1-30": {Known: true, Behind: s, Least: true, Source: "gtid"},
		"0-3-32": {Known: true, Source: "gtid"},
	} {
		require.Equal(t, want, k.Measure(probed(pos, 61*s, -1), 61*s), pos)
	}
}

// TestLagAfterTheEndWasLost: nobody lags for want of what the primary has lost in a crash.
func TestLagAfterTheEndWasLost(t *testing.T) {
	const s = time.Second
	var k LagTracker
	k.Note("s1", position("0-1-10"), 10*s)
	k.Note("s1", position("0-1-90"), 12*s)
	k.Note("s1", position("0-1-20"), 14*s)
	require.Zero(t, k.Measure(replica(2, 1, at("0-1-20")), 60*s).Behind)
	require.Equal(t, 46*s, k.Measure(replica(2, 1, at("0-1-15")), 60*s).Behind)
	require.True(t, k.Measure(replica(2, 1, at("0-1-15")), 60*s).Least, "when the rest was written is unknown")
}

func TestLagFromSeconds(t *testing.T) {
	seconds := func(n uint64) func(*Server) {
		return func(s *Server) {
			s.Replication = append(s.Replication, Replication{IO: "Yes", SQL: "Yes", SecondsBehind: Yes, Seconds: n})
		}
	}
	var k LagTracker
	require.Equal(t, Lag{}, k.Measure(server(1), 0))
	require.Equal(t, Lag{Known: true, Behind: 3 * time.Second, Source: "seconds_behind"}, k.Measure(server(2, seconds(3)), 0))
	require.Equal(t, 9*time.Second, k.Measure(server(2, seconds(3), seconds(9), seconds(0)), 0).Behind, "the worst connection")
	require.Equal(t, Lag{}, k.Measure(server(2, seconds(3), lost(1)), 0), "one that does not know spoils the rest")
	require.True(t, k.Measure(server(2, seconds(0)), 0).Known)
	k.Note("s1", position(""), 0)
	require.Equal(t, "seconds_behind", k.Measure(server(2, seconds(3)), 0).Source, "an empty position is no beat")
	k.Note("s1", position("0-1-1"), 0)
	require.Equal(t, "seconds_behind", k.Measure(server(2, seconds(3), at("")), 0).Source, "a replica without a position")
	require.Equal(t, "gtid", k.Measure(server(2, seconds(3)), 0).Source)
}

func TestLagMemoryIsBounded(t *testing.T) {
	var k LagTracker
	for i := 1; i <= 10*beats; i++ {
		k.Note("s1", position(fmt.Sprintf("0-1-%d", i)), time.Duration(i)*time.Second)
		require.LessOrEqual(t, len(k.ring), beats)
		now := time.Duration(i+1) * time.Second
		require.Zero(t, k.Measure(replica(2, 1, at(fmt.Sprintf("0-1-%d", i))), now).Behind)
		if i > 10 {
			require.Equal(t, 10*time.Second, k.Measure(replica(2, 1, at(fmt.Sprintf("0-1-%d", i-9-1))), now).Behind)
		}
	}
	require.GreaterOrEqual(t, len(k.ring), beats/2)
	require.GreaterOrEqual(t, k.Measure(replica(2, 1, at("0-1-1")), 10*beats*time.Second).Behind, beats/2*time.Second-time.Second)
}
