package clients

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/internal/test/testdb"
)

var programSyntax = regexp.MustCompile(`^([^=/]+)(?:/(\d{1,6}))?=\s*(\S.*)$`)

// Program parses NAME=COMMAND, or NAME/N=COMMAND for an unchecked pool of N connections. docs/contributing/lab.md says what the
// command must do.
func Program(text string) (Kind, error) {
	m := programSyntax.FindStringSubmatch(text)
	if m == nil {
		return Kind{}, errors.New("expected NAME=COMMAND, or NAME/N=COMMAND for an unchecked pool of N connections")
	}
	size, _ := strconv.Atoi(m[2]) // 0 if it is absent
	return Kind{Name: m[1], Unchecked: size, run: func(ctx context.Context, c *client) error { return c.runProgram(ctx, strings.Fields(m[3])) }}, nil
}

func (c *client) runProgram(ctx context.Context, argv []string) error {
	_, port, err := net.SplitHostPort(c.address)
	if err != nil {
		return err
	}
	var pause time.Duration
	if c.transactions {
		pause = transactionTime
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	cmd := exec.CommandContext(ctx, argv[0], argv[1:]...) //nolint:gosec // the user's own command
	cmd.Env = append(os.Environ(), "LAB_CLIENT="+c.label(), "LAB_PORT="+port, "LAB_PASSWORD="+testdb.AppPassword, "LAB_CA="+c.ca,
		fmt.Sprint("LAB_TRANSACTION_MS=", pause.Milliseconds()))
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	stdout, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	if err := testdb.StartTied(cmd); err != nil {
		return err
	}
	for lines := bufio.NewScanner(stdout); err == nil && lines.Scan(); {
		var r request
		if r, err = parseRequest(lines.Text()); err == nil {
			c.record(r)
		}
	}
	cancel()
	return fmt.Errorf("%w\n%s", errors.Join(err, cmd.Wait(), ctx.Err()), &stderr)
}

func parseRequest(line string) (r request, err error) {
	var start, end int64
	fields := strings.SplitN(line, " ", 4)
	if _, err := fmt.Sscan(line, &start, &end, &r.seq); err != nil || len(fields) < 4 || fields[3] == "" {
		return r, fmt.Errorf("it printed %q; expected START_MS END_MS SEQ and then ok or an error", line)
	}
	if r.start, r.end = time.UnixMilli(start), time.UnixMilli(end); fields[3] != "ok" {
		r.failure = fields[3]
	}
	return r, nil
}
