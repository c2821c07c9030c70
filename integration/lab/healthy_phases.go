package main

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// phaseKind says what runs beside the clients in a phase.
type phaseKind string

const (
	unmonitored phaseKind = "without monitors"
	monitored   phaseKind = "with monitors"
	operated    phaseKind = "with monitors, a restart and ten commands"
)

// measuredPhase is a period in which clients wrote to a healthy cluster.
type measuredPhase struct {
	Kind    phaseKind
	Commits int
	// Length includes the time in which the replicas caught up.
	Length time.Duration
	// Pause is the longest time without a commit.
	Pause time.Duration
}

// Rate returns the commits per second.
func (p measuredPhase) Rate() float64 { return float64(p.Commits) / p.Length.Seconds() }

// measuredPhases are consecutive pairs, each of a phase with monitors and one without, in either order.
// Operated phases stand between the pairs.
type measuredPhases []measuredPhase

// total merges the phases of one kind.
func (ps measuredPhases) total(kind phaseKind) measuredPhase {
	sum := measuredPhase{Kind: kind}
	for _, p := range ps {
		if p.Kind == kind {
			sum.Commits += p.Commits
			sum.Length += p.Length
			sum.Pause = max(sum.Pause, p.Pause)
		}
	}
	return sum
}

// ratio compares the throughput of one kind with that without monitors.
func (ps measuredPhases) ratio(kind phaseKind) float64 {
	return ps.total(kind).Rate() / ps.total(unmonitored).Rate()
}

// Markdown compares the kinds. The range of the pairs shows how much of a difference can be noise.
func (ps measuredPhases) Markdown() string {
	var b strings.Builder
	b.WriteString("| Phase | Length | Commits a second | Longest pause |\n|---|---|---|---|\n")
	row := func(name any, p measuredPhase) {
		fmt.Fprintf(&b, "| %v, %s | %.1f s | %.0f | %.2f s |\n", name, p.Kind, p.Length.Seconds(), p.Rate(), p.Pause.Seconds())
	}
	for i, p := range ps {
		row(i+1, p)
	}
	for _, kind := range []phaseKind{unmonitored, monitored, operated} {
		row("All", ps.total(kind))
	}
	var ratios []float64
	paired := slices.DeleteFunc(slices.Clone(ps), func(p measuredPhase) bool { return p.Kind == operated })
	for pair := range slices.Chunk(paired, 2) {
		ratios = append(ratios, pair.ratio(monitored))
	}
	fmt.Fprintf(&b, "\nThroughput %s: %.3f of that without (%d pairs: %.2f to %.2f). The target is at least 0.95.\n",
		monitored, ps.ratio(monitored), len(ratios), slices.Min(ratios), slices.Max(ratios))
	fmt.Fprintf(&b, "Throughput %s: %.3f.\n", operated, ps.ratio(operated))
	longer := max(ps.total(monitored).Pause, ps.total(operated).Pause) - ps.total(unmonitored).Pause
	fmt.Fprintf(&b, "Longest pause with monitors: %+.2f s. The target is at most +0.5 s.\n", longer.Seconds())
	return b.String()
}
