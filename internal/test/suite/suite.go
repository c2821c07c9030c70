// Package suite divides the tests into the core suite, which 'make test' runs and which
// needs only MariaDB, and the extended suite, which 'make test-all' adds.
// Within a suite, the tests on real servers run after all others.
//
// Plain 'go test' runs both.
package suite

import (
	"errors"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
)

// deferredEnv names the file in which the core suite lists the tests that it skips.
// The extended suite runs exactly that list, so no test is missed or run twice.
const deferredEnv = "LOCKSTEP_DEFERRED"

// serversEnv names the file in which the first part of a suite lists the tests that start servers.
const serversEnv = "LOCKSTEP_DEFERRED_SERVERS"

// Extended assigns a test or subtest to the extended suite. Call it first in a test that
// needs a program other than MariaDB, needs root, or is slow.
func Extended(t testing.TB) {
	t.Helper()
	deferTo(t, os.Getenv(deferredEnv), "part of 'make test-all'")
}

// Servers assigns a test or subtest to the part of its suite that has the machine to itself. Package testdb
// calls it. A test that starts a server in another way must call it first.
func Servers(t testing.TB) {
	t.Helper()
	deferTo(t, os.Getenv(serversEnv), "runs with the tests on real servers")
}

// deferTo adds the test to a list and skips it. Without a list it does nothing.
func deferTo(t testing.TB, list, reason string) {
	t.Helper()
	if list == "" {
		return
	}
	if err := record(list, t.Name()); err != nil {
		t.Fatalf("defer the test: %v", err)
	}
	t.Skip(reason)
}

// Missing skips a test whose prerequisite is not available. In CI the test fails instead.
func Missing(t testing.TB, reason string) {
	t.Helper()
	if os.Getenv("CI") != "" {
		t.Fatal(reason)
	}
	t.Skip("SKIPPED: " + reason)
}

// packageDir is read at startup because tests may change the working directory.
var packageDir, errPackageDir = os.Getwd()

// record appends one line: the package directory, a -run pattern for the test, and its name, separated by tabs.
func record(list, name string) error {
	if errPackageDir != nil {
		return errPackageDir
	}
	f, err := os.OpenFile(list, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	pattern := "^" + strings.ReplaceAll(regexp.QuoteMeta(name), "/", "$/^") + "$"
	_, err = fmt.Fprintf(f, "%s\t%s\t%s\n", packageDir, pattern, name)
	return errors.Join(err, f.Close())
}
