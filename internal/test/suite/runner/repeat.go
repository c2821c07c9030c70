package main

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
)

// maxRepeats is how many tests one run may repeat, in all of its stages together.
const maxRepeats = 3

// crash also matches inside a line, because tests quote the logs of their daemons.
var crash = regexp.MustCompile(`\bpanic(ked)?\b|fatal error: |goroutine \d+ .*\[running`)

// whyNotRepeat returns the reason why a test's failure is final, or "" if a busy machine may explain it.
func whyNotRepeat(name, output string) string {
	switch {
	case strings.Contains(output, suite.SafetyViolation):
		return "a safety assertion has failed"
	case strings.Contains(output, "DATA RACE"), strings.Contains(output, "race detected"):
		return "the test has found a data race"
	case crash.MatchString(output):
		return "a program has panicked"
	case !hasVerdict(output, "FAIL", name):
		return "the test has not run to its end"
	}
	return ""
}

// repeatFailures repeats failed tests on real servers once, alone. It replaces the results of those that pass,
// and returns their first results.
func (r *runner) repeatFailures(ctx context.Context, results []result) (flaky []result, err error) {
	for i, first := range results {
		if first.failed == 0 {
			continue
		}
		reason := whyNotRepeat(first.names[0], first.output)
		if reason == "" && !r.takeRepeat() {
			reason = fmt.Sprintf("the run has used its %d repeats", maxRepeats)
		}
		if reason != "" {
			results[i].output += "--- FAIL: not repeated, because " + reason + "\n"
			continue
		}
		r.printf("--- repeating %s alone\n", first.job)
		second, err := r.execute(ctx, first.job)
		if err != nil {
			return nil, err
		}
		if second.failed == 0 && second.passed > 0 {
			results[i], flaky = second, append(flaky, first)
		} else {
			results[i].output += "--- FAIL: the test did not pass when it was repeated alone\n" + second.output
		}
	}
	return flaky, nil
}

// detectorCrash matches the end of a process inside the race detector. A bad pointer in Go code causes a panic instead.
var detectorCrash = regexp.MustCompile(`(?m)^(SIGSEGV: segmentation violation\nPC=|ThreadSanitizer: CHECK failed: )`)

// onlyDetectorCrashed reports whether the race detector has ended a package before any of its tests failed.
func onlyDetectorCrashed(output string) bool {
	found := func(text string) bool { return strings.Contains(output, text) }
	return detectorCrash.MatchString(output) && !slices.ContainsFunc([]string{"--- FAIL", "DATA RACE", suite.SafetyViolation}, found)
}

// repeatDetectorCrashes repeats on one thread the packages in which the race detector has crashed. It replaces their results,
// and returns the first results.
//
// In Go 1.26, the timers of a synctest bubble share one context of the detector, which two threads corrupt if they run
// timers at the same moment: https://go.dev/issue/78156
func (r *runner) repeatDetectorCrashes(ctx context.Context, results []result) (crashed []result, err error) {
	for i, first := range results {
		if !r.race || !onlyDetectorCrashed(first.output) || !r.takeRepeat() {
			continue
		}
		r.printf("--- the race detector has crashed: repeating %s on one thread\n", first.job)
		again := first.job
		again.oneThread = true
		if results[i], err = r.execute(ctx, again); err != nil {
			return nil, err
		}
		crashed = append(crashed, first)
	}
	return crashed, nil
}

// takeRepeat reports whether the run has a repeat left, and uses it. Stages are separate processes, so they count in a directory.
func (r *runner) takeRepeat() bool {
	for n := range maxRepeats {
		if os.Mkdir(filepath.Join(cmp.Or(r.reportDir, r.work), fmt.Sprint("repeat", n)), 0o700) == nil {
			return true
		}
	}
	return false
}
