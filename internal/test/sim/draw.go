package sim

import (
	"math/rand/v2"
	"time"
)

// draw makes the faults of a run.
func draw(seed uint64, o Options) []Fault {
	r := generator(seed, "faults")
	var able []fault
	total := 0
	for _, f := range faults {
		if f.possible(o) {
			able = append(able, f)
		}
	}
	// Most runs have a few kinds only: so these meet one another in every order.
	if few := generator(seed, "kinds"); few.IntN(3) > 0 {
		few.Shuffle(len(able), func(i, j int) { able[i], able[j] = able[j], able[i] })
		able = able[:min(len(able), 2+few.IntN(6))]
		// A run that was drawn for backups, changes of the list or closed logs has one such kind at least.
		for _, group := range [][]fault{backupFaults, memberFaults, binlogFaults} {
			if f := group[few.IntN(len(group))]; f.possible(o) {
				able = append(able, f)
			}
		}
	}
	for _, f := range able {
		total += f.weight
	}
	pick := func() string {
		n := r.IntN(total)
		for _, f := range able {
			if n -= f.weight; n < 0 {
				return f.kind
			}
		}
		panic("unreachable")
	}
	var out []Fault
	at := 20 * time.Second
	for {
		at += time.Duration(r.Int64N(int64(2 * o.FaultEvery)))
		if at > o.Length {
			out = append(out, shutdowns(seed, o)...)
			out = append(out, firewalls(seed, o)...)
			return append(out, acknowledgements(seed, o)...)
		}
		f := Fault{At: at, Kind: pick(), A: r.IntN(1 << 20), B: r.IntN(1 << 20), For: length(r)}
		out = append(out, f)
	}
}

// acknowledgements has an operator end the failover block every now and then, in three of four runs in which it
// would otherwise allow one failover only.
func acknowledgements(seed uint64, o Options) (out []Fault) {
	r := generator(seed, "acknowledgements")
	if o.Block <= o.Length || r.IntN(4) == 0 {
		return nil
	}
	for at := 30 * time.Second; at < o.Length; at += time.Duration(r.Int64N(int64(30 * time.Second))) {
		out = append(out, Fault{At: at, Kind: acknowledgeFault})
	}
	return out
}

// possible reports whether a kind of fault may be drawn under the options.
func (f fault) possible(o Options) bool {
	switch {
	case f.weight == 0, f.split && o.Calm, f.forged && !o.Forged, f.lossless && o.Lossy:
		return false
	case f.storage && !o.WriteProbe, f.minority && !o.FenceMinority, f.rebuild && !o.Rebuild, f.checks && !o.Checks, f.reset && !o.Resets:
		return false
	case f.backup && !o.Backups, f.members && !o.Members, f.binlog && !o.ClosesLogs, f.sites && o.Layout.Sites == nil:
		return false
	}
	return true
}

// length is how long a fault lasts: most are short.
func length(r *rand.Rand) time.Duration {
	most := []time.Duration{time.Second, 5 * time.Second, 15 * time.Second, 40 * time.Second}[r.IntN(4)]
	return time.Duration(r.Int64N(int64(most)))
}

func (c *cluster) inject(f Fault) {
	for _, k := range faults {
		if k.kind == f.Kind {
			c.stats.Faults[f.Kind]++
			c.w.logf("FAULT %s (%d, %d, for %v)", f.Kind, f.A, f.B, f.For)
			k.do(c, f)
			return
		}
	}
	c.w.fail("SIM", "there is no fault %q", f.Kind)
}
