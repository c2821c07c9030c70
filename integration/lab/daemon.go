package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/monitor"
)

type dialer = func(ctx context.Context, network, addr string) (net.Conn, error)

// daemon is a lockstepd, and the client beside it that uses its write port.
type daemon struct {
	name, bin, config, url, logPath string
	writePort                       string
	host                            *host // nil on loopback
	dial                            dialer
	http                            *http.Client
	cmd                             *exec.Cmd
	env                             []string // in addition to the lab's own
	writer                          *testdb.Writer
	// flashback is true if the configuration has auto_flashback.
	flashback bool
	// closed is for how long it advertised no primary, in the scenarios that measure that.
	closed time.Duration
}

// newDaemon writes the configuration of a monitor: init's, with a name and ports of its own, and further keys.
func (in *installation) newDaemon(name string, at *host, keys ...string) (*daemon, error) {
	// The system gives no client a reserved port, so it is still free when the daemon restarts.
	port, err := testdb.ReservePorts(3)
	if err != nil {
		return nil, err
	}
	address := func(i int) string { return fmt.Sprint("127.0.0.1:", port+i) }
	d := &daemon{name: name, bin: filepath.Join(in.bin, "lockstepd"), host: at, config: in.path(name + ".toml"), logPath: in.path(name + ".log"),
		url: "http://" + address(0), writePort: address(1), dial: (&net.Dialer{}).DialContext}
	if at != nil {
		d.dial = at.dial
	}
	d.http = &http.Client{Transport: &http.Transport{DialContext: d.dial, MaxIdleConnsPerHost: 4}}
	own := []string{fmt.Sprintf("monitor_name = %q", name), fmt.Sprintf("write_listen = %q", address(1)), fmt.Sprintf("read_listen = %q", address(2))}
	config := strings.ReplaceAll(withKeys(in.draft, append(own, keys...)...), "@DIR@", in.dir)
	d.flashback = valueOf(config, "auto_flashback") == "true"
	return d, os.WriteFile(d.config, fmt.Appendf(nil, "%s\n[http]\nlisten = %q\n", config, address(0)), 0o600)
}

// start runs the daemon. It gets a process group of its own, so that Ctrl-C does
// not reach it, and dies with this process.
func (d *daemon) start() error {
	log, err := os.OpenFile(d.logPath, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	defer func() { _ = log.Close() }()
	argv := append(d.host.prefix(), d.bin, "--config", d.config)
	d.cmd = exec.CommandContext(context.Background(), argv[0], argv[1:]...) //nolint:gosec // built here
	d.cmd.Stderr, d.cmd.Env = log, append(os.Environ(), d.env...)
	return testdb.StartTied(d.cmd)
}

func (d *daemon) running() bool {
	return d.cmd != nil && d.cmd.Process != nil && d.cmd.ProcessState == nil
}

func (d *daemon) signal(s syscall.Signal) error { return d.cmd.Process.Signal(s) }

// kill ends the daemon at once.
func (d *daemon) kill() error {
	if err := d.signal(syscall.SIGKILL); err != nil {
		return err
	}
	_ = d.cmd.Wait() // the error is the signal just sent
	return nil
}

// close ends the daemon in order, also a frozen one.
func (d *daemon) close() error {
	if !d.running() {
		return nil
	}
	_ = d.signal(syscall.SIGCONT)
	_ = d.signal(syscall.SIGTERM)
	late := time.AfterFunc(15*time.Second, func() { _ = d.signal(syscall.SIGKILL) })
	defer late.Stop()
	if err := d.cmd.Wait(); err != nil {
		return fmt.Errorf("%s: %w; its log is:\n%s", d.name, err, d.log())
	}
	return nil
}

func lastLines(text string, n int) string {
	lines := strings.Split(strings.TrimSpace(text), "\n")
	return strings.Join(lines[max(0, len(lines)-n):], "\n")
}

func (d *daemon) log() string {
	log, err := os.ReadFile(d.logPath)
	if err != nil {
		return err.Error()
	}
	return string(log)
}

// get asks the daemon and decodes what it answers with 200.
func (d *daemon) get(ctx context.Context, path string, into any) (status int, err error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, d.url+"/v1/clusters/lab"+path, nil)
	if err != nil {
		return 0, err
	}
	resp, err := d.http.Do(req)
	if err != nil {
		return 0, err
	}
	body, err := io.ReadAll(resp.Body)
	if err := errors.Join(err, resp.Body.Close()); err != nil {
		return 0, err
	}
	if resp.StatusCode == http.StatusOK {
		err = json.Unmarshal(body, into)
	}
	return resp.StatusCode, err
}

func (d *daemon) view(ctx context.Context) (v monitor.View, err error) {
	ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()
	status, err := d.get(ctx, "", &v)
	if err == nil && status != http.StatusOK {
		err = fmt.Errorf("%s: HTTP status %d", d.name, status)
	}
	return v, err
}

// until polls the view until it is as wanted.
func (d *daemon) until(ctx context.Context, within time.Duration, what string, ok func(monitor.View) bool) error {
	var last monitor.View
	for deadline := time.Now().Add(within); time.Now().Before(deadline) && ctx.Err() == nil; pause(ctx, 50*time.Millisecond) {
		v, err := d.view(ctx)
		if err == nil && ok(v) {
			return nil
		}
		last = v
	}
	if ctx.Err() != nil {
		return ctx.Err()
	}
	return fmt.Errorf("%s: condition '%s' not met within %v: %s (%s; %s; faults %v)", d.name, what, within, last.Reason, last.Monitor.Reason, last.Operations.Pending, last.Faults)
}

func pause(ctx context.Context, d time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
}
