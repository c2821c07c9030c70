package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"

	"github.com/lockstep-ha/lockstep/internal/app/apiclient"
	"github.com/lockstep-ha/lockstep/internal/app/buildinfo"
	"github.com/lockstep-ha/lockstep/internal/app/cmderr"
	problems "github.com/lockstep-ha/lockstep/internal/base/report"
	"github.com/lockstep-ha/lockstep/internal/util/dialer"
	"github.com/lockstep-ha/lockstep/internal/util/redact"
)

// version is set by the linker.
var version = buildinfo.Unknown

// Exit codes.
const (
	exitOK        = 0
	exitError     = 1
	exitUsage     = 2 // wrong command line
	exitNoPrimary = 3
	exitRefused   = 4 // the monitor has not carried the command out
)

func usagef(format string, args ...any) error  { return cmderr.Usagef(format, args...) }
func refusef(format string, args ...any) error { return cmderr.Refusef(format, args...) }

func main() {
	version = buildinfo.Version(version)
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	code := run(ctx, os.Args[1:], os.Stdin, os.Stdout, os.Stderr)
	stop()
	for _, warning := range slices.Sorted(maps.Values(dialer.Fallbacks())) {
		_, _ = fmt.Fprintf(os.Stderr, "lockstepctl: warning: %s\n", clean(warning))
	}
	os.Exit(code)
}

// run executes one command line and returns the exit code.
func run(ctx context.Context, args []string, stdin io.Reader, stdout, stderr io.Writer) int {
	return newApp(stdin, stdout, stderr).run(ctx, args)
}

func (a *app) run(ctx context.Context, args []string) int {
	root := newRoot(a)
	root.SetArgs(clientSyntax(root, args))
	err := root.ExecuteContext(ctx)
	if err == nil {
		return exitOK
	}
	var message strings.Builder
	report(&message, err)
	_, _ = io.WriteString(a.stderr, redact.Arguments(message.String(), args))
	var how health
	switch {
	case errors.As(err, &how):
		return int(how)
	case errors.Is(err, cmderr.ErrUsage):
		return exitUsage
	case errors.Is(err, cmderr.ErrNoPrimary):
		return exitNoPrimary
	case errors.Is(err, cmderr.ErrRefused):
		return exitRefused
	}
	return exitError
}

// report writes an error for a person, with what stands against a command below
// it. There is nobody to tell if that fails.
func report(stderr io.Writer, err error) {
	var how health
	if errors.As(err, &how) {
		return // it has been written
	}
	_, _ = fmt.Fprintf(stderr, "lockstepctl: %s\n", clean(err.Error()))
	var p *apiclient.Problem
	if !errors.As(err, &p) {
		return
	}
	for _, r := range p.Refusals {
		_, _ = fmt.Fprintln(stderr, clean(r.Text))
		if r.Remedy != "" {
			_, _ = fmt.Fprintf(stderr, "  -> %s\n", clean(r.Remedy))
		}
		if r.Force && r.Code != problems.CodePrimaryUp {
			_, _ = fmt.Fprintln(stderr, "  can be overridden with --force")
		}
	}
}
