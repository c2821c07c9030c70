package suite

import (
	"flag"
	"fmt"
	"os"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/lockstep-ha/lockstep/internal/util/human"
)

// CoreIntegration is the part of package integration that the core suite runs.
var CoreIntegration = []string{
	"TestFailoverKilledPrimary",
	"TestFailoverHungPrimary",
	"TestPowerFailureWaitsForThePrimary",
	"TestSwitchoverUnderLoad",
	"TestFlashbackFrozenPrimary",
	"TestFollowsAnotherProgram",
	"TestRoutingKilledPrimary",
}

// namesNoTest is evaluated only once, because SelectCoreIntegration sets the flag afterwards.
var namesNoTest = sync.OnceValue(func() bool { return testFlag("run") == "" })

func testFlag(name string) string { return flag.Lookup("test." + name).Value.String() }

// Plain reports whether a test runs under a 'go test' without -run. The make targets always name their tests,
// and a benchmark runs only if -bench names it.
func Plain(t testing.TB) bool {
	_, isBenchmark := t.(*testing.B)
	return !isBenchmark && namesNoTest()
}

// SelectCoreIntegration limits a plain 'go test' to [CoreIntegration]. Call it from TestMain of package integration.
func SelectCoreIntegration() error {
	flag.Parse()
	if !namesNoTest() || testFlag("list") != "" {
		return nil
	}
	fmt.Println("Only the core tests of this package run. Run another with 'go test -run NAME', " +
		"or all with 'make test-all PACKAGES=integration'.")
	return flag.Set("test.run", "^("+strings.Join(CoreIntegration, "|")+")$")
}

// packageDir is read before a test can change the working directory.
var packageDir, _ = os.Getwd()

// Command returns the shell command that runs only this test, from any directory.
func Command(t testing.TB) string {
	return "go test -C " + human.ShellWord(packageDir) + " -run " + human.ShellWord(Pattern(t.Name()))
}

// Pattern returns the argument of -run that matches one test or subtest.
func Pattern(name string) string {
	return "^" + strings.ReplaceAll(regexp.QuoteMeta(name), "/", "$/^") + "$"
}
