package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/internal/test/testdb"
)

// preparedCluster is three servers and two monitors, set up as the quick start describes.
type preparedCluster struct {
	lab *lab
	// dir holds the configuration and the logs.
	dir string
	*testdb.Cluster
	monitors   []*daemon
	writePorts []string
	// writers are those of all rounds so far, by table.
	writers map[string]*testdb.Writer
}

// stockArgs undo the test servers' shortcuts that matter after a crash.
func stockArgs(version string) []string {
	if strings.HasPrefix(version, "mysql") {
		return []string{"--innodb-flush-log-at-trx-commit=1", "--sync-binlog=1", "--relay-log-recovery=OFF", "--performance-schema=ON"}
	}
	return []string{"--innodb-flush-log-at-trx-commit=1", "--sync-binlog=0", "--gtid-strict-mode=0", "--slave-net-timeout=60"}
}

func (c *preparedCluster) path(name ...string) string {
	return filepath.Join(c.dir, filepath.Join(name...))
}

func (c *preparedCluster) setUp(ctx context.Context, version string) (err error) {
	const adminPassword = "admin-secret"
	for i := range powerServers {
		err = errors.Join(err, os.MkdirAll(c.path(fmt.Sprintf("s%d.d", i+1)), 0o700))
	}
	if err := errors.Join(err, os.WriteFile(c.path("admin.password"), []byte(adminPassword), 0o600)); err != nil {
		return err
	}
	c.Cluster, err = testdb.StartCluster(ctx, powerServers, testdb.ClusterOptions{
		Server: testdb.Options{Version: version, Backend: testdb.BackendProcess, ExtraArgs: stockArgs(version)},
		Each:   func(_ int, o *testdb.Options) { o.IncludeDir = c.path(o.Name + ".d") },
	})
	if err != nil {
		return err
	}
	err = c.Primary().Exec(ctx, "CREATE USER admin IDENTIFIED BY '"+adminPassword+"'", "GRANT ALL ON *.* TO admin WITH GRANT OPTION")
	if err := errors.Join(err, c.WaitSync(ctx)); err != nil {
		return err
	}
	if err := c.prepare(ctx); err != nil {
		return err
	}
	for _, d := range c.monitors {
		if err := d.start(); err != nil {
			return err
		}
	}
	return nil
}

// prepare runs init and prepare, installs the drop-ins and restarts the replicas. As in the quick start,
// the primary is not restarted: it first reads its drop-in after a power failure.
func (c *preparedCluster) prepare(ctx context.Context) error {
	admin := []string{"--user", "admin", "--password-file", c.path("admin.password")}
	config, err := c.ctl(ctx, append(admin, "init", "--cluster", "lab", "--from", c.Primary().Addr(), "--secrets", c.dir)...)
	if err != nil {
		return err
	}
	for _, name := range powerRoles[powerServers:] {
		if err := c.addMonitor(name, config); err != nil {
			return err
		}
	}
	prepare := slices.Concat(admin, []string{"prepare", "--apply", "--config", c.monitors[0].config, "--drop-ins", c.dir})
	if _, err := c.ctl(ctx, prepare...); err != nil {
		return err
	}
	for _, s := range c.Servers {
		if err := os.Rename(c.path("lockstep-"+s.Name()+".cnf"), c.path(s.Name()+".d", "zz-lockstep.cnf")); err != nil {
			return err
		}
	}
	for _, s := range c.Replicas() {
		if err := errors.Join(s.Restart(ctx), s.WaitReplicating(ctx)); err != nil {
			return err
		}
	}
	_, err = c.ctl(ctx, prepare...)
	return err
}

// addMonitor changes only the name and the ports in the configuration that init has printed.
func (c *preparedCluster) addMonitor(name, config string) error {
	port, err := testdb.ReservePorts(3)
	if err != nil {
		return err
	}
	address := func(i int) string { return fmt.Sprint("127.0.0.1:", port+i) }
	for key, lines := range map[string]string{
		"write_listen": fmt.Sprintf("monitor_name = %q\nwrite_listen = %q", name, address(1)),
		"read_listen":  fmt.Sprintf("read_listen = %q", address(2)),
	} {
		config = regexp.MustCompile("(?m)^"+key+" *=.*").ReplaceAllLiteralString(config, lines)
	}
	d := &daemon{name: name, bin: c.lab.lockstepd, config: c.path(name + ".toml"), logPath: c.path(name + ".log"),
		url: "http://" + address(0), http: &http.Client{}}
	c.monitors, c.writePorts = append(c.monitors, d), append(c.writePorts, address(1))
	return os.WriteFile(d.config, fmt.Appendf(nil, "%s\n[http]\nlisten = %q\n", config, address(0)), 0o600)
}

// ctl runs lockstepctl, notes that in the cluster's log, and returns the standard output.
func (c *preparedCluster) ctl(ctx context.Context, args ...string) (string, error) {
	var stderr strings.Builder
	cmd := exec.CommandContext(ctx, filepath.Join(filepath.Dir(c.lab.lockstepd), "lockstepctl"), args...) //nolint:gosec // under test
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	c.note("lockstepctl %s\n%s%s", strings.Join(args, " "), out, &stderr)
	if err != nil {
		err = fmt.Errorf("lockstepctl %s: %w: %s", strings.Join(args, " "), err, lastLines(string(out)+stderr.String(), 5))
	}
	return string(out), err
}

// note adds to lab.log, which says what the lab did when.
func (c *preparedCluster) note(format string, args ...any) {
	if log, err := os.OpenFile(c.path("lab.log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600); err == nil {
		_, _ = fmt.Fprintln(log, time.Now().UTC().Format("15:04:05.000"), fmt.Sprintf(format, args...)) // a log must not fail a round
		_ = log.Close()
	}
}

// close ends all processes, and leaves the servers' error logs in dir.
func (c *preparedCluster) close() (err error) {
	for _, d := range c.monitors {
		if d.running() {
			err = errors.Join(err, d.kill())
		}
	}
	if c.Cluster == nil {
		return err
	}
	for _, s := range c.Servers {
		log, unread := os.ReadFile(s.Log())
		err = errors.Join(err, unread, os.WriteFile(c.path(s.Name()+".log"), log, 0o600))
	}
	return errors.Join(err, c.Close())
}
