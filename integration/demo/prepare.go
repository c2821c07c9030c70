package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"

	"github.com/lockstep-ha/lockstep/internal/app/onboard/discover"
	"github.com/lockstep-ha/lockstep/internal/app/onboard/inspect"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
)

// The administrator's account, which only lockstepctl prepare uses.
const admin, adminPassword = "demo_admin", "demo"

// prepare writes the configuration of lockstepctl init, and sets the servers up for it.
func (d *demo) prepare(ctx context.Context) error {
	d.say("running lockstepctl prepare")
	var problems []error
	write := func(name, text string) string {
		path := filepath.Join(d.dir, name)
		problems = append(problems, os.WriteFile(path, []byte(text), 0o600))
		return path
	}
	found := discover.Cluster{Servers: make([]inspect.Server, len(d.cluster.Servers))}
	for i, s := range d.cluster.Servers {
		found.Servers[i].Address = s.Addr()
	}
	d.config = found.Recommend(discover.Options{Name: "demo",
		Monitor:     discover.Account{User: testdb.MonitorUser, PasswordFile: write("monitor.password", testdb.MonitorPassword)},
		Replication: discover.Account{User: testdb.ReplUser, PasswordFile: write("replication.password", testdb.ReplPassword)},
	}).String()
	args := []string{"prepare", "--apply", "--config", write("lockstep.toml", d.config), "--drop-ins", d.dir,
		"--no-defaults", "--user", admin, "--password-file", write("admin.password", adminPassword)}
	if err := errors.Join(problems...); err != nil {
		return err
	}
	ctl := exec.CommandContext(ctx, filepath.Join(d.dir, "lockstepctl"), args...)
	if out, err := ctl.CombinedOutput(); err != nil {
		return fmt.Errorf("lockstepctl prepare: %w\n%s", err, out)
	}
	for _, s := range d.cluster.Servers {
		dropIn := "lockstep-" + s.Name() + ".cnf"
		if err := os.Rename(filepath.Join(d.dir, dropIn), filepath.Join(d.includeDir(s.Name()), dropIn)); err != nil {
			return fmt.Errorf("install the drop-in: %w", err)
		}
	}
	return nil
}

// includeDir is where a server finds its drop-in when it restarts.
func (d *demo) includeDir(server string) string { return filepath.Join(d.dir, server+".conf.d") }
