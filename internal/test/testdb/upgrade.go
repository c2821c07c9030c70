package testdb

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// Upgrade does what a package upgrade does: it restarts a MariaDB server on its data with the programs of another
// version, and runs mariadb-upgrade. The arguments are those of [Server.Restart].
func (s *Server) Upgrade(ctx context.Context, version string, args ...string) error {
	p, ok := s.inst.(*process)
	if !ok {
		return errors.New("only a server that runs as a process can be upgraded")
	}
	programs, err := findPrograms(version)
	if err != nil {
		return err
	}
	s.mu.Lock()
	p.programs = programs
	s.mu.Unlock()
	if err := s.Restart(ctx, args...); err != nil {
		return err
	}
	dir, err := os.MkdirTemp("", "lockstep-upgrade-") // the server's directory may be noexec
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	// It looks for its helpers beside argv[0]. Each gets a copy of the wrapper that setup has written for mbstream.
	wrapper, err := os.ReadFile(filepath.Join(filepath.Dir(programs.install), "mbstream"))
	for _, name := range []string{"mariadb-upgrade", "mariadb-check", "mariadb"} {
		text := strings.NewReplacer("/mbstream", "/"+name, " --library-path", ` --argv0 "$0" --library-path`).Replace(string(wrapper))
		err = errors.Join(err, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o700))
	}
	if err != nil {
		return err
	}
	upgrade := filepath.Join(dir, "mariadb-upgrade")
	if out, err := exec.CommandContext(ctx, upgrade, "--no-defaults", "--user="+RootUser, "--socket="+s.Socket()).CombinedOutput(); err != nil {
		return fmt.Errorf("mariadb-upgrade on %s: %w: %s", s.Name(), err, out)
	}
	return nil
}
