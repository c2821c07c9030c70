package main

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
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

// takeRepeat reports whether the run has a repeat left, and uses it. Stages are separate processes, so they count in a directory.
func (r *runner) takeRepeat() bool {
	for n := range maxRepeats {
		if os.Mkdir(filepath.Join(cmp.Or(r.reportDir, r.work), fmt.Sprint("repeat", n)), 0o700) == nil {
			return true
		}
	}
	return false
}
