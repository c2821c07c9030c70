package testdb

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
)

// New starts a server for a test and closes it when the test ends. When the test
// has failed, the end of the server's log is in its output.
//
// Where no server can be had, the test fails. It is skipped instead with LOCKSTEP_NO_SERVERS=1,
// and by a plain 'go test' outside CI.
func New(t testing.TB, opts Options) *Server {
	t.Helper()
	NeedServer(t, opts)
	s, err := Start(t.Context(), opts)
	if err != nil {
		t.Fatalf("testdb: %v", err)
	}
	t.Cleanup(func() { closeServer(t, s) })
	return s
}

// NewCluster starts a cluster for a test and closes it when the test ends, as
// [New] does with one server.
func NewCluster(t testing.TB, n int, opts ClusterOptions) *Cluster {
	t.Helper()
	NeedServer(t, opts.Server)
	c, err := StartCluster(t.Context(), n, opts)
	if err != nil {
		t.Fatalf("testdb: %v", err)
	}
	for _, s := range c.Servers {
		t.Cleanup(func() { closeServer(t, s) })
	}
	return c
}

// NeedServer ends the test if there is nothing to run such a server with. A test that uses [Start] must call it first.
func NeedServer(t testing.TB, opts Options) {
	t.Helper()
	if opts.Version != "" {
		NeedVersion(t, opts.Version)
	}
	suite.Servers(t)
	backend, err := opts.backend(t.Context())
	if err == nil && suite.Plain(t) && !opts.isAtHand(backend) {
		err = ErrNoServer
	}
	const notInstalled = "MariaDB is not installed: 'make test' installs it and runs this test"
	switch {
	case errors.Is(err, ErrNoServer) && os.Getenv("LOCKSTEP_NO_SERVERS") == "1":
		t.Skip(notInstalled)
	case errors.Is(err, ErrNoServer) && suite.Plain(t):
		suite.Missing(t, notInstalled)
	case err != nil:
		t.Fatalf("testdb: %v (or set LOCKSTEP_NO_SERVERS=1 to skip such tests)", err)
	}
}

// NeedVersion assigns a test to the extended suite because it needs one of [Versions].
// If that version is not installed, the test is skipped, or fails in CI.
func NeedVersion(t testing.TB, version string) {
	t.Helper()
	suite.Extended(t)
	suite.Servers(t)
	if _, err := (&Options{Version: version}).backend(t.Context()); err != nil {
		suite.Missing(t, err.Error())
	}
}

func closeServer(t testing.TB, s *Server) {
	t.Helper()
	if t.Failed() {
		t.Logf("testdb: the log of server %s ends with:\n%s", s.Name(), s.LogTail(40))
	}
	if err := s.Close(); err != nil {
		t.Errorf("testdb: close server %s: %v", s.Name(), err)
	}
}

// MustExec is [Server.Exec]; an error ends the test.
func (s *Server) MustExec(t testing.TB, statements ...string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(testContext(t), startTimeout) // a hung commit must not hang the suite
	defer cancel()
	if err := s.Exec(ctx, statements...); err != nil {
		t.Fatal(err)
	}
}

// MustQuery is [Server.QueryString]; an error ends the test.
func (s *Server) MustQuery(t testing.TB, query string, args ...any) string {
	t.Helper()
	value, err := s.QueryString(testContext(t), query, args...)
	if err != nil {
		t.Fatal(err)
	}
	return value
}

// testContext returns the test's context, or in its cleanup, when that one has
// ended, one that has not.
func testContext(t testing.TB) context.Context {
	if ctx := t.Context(); ctx.Err() == nil {
		return ctx
	}
	return context.Background()
}

// Program returns the path of a program that a test runs against, which is on the PATH or
// where 'make programs' has put it. debian is the package that has it.
//
// The test becomes part of the extended suite. Without the program the test is skipped, or fails in CI.
func Program(t testing.TB, name, debian string) string {
	t.Helper()
	suite.Extended(t)
	suite.Servers(t)
	path, err := exec.LookPath(name)
	if err == nil {
		return path
	}
	if cache, err := os.UserCacheDir(); err == nil {
		if path, err = exec.LookPath(filepath.Join(cache, "lockstep", "programs", name)); err == nil {
			return path
		}
	}
	Lacking(t, name, debian)
	return ""
}

// Lacking skips a test for want of a file of a Debian package, or fails it in CI.
func Lacking(t testing.TB, name, debian string) {
	t.Helper()
	suite.Extended(t)
	suite.Missing(t, name+" is not installed: run 'make programs', or install "+debian)
}
