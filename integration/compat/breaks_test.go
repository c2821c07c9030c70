package compat

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// deliberateBreak is a line of breaks.txt.
type deliberateBreak struct{ test, report, stepWords string }

func deliberateBreaks(t *testing.T) (breaks []deliberateBreak) {
	t.Helper()
	for _, line := range captures(`(?m)^([^#\n].*)$`, readFile(t, "breaks.txt")) {
		columns := strings.Split(strings.Join(strings.Fields(line), " "), " | ")
		require.Len(t, columns, 3, "breaks.txt needs 'TEST | BREAK | WORDS OF ITS UPGRADE STEP' instead of %q", line)
		breaks = append(breaks, deliberateBreak{columns[0], columns[1], columns[2]})
	}
	return breaks
}

// requireListed fails unless breaks.txt lists exactly the breaks that the running test has found. A test may call it only once.
func requireListed(t *testing.T, found []string) {
	t.Helper()
	test, _, _ := strings.Cut(t.Name(), "/")
	if problems := disagreements(test, found, deliberateBreaks(t)); len(problems) > 0 {
		t.Errorf("keep what was released, or list each deliberate break in breaks.txt:\n%s", strings.Join(problems, "\n"))
	}
}

func disagreements(test string, found []string, breaks []deliberateBreak) (problems []string) {
	listed := map[string]bool{}
	for _, b := range breaks {
		if b.test != test {
			continue
		}
		listed[b.report] = true
		if !slices.Contains(found, b.report) {
			problems = append(problems, fmt.Sprintf("listed, but not broken: %s | %s", test, b.report))
		}
	}
	for _, report := range found {
		if !listed[report] {
			problems = append(problems, fmt.Sprintf("broken, but not listed: %s | %s", test, report))
		}
	}
	return problems
}

func TestOnlyListedBreaksPass(t *testing.T) {
	listed := []deliberateBreak{{test: "TestA", report: "meant"}, {test: "TestA", report: "mended"}, {test: "TestB", report: "accident"}}
	require.Equal(t, []string{"listed, but not broken: TestA | mended", "broken, but not listed: TestA | accident"},
		disagreements("TestA", []string{"meant", "accident"}, listed))
}

// breakable are the tests that call requireListed. No test would notice that the line of another has become stale.
var breakable = []string{"TestGoAPI", "TestReleasedSamplesCompile", "TestAcceptedValues", "TestCommandsAndFlags", "TestConfigurationKeys",
	"TestMetrics", "TestHookEvents", "TestEnvironmentVariables", "TestRunningDaemon"}

func TestBreaksHaveUpgradeSteps(t *testing.T) {
	latest := latestRelease().Number
	steps := upgradeSteps(readFile(t, "../../CHANGELOG.md"), latest)
	for _, b := range deliberateBreaks(t) {
		require.Contains(t, breakable, b.test)
		if !strings.Contains(steps, b.stepWords) {
			t.Errorf("%s: the changelog has no step with %q under \"If you run %s or earlier\"", b.report, b.stepWords, latest)
		}
	}
}

// upgradeSteps returns the steps that are new for the users of a release, on one line.
func upgradeSteps(changelog, number string) string {
	var steps []string
	for _, list := range regexp.MustCompile(`(?m)^(\*\*If you r[ua]n |#+ )`).Split(changelog, -1) {
		if strings.HasPrefix(list, number+" or earlier") {
			steps = append(steps, strings.Fields(list)...)
		}
	}
	return strings.Join(steps, " ")
}

func TestOnlyStepsForTheReleaseCount(t *testing.T) {
	const changelog = `### Before
**If you run 0.2.0 or earlier:**
- Do
  this.
**If you run 0.1.0 or earlier:**
- An older step.
### After
**If you ran 0.2.0 or earlier:**
- Do that.
## 0.2.0
- No step.`
	require.Equal(t, "0.2.0 or earlier:** - Do this. 0.2.0 or earlier:** - Do that.", upgradeSteps(changelog, "0.2.0"))
}
