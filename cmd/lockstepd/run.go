package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/spf13/cobra"

	"github.com/lockstep-ha/lockstep/internal/app/config"
	"github.com/lockstep-ha/lockstep/internal/app/manpages"
	"github.com/lockstep-ha/lockstep/internal/util/logsink"
	"github.com/lockstep-ha/lockstep/internal/util/redact"
)

// Exit codes.
const (
	exitOK     = 0
	exitError  = 1 // could not start, or stopped because of an error
	exitUsage  = 2
	exitConfig = 3 // the configuration has errors
)

// fatalPrefix begins the message with which the program exits.
const fatalPrefix = "lockstepd: "

// errConfig marks errors of the configuration.
var errConfig = errors.New("configuration")

// errUsage marks a wrong command line.
var errUsage = errors.New("usage")

func run(ctx context.Context, args []string, stdout, stderr io.Writer) int {
	log := logsink.NewWriter(stderr)
	defer log.Flush()
	root := newRoot(stdout, log)
	root.SetArgs(args)
	err := root.ExecuteContext(ctx)
	if restart, ok := errors.AsType[*restartError](err); ok {
		if ctx.Err() != nil { // it was also told to stop
			return exitOK
		}
		log.Flush()
		err = restart.execute()
	}
	if err == nil {
		return exitOK
	}
	fmt.Fprintf(log, fatalPrefix+"%s\n", redact.Arguments(err.Error(), args))
	switch {
	case errors.Is(err, errConfig):
		return exitConfig
	case errors.Is(err, errUsage):
		return exitUsage
	}
	return exitError
}

func newRoot(stdout io.Writer, stderr *logsink.Writer) *cobra.Command {
	var path string
	root := &cobra.Command{
		Use:   "lockstepd",
		Short: "Automatic failover for MariaDB and MySQL",
		Long: "lockstepd monitors MariaDB and MySQL replication clusters together with other instances,\n" +
			"replaces a failed primary, and reports the primary of each cluster over HTTP.\n\n" +
			"SIGHUP reloads the configuration. SIGTERM drains the ports, releases all locks and exits.\n" +
			"SIGUSR2 does the same, but starts the installed program in place and keeps the sockets open.\n" +
			"Exit codes: 0 stopped by a signal, 1 error, 2 wrong command line, 3 errors in the configuration.",
		SilenceUsage: true, SilenceErrors: true,
		Args: usageArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return serve(cmd.Context(), path, stderr) },
	}
	root.Version = version
	root.SetOut(stdout)
	root.SetErr(stderr)
	root.PersistentFlags().StringVarP(&path, "config", "c", config.DefaultPath, "configuration file")
	root.SetFlagErrorFunc(func(_ *cobra.Command, err error) error { return fmt.Errorf("%w: %w", errUsage, err) })
	check := &cobra.Command{
		Use: "check", Short: "Check the configuration and print what is derived from it", Args: usageArgs,
		RunE: func(*cobra.Command, []string) error { return check(path, stdout) },
	}
	reference := &cobra.Command{
		Use: "reference", Short: "Print the reference of the configuration as Markdown", Args: usageArgs,
		RunE: func(*cobra.Command, []string) error { _, err := io.WriteString(stdout, config.Markdown()); return err },
	}
	ver := &cobra.Command{
		Use: "version", Short: "Print the version", Args: usageArgs,
		RunE: func(*cobra.Command, []string) error { _, err := fmt.Fprintln(stdout, version); return err },
	}
	root.AddCommand(check, reference, ver, manpages.Command("8"))
	return root
}

func usageArgs(cmd *cobra.Command, args []string) error {
	if len(args) > 0 {
		return fmt.Errorf("%w: %s takes no argument %q; see lockstepd --help", errUsage, cmd.Name(), args[0])
	}
	return nil
}

func load(path string) (*config.File, error) {
	f, err := config.Load(path, os.LookupEnv)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", errConfig, err)
	}
	return f, nil
}

// check prints what a running daemon would derive.
func check(path string, out io.Writer) error {
	f, err := load(path)
	if err != nil {
		return err
	}
	for _, w := range append(f.HostWarnings(), f.CheckWarnings()...) {
		fmt.Fprintf(out, "warning: %s\n", redact.Controls(w.String()))
	}
	var problems []error
	for _, c := range f.Clusters {
		m, err := newMonitor(c)
		if err != nil {
			problems = append(problems, fmt.Errorf("%w: %s: %w", errConfig, path, err))
			continue
		}
		t := m.Timing()
		fmt.Fprintf(out, "cluster %s: %d servers, %s; wait_timeout %v, failcount %d (smallest safe one %d), settles %v, failcount is reached in %v, worst case %v\n",
			c.Name, len(c.Servers), c.Quorum, t.WaitTimeout, t.Failcount, t.SafeFailcount, t.Settle, t.FailoverAfter(), t.FailoverWorst())
	}
	if err := errors.Join(problems...); err != nil {
		return err
	}
	fmt.Fprintf(out, "%s is fine\n", path)
	return nil
}
