package planning

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/base/report"
	"github.com/lockstep-ha/lockstep/internal/presence"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

// The primary commits every millisecond. The target begins a minute behind, and applies twice as fast.
func TestSwitchoverWaitsWhileItsTargetGains(t *testing.T) {
	t.Parallel()
	for failure, meanwhile := range map[string]func(*fake){
		"":                            func(*fake) {},
		"s2 is not catching up":       func(f *fake) { applied("0-1-70000")(f.server("s2")) },
		"the state of s3 has changed": func(f *fake) { f.server("s3").Evidence = topology.Refused },
		"a dump is running on s1": func(f *fake) {
			f.running = [][]string{{"9", "app", "h", "", "1", "SELECT /*!40001 SQL_NO_CACHE */ 1"}}
		},
		"wait for a semi-sync acknowledgement": func(f *fake) { f.running = [][]string{{"9", "app", "h", "semi-sync", "3000", "COMMIT"}} },
	} {
		f := newFake(t, server(1), replica(2, 1, link(func(r *topology.Replication) { r.Seconds = 60 })), replica(3, 1))
		f.frozen = true
		request, progress := Request{Kind: operation.Switchover, To: "s2"}, &Drain{NoticeLimit: time.Second, HoldLimit: time.Second}
		look := func() Cluster { c := f.look(); c.Drain = progress; return c }
		plan, err := planned(look(), policy(), request)
		require.NoError(t, err)
		run := Start("op-1", plan, policy(), request, f)
		for progress.Announced != presence.Hold && !run.Ended() {
			ms := (f.at - start).Milliseconds()
			applied(fmt.Sprint("0-1-", 70_000+ms))(f.server("s1"))
			applied(fmt.Sprint("0-1-", min(10_000+2*ms, 70_000+ms)))(f.server("s2"))
			if ms > 30_000 {
				meanwhile(f)
			}
			f.at += run.Advance(t.Context(), look(), f)
			if progress.Announced, _ = run.Draining(); ms > 11_000 && ms < 50_000 {
				require.Equal(t, presence.NoDrain, progress.Announced, "no monitor polls fast for minutes")
			}
		}
		require.Empty(t, f.sent(0), failure)
		require.Equal(t, failure != "", run.Ended(), run.Record.Detail)
		require.Contains(t, run.Record.Detail, failure)
		if failure == "" {
			require.InDelta(t, time.Minute, f.at-start, float64(2*time.Second))
		}
	}
}

func TestSwitchoverThatCannotWaitRefusesALaggingTarget(t *testing.T) {
	t.Parallel()
	c := cluster(server(1), replica(2, 1, link(func(r *topology.Replication) { r.Seconds = 11 })))
	for _, r := range []Request{{Force: true}, {From: "s1"}, {Automatic: true}} {
		_, err := PlanSwitchover(c, policy(), r)
		require.ErrorContains(t, err, "s2 is 11 s behind", r)
	}
}

// The target begins 100,000 transactions behind an idle primary.
func TestWaitForALaggingTargetHasADeadline(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		progress func(ms int64) int64
		want     time.Duration
	}{
		"no gain":    {func(int64) int64 { return 0 }, operation.DefaultSwitchoverTimeout},
		"too slow":   {func(ms int64) int64 { return ms / 3 }, operation.DefaultSwitchoverTimeout + forecastAfter},
		"slows down": {func(ms int64) int64 { return min(ms, 99_750+ms/1000) }, pursuitDeadline},
	} {
		f, run := unready(t, false)
		f.frozen = true
		applied("0-1-100100")(f.server("s1"))
		for !run.Ended() {
			applied(fmt.Sprint("0-1-", 100+tc.progress((f.at-start).Milliseconds())))(f.server("s2"))
			f.at += run.Advance(t.Context(), f.look(), f)
		}
		require.InDelta(t, tc.want, f.at-start, float64(time.Second), name)
		require.Equal(t, report.StepRefused, run.Record.Steps[len(run.Record.Steps)-1].Outcome, name)
		require.Empty(t, f.sent(0), name)
	}
}

func TestTargetThatWasSeenNotToGainIsRefusedAtOnce(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		watched, gain uint64
		refused       bool
	}{{5, 0, false}, {12, 0, true}, {12, 1, false}} {
		var trend lagTrend
		for s := range tc.watched {
			trend = trend.after(replicationGap{transactions: 1000 - s*tc.gain, seconds: 60 + s}, time.Duration(s)*time.Second)
		}
		c := cluster(server(1), replica(2, 1, link(func(r *topology.Replication) { r.Seconds = 60 })))
		c.ApplyRates = ApplyRates{"s2": {trend: trend}}
		_, err := PlanSwitchover(c, policy(), Request{To: "s2"})
		require.Equal(t, tc.refused, err != nil, "%+v: %v", tc, err)
	}
}
