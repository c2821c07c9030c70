package planning

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

func TestForecastFromTheApplyRate(t *testing.T) {
	t.Parallel()
	var d Detector
	outage := func(after time.Duration, applied string) time.Duration {
		s := Sight{Cluster: cluster(server(1), replica(2, 1, received("0-1-1000"))), Timing: timing(t), Policy: policy()}
		s.Servers[0].BinlogPos, s.Policy.TrustEvidence = position("0-1-1000"), true
		r := &s.Servers[1]
		r.SentAt, r.SlavePos = start+after, position(applied)
		r.Replication[0].SecondsBehind, r.Replication[0].Seconds = topology.Yes, 30
		d.Look(s)
		s.ApplyRates = d.ApplyRates()
		return ForecastFailover(s).Crash - s.Policy.DeadPrimaryDelay
	}
	require.Equal(t, 900*unmeasuredApply, outage(0, "0-1-100"), "after a rejoin, the lag is the absence and not the time to catch up")
	require.Equal(t, 14*second, outage(4*second, "0-1-300"))
	require.Equal(t, 10*second, outage(4*second+time.Millisecond, "0-1-500"), "too short to measure")
	require.Equal(t, 20*second, outage(12*second, "0-1-500"))
	require.Equal(t, 30*second, outage(15*second, "0-1-500"), "one long transaction")
	outage(16*second, "0-1-1000")
	require.Empty(t, d.ApplyRates())
}

// The replica stays 3,000 transactions behind, and usually applies 1,000 a second.
func TestOnlyALastingSlowdownRaisesTheEstimate(t *testing.T) {
	t.Parallel()
	for name, x := range map[string]struct {
		// age is the reported lag. applied and want are by the second, and want is in whole seconds.
		age           uint64
		applied, want []int
	}{
		"one slow second":       {3, []int{1000, 1000, 1000, 10, 1000, 1000, 1000}, []int{3, 3, 3, 4, 4, 4, 3}},
		"the first is slow":     {3, []int{10, 1000, 1000, 1000}, []int{3, 3, 4, 3}},
		"a stop after a rejoin": {600, []int{1000, 1000, 1000, 0, 1000}, []int{15, 15, 3, 4, 4}},
		"a lasting slowdown":    {3, []int{1000, 1000, 1000, 10, 10, 10}, []int{3, 3, 3, 4, 8, 300}},
		"a lasting stop":        {600, []int{1000, 1000, 1000, 0, 0, 0}, []int{15, 15, 3, 4, 9, 600}},
	} {
		var rates ApplyRates
		var got []int
		seq := 1
		for at, n := range append([]int{0}, x.applied...) {
			seq += n
			c := cluster(server(1), replica(2, 1, received(fmt.Sprint("0-1-", seq+3000))))
			r := &c.Servers[1]
			r.SentAt, r.SlavePos = start+time.Duration(at)*second, position(fmt.Sprint("0-1-", seq))
			r.Replication[0].SecondsBehind, r.Replication[0].Seconds = topology.Yes, x.age
			rates = rates.after(c.Servers)
			c.ApplyRates = rates
			got = append(got, int(c.expectedCatchUp(1)/second))
		}
		require.Equal(t, x.want, got[1:], name)
	}
}

func TestForecastForAStoppedApplier(t *testing.T) {
	t.Parallel()
	outage := func(d *Detector, after time.Duration, applied, sql string) time.Duration {
		s := Sight{Cluster: cluster(server(1), replica(2, 1, received("0-1-1000"), threads("Yes", sql))), Timing: timing(t),
			Policy: policy()}
		s.Servers[0].BinlogPos, s.Policy.TrustEvidence = position("0-1-1000"), true
		r := &s.Servers[1]
		r.SentAt, r.SlavePos, r.Replication[0].SecondsBehind = start+after, position(applied), topology.No
		d.Look(s)
		s.ApplyRates = d.ApplyRates()
		return ForecastFailover(s).Crash - s.Policy.DeadPrimaryDelay
	}
	var d Detector
	outage(&d, 0, "0-1-100", "Yes")
	outage(&d, 4*second, "0-1-300", "Yes")
	require.Equal(t, 14*second, outage(&d, time.Minute, "0-1-300", "No"), "the last rate stands")
	require.Equal(t, 700*unmeasuredApply, outage(new(Detector), 0, "0-1-300", "No"))
}

func TestRemedyBeforeTheFailure(t *testing.T) {
	t.Parallel()
	for code, x := range map[string]struct{ refused, want string }{
		evidence.CodeRelayLogLost: {"bring s1 back, which has them, ",
			"wait until the replicas have caught up with s1, and start their replication if it is stopped"},
		evidence.CodeReplicaAheadDown: {"bring s3 back", "bring s3 back"},
	} {
		require.Equal(t, x.want, beforeTheFailure(operation.Refusal{Code: code, Remedy: x.refused}, "s1"), code)
	}
}

func TestProgressOfTheRelayLog(t *testing.T) {
	t.Parallel()
	f := newFake(t, server(1, down), replica(2, 1, lost, received("0-1-150")))
	f.frozen = true
	run := f.start(policy(), Request{Kind: operation.Failover})
	for range 2 {
		c := f.look()
		c.ApplyRates = ApplyRates{"s2": {perSecond: 10}}
		run.Advance(t.Context(), c, f)
	}
	require.Equal(t, "50 transactions left, about 5s", run.Record.Steps[0].Detail)
	f.frozen = false
	f.drive(run, nil)
	require.Equal(t, operation.Done, run.Record.Outcome)
	require.Empty(t, run.Record.Steps[0].Detail)
}
