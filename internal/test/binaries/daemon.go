package binaries

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
)

// Daemon is a running lockstepd.
type Daemon struct {
	// URL is where it serves HTTP, and Config is the path of its configuration file.
	URL, Config string
	// Stop sends SIGTERM and waits until the process has ended.
	Stop    func()
	Process *os.Process
	// Reload sends SIGHUP.
	Reload func() error
}

// Start runs lockstepd until the test ends, and prints its log if the test fails.
// It adds the [http] table to the configuration.
func (t Tree) Start(tb testing.TB, config string) *Daemon {
	tb.Helper()
	addr := testdb.FreeAddr(tb)
	d := &Daemon{URL: "http://" + addr, Config: filepath.Join(tb.TempDir(), "lockstep.toml")}
	if err := os.WriteFile(d.Config, fmt.Appendf(nil, "%s\n[http]\nlisten = %q\n", config, addr), 0o600); err != nil {
		tb.Fatal(err)
	}
	var log strings.Builder
	cmd := exec.CommandContext(tb.Context(), t.Daemon(), "--config", d.Config)
	cmd.Stdout, cmd.Stderr = &log, &log
	if err := testdb.StartTied(cmd); err != nil {
		tb.Fatal(err)
	}
	d.Reload = func() error { return cmd.Process.Signal(syscall.SIGHUP) }
	d.Process = cmd.Process
	d.Stop = sync.OnceFunc(func() {
		_ = cmd.Process.Signal(syscall.SIGTERM) // it may have ended already
		_ = cmd.Wait()
	})
	tb.Cleanup(func() {
		d.Stop()
		NoPanic(tb, log.String())
		if tb.Failed() {
			tb.Logf("log of %s:\n%s", t.Daemon(), &log)
		}
	})
	return d
}

// Get returns the body of a route, or an error unless the status is 200.
func (d *Daemon) Get(ctx context.Context, path string) ([]byte, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, d.URL+path, nil)
	if err != nil {
		return nil, err
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return nil, err
	}
	defer func() { _ = resp.Body.Close() }()
	body, err := io.ReadAll(resp.Body)
	if err == nil && resp.StatusCode != http.StatusOK {
		err = fmt.Errorf("GET %s: %s: %s", path, resp.Status, body)
	}
	return body, err
}

var panicTrace = regexp.MustCompile(`(?ms)^(panic|fatal error): .*`)

// NoPanic fails the test if a program's output shows a panic, also in a poll that outlasts other errors.
func NoPanic(tb testing.TB, output string) {
	tb.Helper()
	if trace := panicTrace.FindString(output); trace != "" {
		suite.Safety(tb).Error(trace)
	}
}

// Result is the output and exit code of a program.
type Result struct {
	Stdout, Stderr string
	Code           int
}

// Run runs a program to its end.
func Run(tb testing.TB, program string, args ...string) Result {
	tb.Helper()
	var stdout, stderr strings.Builder
	cmd := exec.CommandContext(tb.Context(), program, args...)
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	if err := cmd.Run(); cmd.ProcessState == nil {
		tb.Fatal(err)
	}
	NoPanic(tb, stderr.String())
	return Result{stdout.String(), stderr.String(), cmd.ProcessState.ExitCode()}
}
