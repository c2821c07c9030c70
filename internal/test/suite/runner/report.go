package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
)

var errFailed = errors.New("failed")

func (res result) verdict() string {
	switch {
	case res.failed > 0:
		return "FAIL"
	case res.passed == 0 && len(res.deferred) == 0:
		return "skip"
	}
	return "ok"
}

// report prints the output of the flaky and the failed tests, and then a summary, which CI prints again at its end.
func (r *runner) report(results, flaky []result) error {
	var summary strings.Builder
	list := func(label string, res result) {
		r.printf("\n=== %s %s\n%s", label, res.job, res.output)
		fmt.Fprintf(&summary, "%s %s\n%s", label, res.job, excerpt(res.output))
	}
	for _, res := range flaky {
		list("FLAKY", res)
	}
	var passed, failed, skipped int
	for _, res := range results {
		passed, failed, skipped = passed+res.passed, failed+res.failed, skipped+len(res.skipped)
		if len(res.skipped) > 0 && !r.core {
			fmt.Fprintf(&summary, "SKIPPED %s %s\n", res.dir, strings.Join(res.skipped, " "))
		}
		if res.failed > 0 {
			list("FAILED", res)
		}
	}
	r.printf("\n%s%d passed, %d failed, %d skipped\n", &summary, passed, failed, skipped)
	if r.core {
		r.printf("'make test-all' runs all tests.\n")
	}
	if err := r.saveSummary(summary.String()); err != nil {
		return err
	}
	if failed > 0 {
		return errFailed
	}
	return nil
}

func (r *runner) saveSummary(text string) error {
	if r.reportDir == "" {
		return nil
	}
	f, err := os.OpenFile(filepath.Join(r.reportDir, "summary"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	_, err = f.WriteString(text)
	return errors.Join(err, f.Close())
}

// assertion matches the lines in which the packages testing, testify and suite say what has failed.
var assertion = regexp.MustCompile(`^ *--- FAIL|^panic:|^WARNING: DATA RACE|\t(Error Trace|Error|Messages):|^ +\t {12}|` +
	`: not within |: the condition |` + suite.SafetyViolation)

// excerpt returns the failed assertions in a test's output.
func excerpt(output string) string {
	const maxLines, maxWidth = 40, 300
	var lines []string
	for line := range strings.SplitSeq(output, "\n") {
		if strings.HasPrefix(line, "--- FAIL") || len(lines) < maxLines && assertion.MatchString(line) {
			lines = append(lines, fmt.Sprintf("    %.*s\n", maxWidth, line))
		}
	}
	return strings.Join(lines, "")
}
