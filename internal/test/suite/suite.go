// Package suite divides the tests into the core suite, which needs only MariaDB, and the extended suite,
// which 'make test-all' adds. 'make test' runs the quick part of the core suite.
// Within a suite, the tests on real servers run after all others.
//
// 'go test' runs the core suite, and 'go test -run' runs the matching tests of both suites.
package suite

import (
	"errors"
	"fmt"
	"os"
	"testing"
)

// The runner sets these environment variables.
const (
	// CoreEnv makes the tests of the extended suite skip.
	CoreEnv = "LOCKSTEP_CORE"
	// ServersEnv names a file. Tests that start servers add their names to it and skip, so that they can run later.
	ServersEnv = "LOCKSTEP_DEFERRED_SERVERS"
)

// Extended assigns a test or subtest to the extended suite. Call it first in a test that
// needs a program other than MariaDB, needs root, or is slow.
func Extended(t testing.TB) {
	t.Helper()
	if os.Getenv(CoreEnv) != "" || Plain(t) {
		t.Skipf("part of the extended suite: run %s, or 'make test-all' for the whole suite", Command(t))
	}
}

// Servers assigns a test or subtest to the part of its suite that has the machine to itself. Package testdb
// calls it. A test that starts a server in another way must call it first.
func Servers(t testing.TB) {
	t.Helper()
	list := os.Getenv(ServersEnv)
	if list == "" {
		return
	}
	if err := record(list, t.Name()); err != nil {
		t.Fatalf("defer the test: %v", err)
	}
	t.Skip("runs with the tests on real servers")
}

// Missing skips a test whose prerequisite is not available. In CI the test fails instead.
func Missing(t testing.TB, reason string) {
	t.Helper()
	if os.Getenv("CI") != "" {
		t.Fatal(reason)
	}
	t.Skip("SKIPPED: " + reason)
}

// record appends the name of a test to a list.
func record(list, name string) error {
	f, err := os.OpenFile(list, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintln(f, name)
	return errors.Join(err, f.Close())
}
