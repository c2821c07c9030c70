package failover

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/internal/util/procgroup"
	"github.com/lockstep-ha/lockstep/internal/util/redact"
	"github.com/lockstep-ha/lockstep/topology"
)

// fenceLimit bounds a fence command.
const fenceLimit = 30 * time.Second

// fenceBy is the Fencer that runs a command.
func fenceBy(argv []string, cluster string) Fencer {
	return func(ctx context.Context, sv topology.Server, done func(error)) {
		go func() { done(runFence(ctx, argv, cluster, sv)) }()
	}
}

func runFence(ctx context.Context, argv []string, cluster string, sv topology.Server) error {
	return RunCommand(ctx, argv, cluster, sv, fenceLimit)
}

// RunCommand runs an operator's command against a server, with the environment of fence_command.
func RunCommand(ctx context.Context, argv []string, cluster string, sv topology.Server, limit time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	cmd := exec.CommandContext(ctx, argv[0], argv[1:]...)
	cmd.Env = append(redact.Environ(), "LOCKSTEP_CLUSTER="+cluster, "LOCKSTEP_SERVER="+sv.Name,
		"LOCKSTEP_ADDRESS="+sv.Address, "LOCKSTEP_EVIDENCE="+sv.Evidence.String())
	procgroup.Isolate(cmd) // a surviving child could power the server off when it is in use again
	cmd.WaitDelay = time.Second
	out, err := cmd.CombinedOutput()
	switch {
	case err != nil && ctx.Err() != nil:
		if cmd.Process != nil {
			procgroup.Kill(cmd)
		}
		err = errors.Join(err, fmt.Errorf("it took longer than %v", limit))
	case errors.Is(err, exec.ErrWaitDelay):
		err = nil // it exited with 0, and a child still holds its output
	}
	if err != nil {
		err = fmt.Errorf("%w: %s", err, strings.TrimSpace(redact.Head(string(out), 400)))
	}
	return err
}
