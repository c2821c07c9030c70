package throttle

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/topology"
)

// hotRows is a primary whose clients escape the commit delay, and two replicas that acknowledge what their limits let them read.
type hotRows struct {
	clients, applies, overload, noise float64
	// size is the bytes of a transaction in the binary log, and compression how many times smaller it is on the network.
	size, compression float64
	interval          time.Duration
	// away is when the second replica is disconnected; nil for never.
	away func(time.Duration) bool
}

// hotOutcome has one value for each second.
type hotOutcome struct {
	catchUp, written []float64
	// waits is how long a commit waits, and behind how far the second replica is behind the first, in seconds.
	waits, behind []float64
}

// ioThread counts in transactions, except for its limit.
type ioThread struct{ limit, allowance, received float64 }

func (io *ioThread) read(logged, bytesEach float64) {
	if io.limit == 0 {
		io.received, io.allowance = logged, 1e18
		return
	}
	io.allowance = min(io.allowance, 2*io.limit/bytesEach) + io.limit/bytesEach*step.Seconds()
	n := min(logged-io.received, io.allowance)
	io.received, io.allowance = io.received+n, io.allowance-n
}

func (h hotRows) run(length time.Duration) (out hotOutcome) {
	random, interval := rand.New(rand.NewPCG(1, 1)), max(h.interval, second)
	var meter Meter
	var threads [2]ioThread
	var delay time.Duration
	var logged, applied, before float64
	for now, speed := step, 1.0; now <= length; now += step {
		connected := threads[:]
		if h.away != nil && h.away(now) {
			connected, threads[1].limit = threads[:1], 0
		}
		acked := max(threads[0].received, threads[1].received)
		logged = min(logged+h.applies*h.overload*step.Seconds(), acked+h.clients)
		for i := range connected {
			connected[i].read(logged, h.size/max(h.compression, 1))
		}
		first := threads[0].received
		applied = min(applied+speed*h.applies*step.Seconds(), first)
		if now%interval == 0 {
			meter = meter.Next(Input{Now: now, Interval: interval, Limit: limit, Replicas: []Replica{{Name: "s2", At: now,
				Applied: position(int64(applied)), Backlog: uint64(first - applied),
				Read: topology.LogPosition{Offset: uint64(first * h.size)}}}})
			readers := Readers{DelaySpent: delay == MaxDelay}
			for _, io := range connected {
				readers.All = append(readers.All, Reader{Limit: io.limit, Lacks: uint64(logged - io.received)})
			}
			if readers.limit() == 0 {
				delay = meter.CommitDelay(delay, MaxDelay)
			}
			for i, bytes := range meter.SpeedLimits(readers) {
				connected[i].limit = float64(SpeedLimit{}.For(bytes)) * 1024
			}
		}
		if now%second == 0 {
			out.catchUp, out.written = append(out.catchUp, (first-applied)/h.applies), append(out.written, logged-before)
			out.waits = append(out.waits, (logged-max(first, threads[1].received))/(logged-before))
			out.behind = append(out.behind, (first-threads[1].received)/h.applies)
			speed, before = 1+h.noise*(2*random.Float64()-1), logged
		}
	}
	return out
}

func TestSpeedLimitBoundsHotRows(t *testing.T) {
	for _, h := range []hotRows{
		{clients: 256, applies: 2000, overload: 1.25, size: 650}, {clients: 256, applies: 2000, overload: 1.25, size: 650, noise: 0.3},
		{clients: 200, applies: 1000, overload: 3, size: 300}, {clients: 16, applies: 100, overload: 2, size: 50_000},
		{clients: 256, applies: 2000, overload: 2, size: 2000, compression: 5},
		{clients: 256, applies: 2000, overload: 1.5, size: 650, interval: 2 * second},
	} {
		t.Run(fmt.Sprintf("%+v", h), func(t *testing.T) {
			out := h.run(180 * second)
			require.LessOrEqual(t, slices.Max(out.catchUp[59:]), 1.1*limit.Seconds(), "%.1f", out.catchUp)
			require.Greater(t, mean(out.written[59:]), 0.95*h.applies, "capacity is wasted: %.0f", out.written)
			require.Less(t, slices.Max(out.catchUp[90:])-slices.Min(out.catchUp[90:]), 0.5+4*h.noise, "it oscillates: %.1f", out.catchUp)
			require.Less(t, slices.Max(out.waits), 1.0, "%.1f", out.waits)
		})
	}
}

func TestCommitsDoNotWaitLongForASpeedLimit(t *testing.T) {
	out := hotRows{clients: 3000, applies: 500, overload: 20, size: 650}.run(60 * second)
	require.Less(t, slices.Max(out.waits), MaxWait.Seconds(), "the first limit is set before any commit waits: %.1f", out.waits)
	require.InDelta(t, ackWait.Seconds(), slices.Max(out.waits[10:]), 0.05, "%.1f", out.waits)
}

func TestReplicaCatchesUpDespiteASpeedLimit(t *testing.T) {
	for _, away := range []time.Duration{second, 5 * second, 30 * second} {
		out := hotRows{clients: 256, applies: 2000, overload: 2, size: 650, away: between(60*second, 60*second+away)}.run(140 * second)
		for _, behind := range out.behind[(68*second+away)/second:] {
			require.InDelta(t, 0, behind, 0.1, "%.1f", out.behind)
		}
		require.LessOrEqual(t, slices.Max(out.catchUp[110:]), limit.Seconds(), "%.1f", out.catchUp)
	}
}

func TestWhenASpeedLimitBeginsAndEnds(t *testing.T) {
	const size = 1000
	for name, c := range map[string]struct {
		before, backlog uint64
		readers         Readers
		excused         bool
		want            float64
	}{
		"it begins":                  {before: 390, backlog: 440, readers: Readers{All: []Reader{{}}, DelaySpent: true}, want: 60 * size},
		"the delay can still grow":   {before: 390, backlog: 440, readers: Readers{All: []Reader{{}}}},
		"the pacers may suffice":     {before: 310, backlog: 360, readers: Readers{All: []Reader{{}}, DelaySpent: true}},
		"the backlog shrinks":        {before: 450, backlog: 440, readers: Readers{All: []Reader{{}}, DelaySpent: true}},
		"it goes on":                 {before: 440, backlog: 440, readers: Readers{All: []Reader{{Limit: 80 * size}}}, want: 56 * size},
		"a large transaction":        {before: 540, backlog: 440, readers: Readers{All: []Reader{{Limit: 80 * size, Lacks: 1}}}},
		"the overload has ended":     {before: 140, backlog: 140, readers: Readers{All: []Reader{{Limit: 80 * size}}}},
		"a backup slows the applier": {before: 440, backlog: 440, readers: Readers{All: []Reader{{Limit: 80 * size}}}, excused: true},
		"a switchover": {before: 160, backlog: 100, readers: Readers{All: []Reader{{Limit: 45 * size}}, Draining: true},
			want: 100.0 / 3 * size},
	} {
		var p probes
		p.tick(Replica{Name: "a", Backlog: c.before})
		read := topology.LogPosition{Offset: (100 + c.backlog - c.before) * size}
		p.tick(Replica{Name: "a", Backlog: c.backlog, Excused: c.excused, Read: read})
		require.InDelta(t, c.want, p.SpeedLimits(c.readers)[0], 1, name)
	}
}

func TestReplicaThatCatchesUpDoesNotLowerTheSpeedLimit(t *testing.T) {
	var p probes
	p.tick(Replica{Name: "a", Backlog: 40}, Replica{Name: "b", Backlog: 900})
	p.Signal.Throttling = true
	p.tick(Replica{Name: "a", Backlog: 240, Read: topology.LogPosition{Offset: 300_000}}, Replica{Name: "b", Backlog: 900})
	require.InDelta(t, 100_000, p.SpeedLimits(Readers{All: []Reader{{Limit: 100_000}}})[0], 1)
}

func TestNoSpeedLimitSoonAfterALongWaitForAnEvent(t *testing.T) {
	for name, c := range map[string]struct {
		waits, passes time.Duration
		// reads is how far the replica gets between two probes that show it waiting.
		reads  uint64
		begins bool
	}{
		"a long wait":      {waits: 4 * second, passes: 50 * time.Minute},
		"an hour later":    {waits: 4 * second, passes: time.Hour, begins: true},
		"a short wait":     {waits: 2 * second, begins: true},
		"many short waits": {waits: 9 * second, reads: 1, begins: true},
	} {
		var p probes
		for read := uint64(0); p.now < c.waits; read += c.reads {
			p.tick(Replica{Name: "a", Queueing: true, Read: topology.LogPosition{Offset: read}})
		}
		p.now += c.passes
		for _, backlog := range []uint64{340, 390, 440} {
			p.tick(Replica{Name: "a", Backlog: backlog, Read: topology.LogPosition{Offset: 1000 * backlog}})
		}
		require.Equal(t, c.begins, p.SpeedLimits(Readers{All: []Reader{{}}, DelaySpent: true})[0] > 0, name)
	}
}
