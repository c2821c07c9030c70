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
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/monitor"
)

// offerFor is for how long an answer of a lockstepd counts after it was asked.
const (
	offerFor   = 250 * time.Millisecond
	offerEvery = 10 * time.Millisecond
)

type dialer = func(ctx context.Context, network, addr string) (net.Conn, error)

// daemon is a lockstepd, and the client beside it that writes where it says.
type daemon struct {
	name, bin, config, url, logPath string
	host                            *host // nil on loopback
	dial                            dialer
	http                            *http.Client
	cmd                             *exec.Cmd
	writer                          *testdb.Writer

	mu      sync.Mutex
	address string // that was offered last
	asked   time.Time
	// dialed is where the writer connected last, and hangUp ends that connection.
	dialed string
	hangUp context.CancelFunc
}

// newDaemon writes the configuration of a monitor.
func (w *world) newDaemon(name string, at *host) (*daemon, error) {
	d := &daemon{name: name, bin: w.lab.lockstepd, host: at, config: filepath.Join(w.dir, name+".toml"), logPath: filepath.Join(w.dir, name+".log")}
	d.dial = (&net.Dialer{}).DialContext
	listen := "127.0.0.1:8990" // that of its namespace
	if at != nil {
		d.dial = at.dial
	} else {
		var err error
		if listen, err = freeAddress(); err != nil {
			return nil, err
		}
	}
	d.url = "http://" + listen
	d.http = &http.Client{Transport: &http.Transport{DialContext: d.dial, MaxIdleConnsPerHost: 4}}
	var b strings.Builder
	fmt.Fprintf(&b, "[http]\nlisten = %q\n\n[cluster.lab]\nmonitor_name = %q\nuser = %q\npassword = %q\n", listen, name, testdb.MonitorUser, testdb.MonitorPassword)
	fmt.Fprintf(&b, "replication_user = %q\nreplication_password = %q\n", testdb.ReplUser, testdb.ReplPassword)
	t, quorum := w.timing(), "majority_of_all"
	if w.spec.pair {
		quorum = "majority_of_running"
	}
	fmt.Fprintf(&b, "interval = %q\ntimeout = %q\nquorum = %q\n", t.interval, t.timeout, quorum)
	if t.delay != 0 {
		fmt.Fprintf(&b, "silent_primary_delay = %q\n", t.delay)
	}
	b.WriteString("auto_failover = true\nauto_rejoin = true\nenforce_read_only = true\nenforce_writable = true\n")
	for _, line := range w.spec.config {
		b.WriteString(strings.ReplaceAll(line, "@DIR@", w.dir) + "\n")
	}
	for i, s := range w.servers {
		fmt.Fprintf(&b, "\n[[cluster.lab.server]]\nname = %q\naddress = %q\n", s.Name(), w.addresses[i])
	}
	return d, os.WriteFile(d.config, []byte(b.String()), 0o600)
}

// freeAddress returns one on loopback. Its port is not one that the system gives to
// clients, so that it is free again when the daemon is started again.
func freeAddress() (string, error) {
	port, err := testdb.ReservePorts(1)
	return "127.0.0.1:" + strconv.Itoa(port), err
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
	d.cmd.Stderr = log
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
		return fmt.Errorf("%s: %w; its log ends with:\n%s", d.name, err, lastLines(d.log(), 5))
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

// follow asks for the primary all the time, for target.
func (d *daemon) follow(ctx context.Context) {
	for ctx.Err() == nil {
		asked := time.Now()
		address := d.offer(ctx)
		d.mu.Lock()
		d.address, d.asked = address, asked
		if d.hangUp != nil && address != "" && address != d.dialed {
			d.hangUp()
		}
		d.mu.Unlock()
		pause(ctx, offerEvery)
	}
}

// untilReplaced ends the writer's connection when the daemon names another primary, as the write port does.
// Otherwise the lab would measure the writer's own timeout.
func (d *daemon) untilReplaced(dial dialer) dialer {
	return func(ctx context.Context, network, addr string) (net.Conn, error) {
		current, hangUp := context.WithCancel(context.WithoutCancel(ctx))
		d.mu.Lock()
		d.dialed, d.hangUp = addr, hangUp
		d.mu.Unlock()
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		context.AfterFunc(current, cancel)
		conn, err := dial(ctx, network, addr)
		if err == nil {
			context.AfterFunc(current, func() { _ = conn.Close() })
		}
		return conn, err
	}
}

// offer asks the daemon for the primary; without one the address is "".
func (d *daemon) offer(ctx context.Context) string {
	ctx, cancel := context.WithTimeout(ctx, offerFor)
	defer cancel()
	var answer struct {
		Primary struct {
			Address string `json:"address"`
		} `json:"primary"`
	}
	if status, err := d.get(ctx, "/primary", &answer); err != nil || status != http.StatusOK {
		return ""
	}
	return answer.Primary.Address
}

// target tells the writer beside the daemon where to write.
func (d *daemon) target() (string, bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.address, d.address != "" && time.Since(d.asked) < offerFor
}

func pause(ctx context.Context, d time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
}
