package copycommand

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"time"
)

// checkVariable asks a program to make its checks and to copy nothing.
const checkVariable = "LOCKSTEP_CHECK_ONLY"

// Run runs the command to its end. The command may delete the target's data once allow has returned nil. report may be nil.
func Run(ctx context.Context, o Order, report func(phase string, percent float64, text string), allow func() error) Progress {
	c, err := Start(o, func() {})
	if err != nil {
		return Progress{Err: err}
	}
	defer context.AfterFunc(ctx, c.Stop)()
	pace := time.NewTicker(100 * time.Millisecond)
	defer pace.Stop()
	for allowed := false; ; <-pace.C {
		switch p := c.Progress(); {
		case p.Ended && p.Err == nil && !allowed && !o.checkOnly:
			return Progress{Err: errors.New("rebuild_command exited without asking for permission to replace the data")}
		case p.Ended:
			return p
		case p.Asks && !allowed:
			if err := cmp.Or(allow(), ctx.Err()); err != nil {
				c.Stop()
				_ = c.Wait() // it fails because it was stopped
				return Progress{Err: err}
			}
			allowed = true
			c.Allow()
		case report != nil:
			report(p.Phase, p.Percent, p.Text)
		}
	}
}

// Find fails if this host lacks the program.
func Find(command []string) error {
	if _, err := exec.LookPath(command[0]); err != nil {
		return fmt.Errorf("rebuild_command: %w; install the program on this host, or correct the key", err)
	}
	return nil
}

// Checks reports whether the program's file names checkVariable. Any other program would make a whole copy.
func Checks(command []string) bool {
	path, err := exec.LookPath(command[0])
	if err != nil {
		return false
	}
	text, err := os.ReadFile(path) //nolint:gosec // the operator has configured it
	return err == nil && bytes.Contains(text, []byte(checkVariable))
}

// Check has the program make its checks, if it can make them alone.
func Check(ctx context.Context, o Order) error {
	if !Checks(o.Command) {
		return nil
	}
	o.checkOnly = true
	return Run(ctx, o, nil, func() error { return errors.New("rebuild_command asked to replace the data despite " + checkVariable) }).Err
}
