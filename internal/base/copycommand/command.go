// Package copycommand runs an operator's rebuild_command. docs/reference/hooks.md describes the protocol.
package copycommand

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"time"
	"unicode"

	"github.com/lockstep-ha/lockstep/internal/util/procgroup"
	"github.com/lockstep-ha/lockstep/internal/util/redact"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

const (
	// rebuildGrace is how long a command that is stopped may take to end by itself.
	rebuildGrace = 10 * time.Second
	// maxOutput is how much of what a command writes is kept, in bytes.
	maxOutput = 1000
)

// Order is one run of the command.
type Order struct {
	Command []string
	// User and Password are those of rebuild_user.
	User, Password       string
	Cluster, StateSchema string
	// ServerLock is the name of the monitors' lock; "" if no monitor uses the target yet.
	ServerLock string
	// Operation tells this attempt from others.
	Operation     string
	Donor, Target topology.Server
	Limit         time.Duration
	// DisableEvents is true if the copied events must not run on the target.
	DisableEvents bool

	checkOnly bool
}

// Progress is what the command has reported.
type Progress struct {
	Phase, Text, Warning string
	// Percent is negative if it is not known.
	Percent float64
	// Asks is true while the command waits for Allow.
	Asks bool
	// Ended comes with Err, or with the Position of the copy.
	Ended    bool
	Err      error
	Position gtid.Position
}

// Process is a rebuild_command under way.
type Process struct {
	PID   int
	stdin io.WriteCloser
	stop  context.CancelFunc
	ended chan struct{}

	mu      sync.Mutex
	p       Progress
	flavor  topology.Flavor
	given   bool // a position
	stopped bool

	// errors belongs to exec.Cmd until the command has ended.
	errors errorOutput
}

// Start starts the command, and calls asks when that waits for Allow. Passwords are in its environment only.
func Start(o Order, asks func()) (*Process, error) {
	donor, target := o.Donor, o.Target
	ctx, cancel := context.WithTimeout(context.Background(), o.Limit)
	cmd := exec.CommandContext(ctx, o.Command[0], o.Command[1:]...) //nolint:gosec // the operator has configured it
	cmd.Env = append(inherited(o.Password),
		"LOCKSTEP_CLUSTER="+o.Cluster, "LOCKSTEP_OPERATION="+o.Operation, "LOCKSTEP_FLAVOR="+donor.Flavor.String(),
		"LOCKSTEP_TARGET="+target.Name, "LOCKSTEP_TARGET_ADDRESS="+target.Address, "LOCKSTEP_STATE_SCHEMA="+o.StateSchema,
		"LOCKSTEP_DONOR="+donor.Name, "LOCKSTEP_DONOR_ADDRESS="+donor.Address, "LOCKSTEP_SERVER_LOCK="+o.ServerLock,
		"LOCKSTEP_DONOR_VERSION="+donor.Version.Text, "LOCKSTEP_USER="+o.User, "LOCKSTEP_PASSWORD="+o.Password)
	yes := map[bool]string{true: "yes"}
	cmd.Env = append(cmd.Env, "LOCKSTEP_DISABLE_EVENTS="+yes[o.DisableEvents], checkVariable+"="+yes[o.checkOnly])
	if program, err := os.Executable(); err == nil {
		cmd.Env = append(cmd.Env, "LOCKSTEP_PROGRAM_DIR="+filepath.Dir(program))
	}
	procgroup.Isolate(cmd)
	cmd.WaitDelay = rebuildGrace
	c := &Process{stop: cancel, ended: make(chan struct{}), flavor: donor.Flavor, p: Progress{Phase: "start", Percent: -1}}
	c.given = o.checkOnly // it needs none
	var err error
	if c.stdin, err = cmd.StdinPipe(); err != nil {
		cancel()
		return nil, fmt.Errorf("rebuild_command: %w", err)
	}
	out, in, err := os.Pipe()
	if err != nil {
		cancel()
		return nil, fmt.Errorf("rebuild_command: %w", err)
	}
	cmd.Stdout, cmd.Stderr = in, &c.errors
	err = cmd.Start()
	_ = in.Close() // the command has its own
	if err != nil {
		cancel()
		_ = out.Close()
		return nil, fmt.Errorf("rebuild_command: %w", err)
	}
	c.PID = cmd.Process.Pid
	// Kill the group if it ignores SIGTERM.
	context.AfterFunc(ctx, func() {
		select {
		case <-c.ended:
		case <-time.After(rebuildGrace):
			procgroup.Kill(cmd)
		}
	})
	go func() {
		defer cancel()
		defer close(c.ended)
		read := make(chan struct{})
		go func() {
			defer close(read)
			c.read(out, asks)
		}()
		err := cmd.Wait()
		select {
		case <-read:
		case <-time.After(rebuildGrace): // a child process still holds the standard output
			if err != nil {
				procgroup.Kill(cmd) // after a success the child may be the new server
			}
			_ = out.Close()
			<-read
		}
		_ = out.Close()
		c.mu.Lock()
		defer c.mu.Unlock()
		c.p.Ended, c.p.Err = true, c.outcome(ctx, err, o.Limit)
	}()
	return c, nil
}

// inherited is this program's environment without its secrets. The command's own password stays, because a script may
// read it from the variable that the configuration names.
func inherited(password string) []string {
	env := redact.Environ()
	for _, entry := range os.Environ() {
		if _, value, _ := strings.Cut(entry, "="); value == password {
			env = append(env, entry)
		}
	}
	return env
}

// outcome is why the command failed, nil if it did not.
func (c *Process) outcome(ctx context.Context, err error, limit time.Duration) error {
	switch {
	case c.stopped:
		return errors.New("rebuild_command was stopped")
	case c.p.Err != nil:
		return c.p.Err
	case errors.Is(ctx.Err(), context.DeadlineExceeded):
		return fmt.Errorf("rebuild_command took longer than %v", limit)
	case err != nil:
		if text := c.errors.end(); text != "" {
			return fmt.Errorf("rebuild_command: %w: %s", err, text)
		}
		return fmt.Errorf("rebuild_command: %w", err)
	case !c.given:
		return errors.New("rebuild_command exited without printing the position of the data, as gtid=…")
	}
	return nil
}

// read takes in what the command writes on its standard output.
func (c *Process) read(out io.Reader, wake func()) {
	lines := bufio.NewScanner(out)
	lines.Buffer(make([]byte, 0, 4096), 1<<20)
	for lines.Scan() {
		if c.line(strings.TrimSpace(lines.Text())) {
			wake()
		}
	}
	if err := lines.Err(); err != nil && !errors.Is(err, os.ErrClosed) {
		c.mu.Lock()
		c.p.Err = fmt.Errorf("rebuild_command: cannot read its output: %w", err)
		c.mu.Unlock()
		c.stop()
	}
}

// line takes in one line, and reports whether somebody has to act on it.
func (c *Process) line(text string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	word, value, _ := strings.Cut(text, "=")
	switch word {
	case "phase":
		c.p.Phase, c.p.Percent = bounded(value, 40), -1
	case "percent":
		if n, err := strconv.ParseFloat(value, 64); err == nil && n >= 0 && n <= 100 {
			c.p.Percent = n
		}
	case "gtid":
		position, err := parsePosition(c.flavor, value)
		if err != nil {
			c.p.Err = fmt.Errorf("rebuild_command wrote a position that cannot be read, %q: %w",
				bounded(value, maxOutput), redact.Error(err))
			return false
		}
		c.p.Position, c.given = position, true
	case "warning":
		c.p.Warning = bounded(value, maxOutput)
		c.p.Text = bounded(text, maxOutput)
	case "ready":
		c.p.Asks = true
		return true
	case "":
	default:
		c.p.Text = bounded(text, maxOutput)
	}
	return false
}

func parsePosition(f topology.Flavor, text string) (gtid.Position, error) {
	if f == topology.MySQL {
		set, err := gtid.ParseSet(text)
		return gtid.PositionOfSet(set), err
	}
	return gtid.ParsePosition(text)
}

func bounded(s string, n int) string { return printable(redact.Head(s, n)) }

// printable leaves out what would do something to a terminal, as the bell that MariaDB's tools ring.
func printable(s string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsControl(r) && r != '\n' && r != '\t' {
			return -1
		}
		return r
	}, strings.ToValidUTF8(s, "?"))
}

// Wait returns when the command has ended, with the reason if it has failed.
func (c *Process) Wait() error {
	<-c.ended
	return c.Progress().Err
}

// Progress returns at once.
func (c *Process) Progress() Progress {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.p
}

// Allow writes the line for which the command waits.
func (c *Process) Allow() {
	c.mu.Lock()
	c.p.Asks = false
	c.mu.Unlock()
	go func() {
		// If the command does not read it, its exit status tells the outcome.
		_, _ = io.WriteString(c.stdin, "go\n")
	}()
}

// Stop tells the command to end, and returns at once.
func (c *Process) Stop() {
	c.mu.Lock()
	c.stopped = !c.p.Ended
	c.mu.Unlock()
	_ = c.stdin.Close() // it may have ended
	c.stop()
}
