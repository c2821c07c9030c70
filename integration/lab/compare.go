package main

import (
	"errors"
	"os"
	"path/filepath"
	"time"

	"github.com/lockstep-ha/lockstep/integration/lab/report"
)

// comparisonName selects the comparison in place of a list of scenarios, and names its result files.
const comparisonName = "silent-primary"

// timing overrides the lab's settings for one scenario, where it is not zero.
type timing struct {
	interval, timeout time.Duration
	delay             time.Duration // silent_primary_delay
}

// comparison returns scenarios in pairs that differ only in silent_primary_delay.
func comparison() (specs []scenario, pairs []report.Pair) {
	standard := timing{2 * time.Second, 3 * time.Second, 3 * time.Second}
	for _, c := range []struct {
		scenario, suffix string
		timing           timing
		target           float64
	}{
		{"partition-minority-leads", "", standard, 0.55},
		{"partition-minority", "", standard, 0.45},
		{"partition-alone", "", standard, 0.45},
		{"host-gone", "", standard, 0.45},
		{"sigstop", "", standard, 0.45},
		{"sigstop", "-tuned", timing{500 * time.Millisecond, time.Second, time.Second}, 0.45},
	} {
		without, _ := find(c.scenario)
		without.name, without.timing = c.scenario+c.suffix, c.timing
		with := without
		with.name, without.timing.delay = with.name+"+delay", 0
		specs = append(specs, without, with)
		pairs = append(pairs, report.Pair{Without: without.name, With: with.name, Target: c.target,
			Timing: c.timing.interval.String() + ", " + c.timing.timeout.String() + ", " + c.timing.delay.String()})
	}
	return specs, pairs
}

// saveComparison replaces the previous comparison: ratios are only meaningful within one run.
func saveComparison(dir string, r report.Report) error {
	text, err := r.JSON()
	if err := errors.Join(err, os.MkdirAll(dir, 0o755)); err != nil {
		return err
	}
	base := filepath.Join(dir, comparisonName)
	return errors.Join(os.WriteFile(base+".json", text, 0o644), os.WriteFile(base+".md", []byte(r.ComparisonPage()), 0o644))
}
