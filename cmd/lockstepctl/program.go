package main

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockstep-ha/lockstep/internal/app/apiclient"
	"github.com/lockstep-ha/lockstep/internal/app/onboard/prepare"
	"github.com/lockstep-ha/lockstep/internal/util/redact"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/topology"
)

// programGrace is how long an interrupted program may take to end.
const programGrace = 10 * time.Second

// thenProgram accepts n arguments, which "-- PROGRAM" may follow.
func thenProgram(n int) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		if cmd.ArgsLenAtDash() == n && len(args) > n {
			return findProgram(args[n])
		}
		return argsBetween(n, n)(cmd, args)
	}
}

func findProgram(name string) error {
	if _, err := exec.LookPath(name); err != nil {
		return usagef("cannot run the program: %v; for a shell command, write -- sh -c 'COMMAND'", err)
	}
	return nil
}

// runProgram gives the program the variables of fence_command, and the terminal for ssh or sudo to ask on.
func (a *app) runProgram(ctx context.Context, argv []string, cluster string, s monitor.ServerView, env ...string) error {
	redact.RegisterVariable(apiclient.TokenEnv)
	cmd := exec.CommandContext(ctx, argv[0], argv[1:]...) //nolint:gosec // the operator names it
	cmd.Env = append(redact.Environ(), "LOCKSTEP_CLUSTER="+cluster, "LOCKSTEP_SERVER="+s.Name,
		"LOCKSTEP_ADDRESS="+s.Address, "LOCKSTEP_EVIDENCE="+s.Evidence)
	cmd.Env = append(cmd.Env, env...)
	cmd.Stdout, cmd.Stderr = a.stderr, a.stderr
	if a.asks {
		cmd.Stdin = a.stdin
	}
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	cmd.WaitDelay = programGrace
	if err := cmd.Run(); !errors.Is(err, exec.ErrWaitDelay) { // it has succeeded, and a child still holds its output
		return err
	}
	return nil
}

// restarter hands a drop-in to the operator's program as a temporary file. It is nil without a program.
func (a *app) restarter(argv []string, cluster string) prepare.Restarter {
	if len(argv) == 0 {
		return nil
	}
	return func(ctx context.Context, s topology.Settings, dropIn string) error {
		dir, err := os.MkdirTemp("", "lockstep-")
		if err != nil {
			return err
		}
		defer func() { _ = os.RemoveAll(dir) }()
		path := filepath.Join(dir, "zz-lockstep.cnf")
		if err := os.WriteFile(path, []byte(dropIn), 0o644); err != nil { //nolint:gosec // the server's user must be able to read a copy
			return err
		}
		redact.RegisterVariable(passwordEnv)
		server := monitor.ServerView{Name: s.Name, Address: s.Address, Evidence: topology.Answered.String()}
		return a.runProgram(ctx, argv, cluster, server, "LOCKSTEP_DROP_IN="+path)
	}
}
