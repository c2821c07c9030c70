// Package suite divides the tests into the core suite, which 'make test' runs and which
// needs only MariaDB, and the extended suite, which 'make test-all' adds.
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

// Extended assigns a test or subtest to the extended suite. Call it first in a test that
// needs a program other than MariaDB, needs root, or is slow.
func Extended(t testing.TB) {
	t.Helper()
	list := os.Getenv(deferredEnv)
	if list == "" {
		return
	}
	if err := record(list, t.Name()); err != nil {
		t.Fatalf("defer the test to the extended suite: %v", err)
	}
	t.Skip("part of 'make test-all'")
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

// record appends one line: the package directory, a tab, and a -run pattern for the test.
func record(list, name string) error {
	if errPackageDir != nil {
		return errPackageDir
	}
	f, err := os.OpenFile(list, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	pattern := "^" + strings.ReplaceAll(regexp.QuoteMeta(name), "/", "$/^") + "$"
	_, err = fmt.Fprintf(f, "%s\t%s\n", packageDir, pattern)
	return errors.Join(err, f.Close())
}
