package main

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockstep-ha/lockstep/internal/base/datacopy"
	"github.com/lockstep-ha/lockstep/locks"
)

// dumpScriptCommand is what deploy/rebuild/mariadb-dump.sh runs. It speaks the protocol of a rebuild_command.
func dumpScriptCommand(a *app) *cobra.Command {
	var job datacopy.Job
	cmd := &cobra.Command{Use: "mariadb-dump [-- CLIENT_OPTION...]", Short: "Copy a MariaDB server as a rebuild_command", Hidden: true}
	cmd.Flags().StringArrayVar(&job.DumpDirs, "dump-dir", nil, "`DIR` for the dump")
	cmd.Flags().DurationVar(&job.LockWait, "lock-wait", time.Second,
		"how long the donor's writes may wait at each attempt to get the read lock")
	cmd.Flags().DurationVar(&job.Silence, "silence", time.Minute, "how long the donor keeps the locks of a silent dump")
	cmd.RunE = func(cmd *cobra.Command, options []string) error { return a.runDumpScript(cmd.Context(), job, options) }
	return cmd
}

func (a *app) runDumpScript(ctx context.Context, job datacopy.Job, options []string) error {
	env := func(name string) string { return os.Getenv("LOCKSTEP_" + name) }
	for _, name := range []string{"TARGET", "TARGET_ADDRESS", "DONOR", "DONOR_ADDRESS", "STATE_SCHEMA"} {
		if env(name) == "" {
			return fmt.Errorf("LOCKSTEP_%s is not set: this is run by lockstepd as its rebuild_command", name)
		}
	}
	if flavor := env("FLAVOR"); flavor != "" && flavor != "mariadb" {
		return fmt.Errorf("%s is %s: this is for MariaDB", env("DONOR"), flavor)
	}
	if env("USER") == "" {
		return fmt.Errorf("set rebuild_user to an account that has ALL PRIVILEGES ON *.* on %s and %s", env("DONOR"), env("TARGET"))
	}
	client := parseClientOptions(options)
	encryption, optional, err := client.tls()
	if err != nil {
		return fmt.Errorf("client_options: %w", err)
	}
	if len(client.ignored) > 0 {
		fmt.Fprintf(a.stdout, "warning=these client_options have no effect: %s\n", strings.Join(client.ignored, " "))
	}
	server := func(role string) datacopy.Server {
		return datacopy.Server{Name: env(role), Config: datacopy.Login(env(role+"_ADDRESS"), env("USER"), env("PASSWORD"),
			encryption, optional)}
	}
	job.Donor, job.Target, job.StateSchema = server("DONOR"), server("TARGET"), env("STATE_SCHEMA")
	names, err := locks.NewNames(env("SERVER_LOCK"), "", locks.Agreement{})
	if err != nil {
		return err
	}
	job.MarkerLock = names.Marker
	var last string
	job.Progress = func(phase string, percent float64, _ string) {
		if phase != last {
			fmt.Fprintf(a.stdout, "phase=%s\n", phase)
		}
		if last = phase; percent >= 0 {
			fmt.Fprintf(a.stdout, "percent=%.0f\n", percent)
		}
	}
	if env("CHECK_ONLY") != "" {
		return datacopy.TryDump(ctx, job)
	}
	dump, err := datacopy.NewDump(ctx, job)
	if err != nil {
		return err
	}
	defer dump.Close()
	fmt.Fprintln(a.stdout, "ready")
	answer, _ := interruptible(ctx, func() ([]byte, error) { return bufio.NewReader(a.stdin).ReadBytes('\n') })
	if strings.TrimSpace(string(answer)) != "go" {
		return fmt.Errorf("lockstepd did not say that the data of %s may be replaced: it is unchanged", job.Target.Name)
	}
	if err := dump.Replace(ctx); err != nil {
		return err
	}
	return a.write(fmt.Sprintf("gtid=%s\nphase=done\n", dump.Position))
}
